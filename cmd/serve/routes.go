package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/livekit"
)

// dialectSet holds the enabled dialects.
type dialectSet struct {
	*env
	enabled     []enabledDialect
	sections    config.Config   // only Dialects is set, with the defaults of a closed site
	lobbyCounts dialects.Counts // of the meeting view
}

type enabledDialect struct {
	all.Entry
	settings config.Dialect
	counts   *dialects.Counts
}

// newDialectSet selects the enabled dialects. If Config.Dialects is nil, all are enabled.
func newDialectSet(e *env, entries []all.Entry) *dialectSet {
	set := &dialectSet{env: e}
	set.sections.Dialects, _ = applyClosedDefaults(&e.cfg)
	for _, entry := range entries {
		name := entry.New().Name()
		settings := config.Dialect{Name: name, Enabled: e.cfg.Dialects == nil}
		if i := slices.IndexFunc(e.cfg.Dialects, func(d config.Dialect) bool { return d.Name == name }); i >= 0 {
			settings = e.cfg.Dialects[i]
		}
		if settings.Enabled {
			set.enabled = append(set.enabled, enabledDialect{entry, settings, &dialects.Counts{}})
		}
	}
	return set
}

// countConnections returns the number of open connections of all dialects.
func (set *dialectSet) countConnections() (n int64) {
	for _, d := range set.enabled {
		n += d.counts.Open.Load()
	}
	return n + set.lobbyCounts.Open.Load()
}

// completeEnv adds the settings that all dialects share to an environment.
func (set *dialectSet) completeEnv(shared dialects.Env) dialects.Env {
	shared.Dev, shared.IDs, shared.Limits = set.cfg.Dev, dialects.NewIDs(set.key), limits(set.cfg.Limits)
	shared.Now = func() dialects.Limits { return limits(set.currentConfig().Limits) }
	shared.CalendarDomain = calendarDomain(&set.cfg)
	shared.Catalog = set.catalog
	shared.GuestsByName = set.guestPolicy("").ByName != nil && set.closedBy() == nil
	set.addNameRules(&shared)
	shared.MountCompanions = livekit.MountCompanions
	shared.Refusals = &gate.LogLimiter{}
	return shared
}

// routes returns a new instance of each dialect. Its environment is shared, plus what the configuration provides.
func (set *dialectSet) routes(shared dialects.Env) (routes []dialects.Route) {
	for _, d := range set.enabled {
		e, name := set.completeEnv(shared), d.settings.Name
		e.Outside, e.Log, e.Counts, e.Config = set.publicEndpoints(d), shared.Log.With("dialect", name), d.counts, set.sections.Section(name)
		routes = append(routes, dialects.Route{Dialect: d.New(), Hosts: d.settings.Hosts, Prefix: d.settings.RoutePrefix(), Label: d.Label, Env: e})
	}
	return routes
}

func limits(l config.Limits) dialects.Limits {
	return dialects.Limits{
		Read: int64(l.Frame), Rate: l.Rate, Burst: l.Burst, Write: l.Write, First: l.FirstFrame, Join: l.Join,
		DataBuffer: int(l.DataBuffer), DataStall: l.DataStall,
	}
}

// check validates the dialects' configuration, and returns their plain TCP ports. A dialect validates its section
// when it is mounted, so check mounts instances that never get a request, and therefore need no rooms or database.
func (set *dialectSet) check(a *auth) ([]rawPort, error) {
	routes := set.routes(dialects.Env{Gate: a.gate, Login: a.login, Store: &store.DB{}, Log: slog.New(slog.DiscardHandler)})
	if _, err := dialects.NewRouter(routes, http.NotFoundHandler()); err != nil {
		return nil, err
	}
	if _, err := set.loadLogo(); err != nil {
		return nil, err
	}
	if _, _, err := set.openLobbyPasswords(); err != nil {
		return nil, err
	}
	raw, err := rawPorts(&set.cfg, routes)
	for _, name := range set.cfg.Transcripts.Dialects {
		if !slices.ContainsFunc(set.enabled, func(d enabledDialect) bool { return d.settings.Name == name }) {
			return nil, errors.Join(fmt.Errorf("transcripts.dialects: %q is not an enabled dialect", name), err)
		}
	}
	return raw, err
}

// mountedDialects holds the instances of the dialects that serve clients.
type mountedDialects struct {
	host   bridge.Host // all rooms, wrapped for use by dialects
	routes []dialects.Route
	router *dialects.Router
}

// startDialects mounts the dialects and the lobby.
func startDialects(_ context.Context, s *Server) error {
	rooms := s.tracer.Host(federatedHost{s.access, &s.federation.running})
	shared := dialects.Env{
		Host: rooms, Gate: s.auth.gate, Store: clusterStore{s.db.fallback, s.cfg.Cluster.Name}, Login: s.db.revoked.Identity(s.auth.login), Revocations: s.db.revoked,
		Mail: s.mailer, ICE: s.turn.iceServers, Log: s.log, Recorder: s.recorder.forDialects(), Telephone: s.cfg.SIP.Number,
		RecordingLinks: s.recorder.linksForDialects(), Returns: dialects.NewReturns(0), MustYield: s.monitor.mustYield, Tap: s.frames,
		FindDefined: s.access.FindDefined,
	}
	export(s.metrics, returnMetrics(), func() *dialects.Returns { return shared.Returns })
	if s.engine != nil {
		shared.Mirror = s.engine.Mirror
	}
	openWHIP(s, shared)
	shared.WHIP = s.whip.forDialects()
	routes := s.dialects.routes(shared)
	for i, r := range routes {
		routes[i].Env.Observer = s.taps.Observer(r.Dialect.Name())
		routes[i].Env.Unsupported = func(name, userAgent string) { s.unsupported.Add(r.Dialect.Name(), name, userAgent, time.Now()) }
		routes[i].Env.CountUse = s.countUseOf(r.Dialect.Name())
		routes[i].Env.Redirect = func() string {
			if node := s.monitor.redirectURL(); node != "" {
				return node + r.Prefix
			}
			return ""
		}
	}
	hosts, err := newHome(s, shared)
	if err != nil {
		return err
	}
	page, err := s.dialects.lobbyHandler(s.access, s.dialects.meetingServers(shared, hosts, s.taps, s.calls.clients))
	if err != nil {
		return err
	}
	router, err := dialects.NewRouter(routes, page)
	if err != nil {
		return err
	}
	if s.cfg.Lobby.Enabled {
		router.WrapFallback(hosts.Handler)
	}
	if service := s.whip.Load(); service != nil {
		router.WrapFallback(service.Handler)
	}
	s.mounted = &mountedDialects{rooms, routes, router}
	exportDialects(s.dialects, s.rooms)
	if d := s.mounted.liveKitDialect(); d != nil {
		export(s.metrics, agentMetrics(), d.AgentCounts)
		if dispatch := d.CaptionAgent(); dispatch != nil {
			s.rooms.SetCaptionAgent(dispatch)
		}
	}
	return nil
}
