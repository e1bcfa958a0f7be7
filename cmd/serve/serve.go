// Package serve composes a server from a configuration: store, media, rooms, cluster,
// federation, dialects, listeners, in this order, and stops them in the reverse one. It is what
// "dragoman serve" runs and what tests start; there may be several in one
// process.
package serve

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/cluster"
	"dragoman/cluster/livekit"
	"dragoman/cluster/relay"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
	"dragoman/e2e/transcript/tap"
	"dragoman/media"
	"dragoman/media/turn"
)

// Options are what a configuration cannot say. The zero value is useful.
type Options struct {
	Dialects []all.Entry  // nil: all there are
	Log      *slog.Logger // nil: none
	Version  string
	// Read reads the configuration again, for Reload; nil: it cannot be. Tune is then told
	// what is in force of what is not the server's own, log and runtime; may be nil.
	Read func() (config.Config, error)
	Tune func(config.Config)
}

// Server is one node. Its methods may be called from any goroutine.
type Server struct {
	cfg     config.Config                 // as it was when the server was made
	live    atomic.Pointer[config.Config] // as it is in force; see now
	log     *slog.Logger
	version string
	process string // random: who asks learns whether it is this one

	read      func() (config.Config, error)
	tune      func(config.Config)
	reloading sync.Mutex                    // held while the configuration is taken
	operator  atomic.Pointer[admin.Dialect] // nil: not listening yet

	key       []byte // of ids, tokens and what is stored
	engine    *media.Engine
	media     *late
	turn      *turn.Server // nil: none
	db        *database    // nil: not open
	health    health       // of db
	stored    *lateStore
	oidc      *gate.OIDC // nil: no issuer is configured
	revoked   *gate.Revocations
	rooms     *bridge.Local
	all       *lateHost        // rooms of this node, or of the cluster
	doors     *lateHost        // as dialects reach them
	node      *cluster.Running // nil: not one of a cluster
	relays    *relay.Relays    // with the node
	gate      bridge.Gate
	brake     *gate.LoginLimiter // nil in development mode
	entries   []all.Entry        // those that are switched on
	settings  []config.Dialect
	keys      *tls.Config // of the listeners for clients; nil: none, or not read yet, see secure
	authority *authority  // nil: no ACME
	counts    map[string]*dialects.Counts
	router    *dialects.Router
	taps      *tap.Hub
	notifiers []dialects.Notifier
	raw       []rawPort   // what the dialects want besides
	slots     slots       // connections on all listeners for clients
	mailer    *lateMailer // nil: no mail server is configured

	base     context.Context // of all requests; ends when the server stops
	cancel   context.CancelFunc
	patience context.Context // of draining before the end
	hurry    func()
	stay     func()         // ends draining; nil: the node does not drain
	final    bool           // nobody takes draining back any more
	tasks    sync.WaitGroup // what an operator began
	stop     func() error
	draining atomic.Bool
	webhooks atomic.Pointer[notify.Webhooks] // nil: none
	tracer   atomic.Pointer[tracer]          // nil: tracing is off
	up       atomic.Bool
	closing  atomic.Bool

	federation atomic.Pointer[livekit.Federation] // nil: no LiveKit server is configured, or not started

	mu           sync.Mutex
	listeners    []*listener
	rawListeners []*rawListener
}

// late is the engine that there will be once the server starts: rooms are built
// before sockets are opened.
type late struct{ bridge.Media }

// New builds a server that has opened nothing yet. The error says what is wrong
// with the configuration.
func New(cfg config.Config, o Options) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Dialects == nil {
		o.Dialects = all.List()
	}
	s := &Server{
		cfg: cfg, log: o.Log, version: o.Version, process: rand.Text(), read: o.Read, tune: o.Tune, media: &late{}, stored: &lateStore{},
		counts: map[string]*dialects.Counts{},
	}
	s.live.Store(&cfg)
	s.taps = newTaps(cfg.Recording, o.Log)
	s.base, s.cancel = context.WithCancel(context.Background())
	s.patience, s.hurry = context.WithCancel(s.base)
	s.stop = sync.OnceValue(s.close)
	local := bridge.LocalConfig{
		Media: s.media, Check: gate.Check, History: lateHistory{s.stored}, Log: slog.New(roomLog{o.Log.Handler()}), Rooms: cfg.Limits.Rooms, Unused: cfg.Limits.UnusedRooms,
		Invite: s.stored.checkInvite, Checkpoints: lateCheckpoints{s.stored},
	}
	s.revoked = gate.NewRevocations(func() gate.TicketStore { return s.stored.Tickets() }, o.Log)
	s.gate = gate.AllowAll{}
	if !cfg.Dev {
		s.brake = gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig(cfg.Brake))
		told := refusals{s.brake, o.Log, s.taps}
		s.gate, local.LoginLimiter = told, told
	}
	s.rooms = bridge.NewLocal(local)
	s.all = &lateHost{s.rooms}
	s.doors = &lateHost{federated{&host{Host: s.all, stored: s.stored, kept: s.kept, draining: &s.draining, alone: s.alone, local: s.rooms}, &s.federation}}
	if cfg.Mail.Server != "" {
		s.mailer = newLateMailer(cfg.Mail)
	}
	if err := s.mount(o.Dialects); err != nil {
		return nil, err
	}
	return s, nil
}

// Check says what is wrong with a configuration, dialects' own sections included.
func Check(cfg config.Config) error {
	s, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	return s.Close()
}

// mount gives every dialect that is switched on what it needs, and its routes.
func (s *Server) mount(entries []all.Entry) error {
	var err error
	if s.key, err = s.identity(); err != nil {
		return err
	}
	login, err := s.login()
	if err != nil {
		return err
	}
	page, err := s.lobby()
	if err != nil {
		return err
	}
	var mail persist.Mailer // nil: there is none
	if s.mailer != nil {
		mail = s.mailer
	}
	var routes []dialects.Route
	for _, e := range entries {
		d := e.New()
		set, on := s.dialect(d.Name())
		if !on {
			continue
		}
		counts := &dialects.Counts{}
		s.entries, s.settings, s.counts[d.Name()] = append(s.entries, e), append(s.settings, set), counts
		routes = append(routes, dialects.Route{
			Dialect: d, Hosts: set.Hosts, Prefix: set.RoutePrefix(), Label: e.Label,
			Env: dialects.Env{
				Host: s.doors, Gate: s.gate, Observer: s.taps.Observer(d.Name()),
				Store: s.stored, Login: s.revoked.Identity(login), Revocations: s.revoked, Dev: s.cfg.Dev, Mail: mail, ICE: s.ice,
				IDs: dialects.NewIDs(s.key), Outside: s.outside(e, set), Log: s.log.With("dialect", d.Name()),
				Limits: limits(s.cfg.Limits), Now: func() dialects.Limits { return limits(s.now().Limits) }, Counts: counts, Config: s.cfg.Section(d.Name()),
			},
		})
	}
	if s.router, err = dialects.NewRouter(routes, page); err != nil {
		return err
	}
	s.notifiers = notifiers(routes)
	return errors.Join(s.checkRecordings(), s.rawPorts(routes))
}

// dialect returns what is configured for a dialect, and whether it is switched
// on. A configuration that was made without naming dialects has them all.
func (s *Server) dialect(name string) (config.Dialect, bool) {
	if s.cfg.Dialects == nil {
		return config.Dialect{Name: name, Enabled: true}, true
	}
	for _, d := range s.cfg.Dialects {
		if d.Name == name {
			return d, d.Enabled
		}
	}
	return config.Dialect{}, false
}

func limits(l config.Limits) dialects.Limits {
	return dialects.Limits{
		Read: int64(l.Frame), Rate: l.Rate, Burst: l.Burst, Write: l.Write, First: l.FirstFrame, Join: l.Join,
		DataBuffer: int(l.DataBuffer), DataStall: l.DataStall,
	}
}

// Start opens media, rooms and listeners, and returns. What it could open of
// them is closed again when something fails.
func (s *Server) Start(ctx context.Context) error {
	if err := s.open(ctx); err != nil {
		_ = s.Close() // the first error says more
		return err
	}
	s.up.Store(true)
	p := s.Ports()
	s.log.Info("started", "http", p.HTTP, "admin", p.Admin, "udp", p.UDP, "tcp", p.TCP)
	return nil
}

func (s *Server) open(ctx context.Context) error {
	db, err := s.openStore(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.db, s.stored.Store = db, db
	s.mu.Unlock()
	s.tasks.Go(s.watchStore)
	s.tasks.Go(func() { s.revoked.Run(s.base) })
	cfg := s.cfg.Media
	cfg.Log = s.log.With("part", "media")
	engine, err := media.New(cfg)
	if err != nil {
		return taken(err, "media.udp") // its text names the socket
	}
	s.mu.Lock()
	s.engine, s.media.Media = engine, engine
	s.mu.Unlock()
	if err := s.openTraces(ctx); err != nil {
		return err
	}
	if err := s.openTURN(engine); err != nil {
		return err
	}
	s.openMailer()
	if err := s.openCluster(engine); err != nil {
		return err
	}
	if err := s.openFederation(engine); err != nil {
		return err
	}
	if err := s.createRooms(ctx); err != nil {
		return err
	}
	if err := s.startRecordings(); err != nil {
		return err
	}
	if err := s.listen(ctx); err != nil {
		return err
	}
	s.openWebhooks()
	return nil
}

// Run starts the server and keeps it up until ctx ends; then it drains and
// closes. SkipDrain ends draining.
func (s *Server) Run(ctx context.Context) error {
	if err := s.Start(ctx); err != nil {
		return err
	}
	return s.Wait(ctx)
}

// Wait keeps a server that was started up until ctx ends; then it drains and
// closes.
func (s *Server) Wait(ctx context.Context) error {
	<-ctx.Done()
	s.drain()
	return s.Close()
}

// Alive says whether the rooms of the server answer. One that closes lives until it is gone.
func (s *Server) Alive(ctx context.Context) error {
	if s.closing.Load() {
		return nil
	}
	return admin.Beat(ctx, s.rooms)
}

// StopTimeout is how long the server may take to go once it was told to.
func (s *Server) StopTimeout() time.Duration {
	d := s.now().Drain
	return d.Timeout + d.Spread + closing + farewell
}

// SkipDrain ends draining at once.
func (s *Server) SkipDrain() { s.hurry() }

// closing is how long the rooms may take to end.
const closing = 10 * time.Second

// Close stops everything and waits until it is gone. It may be called at any
// time, and again.
func (s *Server) Close() error { return s.stop() }

func (s *Server) close() error {
	s.closing.Store(true)
	s.draining.Store(true)
	s.mu.Lock()
	s.final = true
	s.mu.Unlock()
	s.hurry()
	ctx, cancel := context.WithTimeout(context.Background(), closing)
	defer cancel()
	err := errors.Join(s.taps.Close(), s.depart(ctx)) // taps first: a shutdown cannot be replayed
	s.part()
	err = errors.Join(err, s.rooms.Close(ctx))
	s.cancel()
	s.tasks.Wait()
	s.mu.Lock()
	listeners, raws := s.listeners, s.rawListeners
	s.listeners, s.rawListeners = nil, nil
	var rest []io.Closer // in this order
	if s.mailer != nil {
		rest = append(rest, s.mailer)
	}
	if s.turn != nil {
		rest = append(rest, s.turn)
	}
	if s.engine != nil {
		rest = append(rest, s.engine)
	}
	if s.db != nil {
		rest = append(rest, s.db)
	}
	if t := s.tracer.Load(); t != nil {
		rest = append(rest, t)
	}
	s.mu.Unlock()
	var wg sync.WaitGroup
	for _, l := range listeners {
		wg.Go(func() { l.close(ctx) })
	}
	for _, l := range raws {
		wg.Go(l.close)
	}
	wg.Wait()
	if s.authority != nil {
		s.authority.close()
	}
	for _, c := range rest {
		err = errors.Join(err, c.Close())
	}
	s.log.Info("stopped")
	return err
}

// Ports returns the addresses that a started server has taken.
func (s *Server) Ports() Ports {
	p := Ports{Dialects: map[string]string{}, PID: os.Getpid(), Scheme: s.scheme()}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		switch at := l.net.Addr().String(); l.name {
		case "http":
			p.HTTP = at
		case "admin":
			p.Admin = at
		default:
			p.Dialects[l.name] = at
		}
	}
	for _, l := range s.rawListeners {
		if p.Raw == nil {
			p.Raw = map[string]string{}
		}
		p.Raw[l.name] = l.net.Addr().String()
	}
	if s.engine != nil {
		udp, tcp := s.engine.Addrs()
		p.UDP = udp.String()
		if tcp != nil {
			p.TCP = tcp.String()
		}
	}
	if s.node != nil {
		p.Gossip, p.Link = addresses(s.node)
	}
	if s.turn != nil {
		udp, tcp, tls := s.turn.Addrs()
		p.TURN = &TURNPorts{text(udp), text(tcp), text(tls)}
	}
	return p
}

// Draining reports whether the server takes no new clients any more.
func (s *Server) Draining() bool { return s.draining.Load() }
