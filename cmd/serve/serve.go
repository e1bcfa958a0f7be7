// Package serve builds a server from a configuration. It starts the store, media, rooms, cluster, federation,
// dialects and listeners in this order, and stops them in reverse order. Both "dragoman serve" and tests use it;
// one process may run several servers.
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
	"dragoman/dialects/transcript/tap"
	"dragoman/media"
	"dragoman/media/turn"
)

// Options holds the parameters that are not part of the configuration. The zero value is usable.
type Options struct {
	Dialects []all.Entry  // nil means all dialects
	Log      *slog.Logger // nil disables logging
	Version  string
	// Read reads the configuration again for Reload; if it is nil, Reload reads only the cluster's keys. Tune,
	// which may be nil, is called after a reload to apply the process-wide sections log and runtime.
	Read func() (config.Config, error)
	Tune func(config.Config)
}

// Server is one node. Its methods may be called from any goroutine.
type Server struct {
	cfg     config.Config                 // as passed to New
	live    atomic.Pointer[config.Config] // including reloads; see currentConfig
	log     *slog.Logger
	version string
	process string // random ID of this server, reported at WhoamiPath

	read      func() (config.Config, error)
	tune      func(config.Config)
	reloading sync.Mutex                    // held during Reload
	admin     atomic.Pointer[admin.Dialect] // nil until the admin listener is set up

	key          []byte // identity key for IDs, tokens and the store
	engine       *media.Engine
	media        *lateMedia
	turn         *turn.Server // nil if TURN is disabled
	db           *database    // nil until opened
	health       dbHealth     // state of db
	stored       *lateStore
	oidc         *gate.OIDC // nil if no issuer is configured
	revoked      *gate.Revocations
	rooms        *bridge.Local
	allRooms     *lateHost        // the cluster's rooms, or this node's without a cluster
	dialectHost  *lateHost        // allRooms, wrapped for use by dialects
	node         *cluster.Running // nil without a cluster
	relays       *relay.Relays    // set together with node
	gate         bridge.Gate
	loginLimiter *gate.LoginLimiter // nil in development mode
	entries      []all.Entry        // enabled dialects
	settings     []config.Dialect
	clientTLS    *tls.Config  // for client listeners; nil if TLS is off or not loaded yet, see tlsConfig
	acme         *acmeManager // nil without ACME
	counts       map[string]*dialects.Counts
	router       *dialects.Router
	taps         *tap.Hub
	notifiers    []dialects.Notifier
	raw          []rawPort   // the dialects' plain TCP ports
	slots        connSlots   // connection limit of all client listeners
	mailer       *lateMailer // nil if no mail server is configured

	base         context.Context // parent of all request contexts; cancelled when the server stops
	cancel       context.CancelFunc
	drainCtx     context.Context // context of the drain before shutdown; skipDrain cancels it
	skipDrain    func()
	cancelDrain  func()         // cancels an operator's drain; nil if there is none
	shuttingDown bool           // the server is shutting down, so the drain cannot be cancelled
	tasks        sync.WaitGroup // background tasks
	stop         func() error
	draining     atomic.Bool
	webhooks     atomic.Pointer[notify.Webhooks] // nil if no webhooks are configured
	tracer       atomic.Pointer[tracer]          // nil if tracing is off
	up           atomic.Bool
	closing      atomic.Bool

	federation atomic.Pointer[livekit.Federation] // nil before start, or if no LiveKit server is configured

	mu           sync.Mutex
	listeners    []*listener
	rawListeners []*rawListener
}

// lateMedia stands in for the media engine until the server starts, because rooms are built before sockets are
// opened.
type lateMedia struct{ bridge.Media }

// New builds a server without opening any port. It returns an error if the configuration is invalid.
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
		cfg: cfg, log: o.Log, version: o.Version, process: rand.Text(), read: o.Read, tune: o.Tune, media: &lateMedia{}, stored: &lateStore{},
		counts: map[string]*dialects.Counts{},
	}
	s.live.Store(&cfg)
	s.taps = newTaps(cfg.Recording, o.Log)
	s.base, s.cancel = context.WithCancel(context.Background())
	s.drainCtx, s.skipDrain = context.WithCancel(s.base)
	s.stop = sync.OnceValue(s.close)
	local := bridge.LocalConfig{
		Media: s.media, Check: gate.Check, History: lateHistory{s.stored}, Log: slog.New(roomLog{o.Log.Handler()}), Rooms: cfg.Limits.Rooms, Unused: cfg.Limits.UnusedRooms,
		Invite: s.stored.checkInvite, Checkpoints: lateCheckpoints{s.stored},
	}
	s.revoked = gate.NewRevocations(func() gate.TicketStore { return s.stored.Tickets() }, o.Log)
	s.gate = gate.AllowAll{}
	if !cfg.Dev {
		s.loginLimiter = gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig(cfg.Brake))
		limiter := loggingLimiter{s.loginLimiter, o.Log, s.taps}
		s.gate, local.LoginLimiter = limiter, limiter
	}
	s.rooms = bridge.NewLocal(local)
	s.allRooms = &lateHost{s.rooms}
	s.dialectHost = &lateHost{federatedHost{&host{Host: s.allRooms, stored: s.stored, configuredSpec: s.findConfiguredSpec, draining: &s.draining, isLastNode: s.isLastNode, local: s.rooms}, &s.federation}}
	if cfg.Mail.Server != "" {
		s.mailer = newLateMailer(cfg.Mail)
	}
	if err := s.mountDialects(o.Dialects); err != nil {
		return nil, err
	}
	return s, nil
}

// Check validates a configuration, including the dialects' own sections.
func Check(cfg config.Config) error {
	s, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	return s.Close()
}

// mountDialects builds the environment and the routes of every enabled dialect.
func (s *Server) mountDialects(entries []all.Entry) error {
	var err error
	if s.key, err = s.identityKey(); err != nil {
		return err
	}
	login, err := s.newIdentity()
	if err != nil {
		return err
	}
	page, err := s.lobbyHandler()
	if err != nil {
		return err
	}
	var mail persist.Mailer // a nil interface if mail is not configured
	if s.mailer != nil {
		mail = s.mailer
	}
	var routes []dialects.Route
	for _, e := range entries {
		d := e.New()
		set, on := s.dialectConfig(d.Name())
		if !on {
			continue
		}
		counts := &dialects.Counts{}
		s.entries, s.settings, s.counts[d.Name()] = append(s.entries, e), append(s.settings, set), counts
		routes = append(routes, dialects.Route{
			Dialect: d, Hosts: set.Hosts, Prefix: set.RoutePrefix(), Label: e.Label,
			Env: dialects.Env{
				Host: s.dialectHost, Gate: s.gate, Observer: s.taps.Observer(d.Name()),
				Store: s.stored, Login: s.revoked.Identity(login), Revocations: s.revoked, Dev: s.cfg.Dev, Mail: mail, ICE: s.iceServers,
				IDs: dialects.NewIDs(s.key), Outside: s.publicEndpoints(e, set), Log: s.log.With("dialect", d.Name()),
				Limits: limits(s.cfg.Limits), Now: func() dialects.Limits { return limits(s.currentConfig().Limits) }, Counts: counts, Config: s.cfg.Section(d.Name()),
			},
		})
	}
	if s.router, err = dialects.NewRouter(routes, page); err != nil {
		return err
	}
	s.notifiers = notifiers(routes)
	return errors.Join(s.checkRecordings(), s.collectRawPorts(routes))
}

// dialectConfig returns a dialect's configuration and whether the dialect is enabled. If Config.Dialects is nil,
// all are enabled.
func (s *Server) dialectConfig(name string) (config.Dialect, bool) {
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

// Start starts media, rooms and listeners, and returns. On error it closes everything that it has opened.
func (s *Server) Start(ctx context.Context) error {
	if err := s.open(ctx); err != nil {
		_ = s.Close() // the first error is more useful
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
		return withPortAdvice(err, "media.udp") // the error names the socket that failed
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

// Run starts the server and runs it until ctx ends; then it drains and closes the server. SkipDrain aborts the
// drain.
func (s *Server) Run(ctx context.Context) error {
	if err := s.Start(ctx); err != nil {
		return err
	}
	return s.Wait(ctx)
}

// Wait blocks until ctx ends; then it drains and closes a started server.
func (s *Server) Wait(ctx context.Context) error {
	<-ctx.Done()
	s.drainForShutdown()
	return s.Close()
}

// Alive returns an error if the server's rooms do not respond. A closing server counts as alive.
func (s *Server) Alive(ctx context.Context) error {
	if s.closing.Load() {
		return nil
	}
	return admin.Beat(ctx, s.rooms)
}

// StopTimeout returns the maximum duration of a graceful shutdown.
func (s *Server) StopTimeout() time.Duration {
	d := s.currentConfig().Drain
	return d.Timeout + d.Spread + closeTimeout + flushDelay
}

// SkipDrain aborts the drain before shutdown.
func (s *Server) SkipDrain() { s.skipDrain() }

// closeTimeout is how long Close waits for rooms and listeners.
const closeTimeout = 10 * time.Second

// Close stops the server and waits until it has stopped. It may be called at any time, and more than once.
func (s *Server) Close() error { return s.stop() }

func (s *Server) close() error {
	s.closing.Store(true)
	s.draining.Store(true)
	s.mu.Lock()
	s.shuttingDown = true
	s.mu.Unlock()
	s.skipDrain()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	err := errors.Join(s.taps.Close(), s.leaveCluster(ctx)) // taps first: a shutdown cannot be replayed
	s.closeFederation()
	err = errors.Join(err, s.rooms.Close(ctx))
	s.cancel()
	s.tasks.Wait()
	s.mu.Lock()
	listeners, raws := s.listeners, s.rawListeners
	s.listeners, s.rawListeners = nil, nil
	var rest []io.Closer // closed in this order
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
	if s.acme != nil {
		s.acme.close()
	}
	for _, c := range rest {
		err = errors.Join(err, c.Close())
	}
	s.log.Info("stopped")
	return err
}

// Ports returns the addresses that a started server has bound.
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
		p.Gossip, p.Link = clusterAddresses(s.node)
	}
	if s.turn != nil {
		udp, tcp, tls := s.turn.Addrs()
		p.TURN = &TURNPorts{addrString(udp), addrString(tcp), addrString(tls)}
	}
	return p
}

// Draining reports whether the server is draining or closed.
func (s *Server) Draining() bool { return s.draining.Load() }
