// Package serve builds a server from a configuration. It starts the services that the function services lists, and
// stops them in reverse order. Both "dragoman serve" and tests use it; one process may run several servers.
package serve

import (
	"context"
	"crypto/rand"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/catalog"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/cluster"
	"dragoman/cluster/relay"
	"dragoman/cmd/serve/listen"
	"dragoman/cmd/serve/tracing"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
	"dragoman/dialects/transcript/tap"
	"dragoman/dialects/transcript/unsupported"
	"dragoman/media"
	"dragoman/media/ffmpeg"
)

// A service starts one component of a server. It may use the components of the services before it. It registers
// each resource with s.life as soon as the resource is open, so that a failed start-up releases it too. ctx bounds
// only the start-up.
type service func(ctx context.Context, s *Server) error

// services lists the services of a node in dependency order. See lifecycle for the order of the shutdown.
func services() []service {
	return []service{
		startTracing, // closes last, because the other services end spans when they stop
		startStore,
		startMedia,
		startTLS,
		startTURN,
		startAdvertising,
		startBudgets,
		startMail,
		openWebhooks,
		openRecorder,
		openHistory,
		openClientCounts,
		startRooms,
		startCluster,
		startDriftCheck,
		startFederation,
		startDrainer, // stops before the federation, whose exported participants must leave first
		startLoad,
		runHistory,
		runClientCounts,
		startConfiguredRooms,
		startAccess,
		startRetention,
		openTimelines,
		startRecorder,
		startPictures,
		startPlayer,
		startDialects,
		startTaps, // stops before any client is disconnected, because a shutdown cannot be replayed
		startSIP,
		startAdmin,
		startListeners,
		watchHeldQueues,
		startWebhooks,
		runRecorder,
	}
}

// Options holds the parameters that are not part of the configuration. The zero value is usable.
type Options struct {
	Dialects []all.Entry  // nil means all dialects
	Log      *slog.Logger // nil disables logging
	Version  string
	// Read reads the configuration again for Reload; if it is nil, Reload reads only the cluster's keys. Tune,
	// which may be nil, is called after a reload to apply the process-wide sections log and runtime.
	Read func() (config.Config, error)
	Tune func(config.Config)
	// Waiting, which may be nil, is called with the reason while Start waits for the database.
	Waiting func(reason string)
	// MixProgram mixes the audio of recordings; see capture.MixOptions.Program.
	MixProgram string
	// StartProcess, which may be nil, replaces FFmpeg for live pictures; see package livetest.
	StartProcess ffmpeg.StartFunc
	// Catalog, which may be nil, replaces the built-in languages and the key languages.
	Catalog *catalog.Catalog
	// Network carries the TCP listeners, the cluster, mail, webhooks and OIDC. A simulated one has no SIP over UDP.
	// Other outgoing connections, such as those of login callbacks and the federation, always use the host's network.
	Network cluster.Network
	// Media, which may be nil, replaces the media engine. The node then relays, records and federates no media.
	Media bridge.Media
	// Tap, which may be nil, receives the frames of all clients.
	Tap dialects.Tap
}

// env holds the state that all components of a server share.
type env struct {
	cfg     config.Config                 // as passed to New
	live    atomic.Pointer[config.Config] // including reloads; see currentConfig
	log     *slog.Logger
	catalog *catalog.Catalog
	network cluster.Network
	version string
	process string // random ID of this server, reported at WhoamiPath
	key     []byte // identity key for IDs, tokens and the store
	life    *lifecycle
	metrics *prometheus.Registry
	ports   boundPorts
	slots   listen.Slots // connection limit of all client listeners
	cores   int          // available to the process

	children interface{ CPUTime() time.Duration } // the encoders and decoders of live pictures

	memoryLimit atomic.Uint64 // of the runtime, in bytes; 0: none
	cpuQuota    atomic.Int64  // of the cgroup, in thousandths of a core; 0: none
}

// Server is one node. Its methods may be called from any goroutine.
type Server struct {
	*env
	reloader reloader
	drift    configDrift
	shutdown func() error
	waiting  func(reason string) // see Options.Waiting
	mixer    string              // see Options.MixProgram
	spawn    ffmpeg.StartFunc    // see Options.StartProcess
	frames   dialects.Tap        // see Options.Tap

	// New builds these components, which open nothing.
	taps     *tap.Hub
	auth     *auth
	dialects *dialectSet

	unsupported unsupported.List

	// Each of these is set once, by its service.
	tracer     *tracing.Tracer // nil if tracing is off
	db         *database
	engine     *media.Engine // nil with Options.Media
	media      bridge.Media  // engine, or Options.Media
	meter      mediaMeter
	tls        clientTLS
	turn       *turnServer // nil if TURN is disabled
	budgets    budgets
	mailer     persist.Mailer // nil if no mail server is configured
	webhooks   *notify.Webhooks
	calls      callObservers
	rooms      *bridge.Local
	node       *cluster.Running // nil without a cluster
	relays     *relay.Relays    // nil without a cluster or an engine
	monitor    *monitor
	federation *federator
	drainer    *drainer
	configured *configuredRooms
	access     *access.Host
	mounted    *mountedDialects
	admin      adminAPI
	recorder   recorderService
	whip       whipService
}

// New builds a server without opening any port. It returns an error if the configuration is invalid.
func New(cfg config.Config, o Options) (*Server, error) { return build(cfg, o, identityKey) }

// newForCheck builds a server for checks. Unlike New, it creates neither the data directory nor the identity key.
func newForCheck(cfg config.Config) (*Server, error) { return build(cfg, Options{}, peekIdentityKey) }

func build(cfg config.Config, o Options, identity func(config.Config) ([]byte, error)) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if _, err := StreamDestinations(cfg.Recorder); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Dialects == nil {
		o.Dialects = all.List()
	}
	key, err := identity(cfg)
	if err != nil {
		return nil, err
	}
	e := &env{cfg: cfg, log: o.Log, version: o.Version, process: rand.Text(), key: key, life: newLifecycle(), metrics: prometheus.NewRegistry()}
	if e.catalog = o.Catalog; e.catalog == nil {
		e.catalog, _ = catalog.New(cfg.Languages) // Validate has checked them
	}
	runner := &ffmpeg.Runner{Program: cfg.Recorder.FFmpeg}
	e.network, e.children = o.Network, runner
	e.live.Store(&cfg)
	e.cores = min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) // before the media engine raises GOMAXPROCS
	s := &Server{env: e, reloader: reloader{read: o.Read, tune: o.Tune}, taps: newTaps(cfg.Transcripts, o.Log), dialects: newDialectSet(e, o.Dialects)}
	s.waiting = o.Waiting
	if s.mixer, s.spawn = o.MixProgram, o.StartProcess; s.spawn == nil {
		s.spawn = runner.Start
	}
	s.media = o.Media
	s.frames = o.Tap
	s.shutdown = sync.OnceValue(func() error {
		defer e.log.Info("stopped")
		return e.life.shutdown()
	})
	if s.auth, err = newAuth(e, s.taps); err != nil {
		return nil, err
	}
	if _, err := s.dialects.check(s.auth); err != nil {
		return nil, err
	}
	if err := cfg.RequireStore(); err != nil {
		return nil, err
	}
	return s, nil
}

// Check validates a configuration, including the dialects' own sections. It writes nothing.
func Check(cfg config.Config) error {
	_, err := newForCheck(cfg)
	return err
}

// Start starts all services, and returns. It waits for PostgreSQL until ctx ends. On error it closes the server.
func (s *Server) Start(ctx context.Context) error { return s.start(ctx, services()) }

func (s *Server) start(ctx context.Context, list []service) error {
	if err := s.life.start(ctx, s, list); err != nil {
		_ = s.Close() // the first error is more useful
		return err
	}
	p := s.Ports()
	s.log.Info("started", "http", p.HTTP, "admin", p.Admin, "udp", p.UDP, "tcp", p.TCP)
	return nil
}

// Wait blocks until ctx ends; then it drains and closes a started server. SkipDrain aborts the drain.
func (s *Server) Wait(ctx context.Context) error {
	<-ctx.Done()
	if s.life.waitForStart() {
		s.drainer.drainForShutdown()
	}
	return s.Close()
}

// Close stops the server and waits until it has stopped. It may be called at any time, and more than once.
func (s *Server) Close() error { return s.shutdown() }

// Alive returns an error if the server's rooms do not respond. A starting or closing server counts as alive.
func (s *Server) Alive(ctx context.Context) error {
	if !s.life.up.Load() || s.life.closing.Load() {
		return nil
	}
	return admin.Beat(ctx, s.rooms)
}

// StopTimeout returns the maximum duration of a graceful shutdown.
func (s *Server) StopTimeout() time.Duration {
	d := s.currentConfig().Drain
	return d.Timeout + d.Spread + closeTimeout + flushDelay
}

// Drain starts a drain of a started server, or cancels it if on is false. A draining node accepts no new meetings,
// hands over its rooms if it is in a cluster, and disconnects its remaining clients after drain.timeout. The
// process keeps running. Drain does not wait for the drain.
func (s *Server) Drain(on bool) {
	if s.life.waitForStart() {
		s.drainer.set(on)
	}
}

// SkipDrain aborts a started server's drain before shutdown.
func (s *Server) SkipDrain() {
	if s.life.waitForStart() {
		s.drainer.skipFinal()
	}
}

// Draining reports whether the server is draining or closed.
func (s *Server) Draining() bool {
	return s.life.closing.Load() || s.life.up.Load() && s.drainer.isDraining()
}
