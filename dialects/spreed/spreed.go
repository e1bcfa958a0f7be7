// Package spreed implements the Spreed WebRTC channeling protocol: JSON documents over one WebSocket per client,
// and a REST API. Spreed clients call each other peer to peer; the server acts as every remote peer. Comments cite
// the wire reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks. The main types are:
//
//	server       the routes, and the state that all connections share
//	bus          the hidden room through which sessions reach each other
//	connHandler  one connection: envelope, requests, identity, status
//	meeting      one client's view of a room
//	calls        one peer connection (peerConn) per other participant
//	screens      the peer connections that are requested with a token
package spreed

import (
	"net/http"
	"strings"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "spreed"

// Dialect is the Spreed dialect.
type Dialect struct{}

// New returns the dialect.
func New() Dialect { return Dialect{} }

// Name implements dialects.Dialect.
func (Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect. Spreed uses no WebSocket subprotocol (PROTOCOL.md 2).
func (Dialect) Subprotocols() []string { return nil }

// HasPages implements dialects.PageDialect. Each room has a web page (PROTOCOL.md 1).
func (Dialect) HasPages() {}

// server is the state that all connections share. It is immutable except for counts.
type server struct {
	siteRules
	env    dialects.Env
	ids    idCodec
	tokens tokens
	bus    bus
	rooms  *dialects.Directory
	pages  pages

	requests    map[string]requestHandler
	busHandlers map[string]busHandler
	counts      counts
}

// counts holds the counters of api/v1/stats (PROTOCOL.md 1.2).
type counts struct {
	sessions, users               atomic.Int64 // current
	joins                         atomic.Int64 // cumulative
	broadcastChats, unicastChats  atomic.Int64
	resumed, takenOver, abandoned atomic.Int64
}

// Policy implements dialects.Dialect.
func (Dialect) Policy(env dialects.Env) dialects.Policy {
	c := DefaultConfig()
	_ = env.Config(&c)
	names, _ := newRoomNamer(c)
	rules := &siteRules{c, names}
	p := dialects.Policy{Creates: c.Create, Rank: 1, RestrictRoom: rules.restrictRoom, IsCommonRoom: rules.isCommonRoom}
	if c.IgnoreRoomCase {
		p.FoldName, p.LooksRandom = foldName, looksGenerated
		p.RoomNames = []string{strings.TrimSpace(c.DefaultRoom), strings.TrimSpace(c.GlobalRoom)}
	}
	if c.isClosed() {
		p.ClosedBy = rules.closedBy
	} else {
		p.Guests = dialects.OpenToGuests(c.Create && c.RestrictingKey() == "", bridge.Spec{})
	}
	return p
}

// LetsVisitorsCreate reports whether a client can create a room without a code or an account from the operator.
func (c *Config) LetsVisitorsCreate() bool {
	u := c.Users
	needsAccount := u.Enabled && (u.AuthorizeRoomJoin || u.AuthorizeRoomCreation) && u.PublicRooms == ""
	canRegister := u.AllowRegistration && u.Mode == modeSecret
	return c.Create && len(c.Codes) == 0 && (!needsAccount || canRegister)
}

// Mount implements dialects.Dialect.
func (Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	names, err := newRoomNamer(cfg)
	if err != nil {
		return err
	}
	pages, err := openPages(cfg)
	if err != nil {
		return err
	}
	s := &server{
		siteRules: siteRules{cfg, names}, env: env, pages: pages,
		ids: idCodec{env.IDs}, tokens: newTokens(env.IDs), bus: newBus(env), rooms: dialects.NewDirectory(env.Host),
		requests: requestHandlers(), busHandlers: busHandlers(),
	}
	s.registerRoutes(mux)
	return nil
}

// limits returns the connection limits of PROTOCOL.md 2. A client may stay silent while it answers pings. The
// burst is larger than the original server's, because a joining browser sends about twenty messages per
// participant. An answer that is throttled behind those arrives too late: clients permanently treat a stream
// without packets in its first second as having no video (PROTOCOL.md 12.1).
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1 << 20, Rate: 20, Burst: joinBurst,
		Ping: pingTime, Pong: pongTime, Write: writeTime,
		First: -1, Join: -1,
	}
}

// joinBurst is the burst size of the message rate limit, enough to join a room of twenty.
const joinBurst = 400

// serveWebSocket serves one WebSocket connection. If it closes while calls are still connected, the handler
// lingers in this goroutine.
func (s *server) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	key, header := s.attendanceKey(r)
	x := &connHandler{server: s, key: key, keyIsTemporary: header != nil && !storesCookies(r)}
	s.counts.sessions.Add(1)
	defer s.counts.sessions.Add(-1)
	dialects.Serve(w, r, s.env, dialects.Options{Limits: limits(), Silent: true, Header: header, OtherRooms: bridge.OtherRoomsNever}, x)
	x.linger(r.Context())
}

// shows is the set of features of Spreed clients.
const shows = bridge.ShowsTalking | bridge.ShowsTyping | bridge.ShowsPrivateChat | bridge.NoUnmuteSignal | bridge.CameraByChat |
	bridge.ConfirmsChat | bridge.AppendsChat | bridge.PrivateCalls
