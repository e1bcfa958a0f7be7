// Package spreed speaks the Spreed WebRTC channeling protocol: JSON documents over one WebSocket
// per client, and a REST API. Its clients call each other peer to peer; the bridge plays every
// other peer. Comments cite the wire reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks.
//
//	server   the routes, and the state that all connections share
//	bus      the hidden room through which sessions reach each other
//	speaker  one connection: envelope, requests, identity, status
//	meeting  one room as one client sees it
//	calls    one peer connection (leg) per other participant
//	screens  the peer connections that are made with a token
package spreed

import (
	"net/http"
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

// Subprotocols implements dialects.Dialect: there is none (PROTOCOL.md 2).
func (Dialect) Subprotocols() []string { return nil }

// HasPages implements dialects.PageDialect: each room has one (PROTOCOL.md 1).
func (Dialect) HasPages() {}

// server is what all connections share. Nothing in it changes but the counts.
type server struct {
	cfg    Config
	names  naming
	env    dialects.Env
	ids    idCodec
	tokens tokens
	bus    bus
	rooms  *dialects.Directory
	pages  pages

	requests    map[string]handle
	busHandlers map[string]busHandler
	counts      counts
}

// counts are what stats tell (PROTOCOL.md 1.2).
type counts struct {
	sessions, users               atomic.Int64 // now
	joins                         atomic.Int64 // ever
	broadcastChats, unicastChats  atomic.Int64
	resumed, takenOver, abandoned atomic.Int64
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
	names, err := newNaming(cfg)
	if err != nil {
		return err
	}
	pages, err := openPages(cfg)
	if err != nil {
		return err
	}
	s := &server{
		cfg: cfg, names: names, env: env, pages: pages,
		ids: idCodec{env.IDs}, tokens: newTokens(env.IDs), bus: newBus(env), rooms: dialects.NewDirectory(env.Host),
		requests: requests(), busHandlers: busHandlers(),
	}
	s.routes(mux)
	return nil
}

// limits follow PROTOCOL.md 2. A client may stay silent while it answers pings. The burst is
// larger than the original server's, because a joining browser sends some twenty messages per
// participant. An answer delayed behind those comes too late: clients treat a stream without
// packets in its first second as having no video, for good (PROTOCOL.md 12.1).
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1 << 20, Rate: 20, Burst: joinBurst,
		Ping: pingTime, Pong: pongTime, Write: writeTime,
		First: -1, Join: -1,
	}
}

// joinBurst is how many messages a client may send at once: for a room of twenty.
const joinBurst = 400

// channeling serves the WebSocket. When the client is lost and its calls are not,
// the speaker stays a while, in this goroutine.
func (s *server) channeling(w http.ResponseWriter, r *http.Request) {
	x := &speaker{server: s}
	s.counts.sessions.Add(1)
	defer s.counts.sessions.Add(-1)
	dialects.Serve(w, r, s.env, dialects.Options{Limits: limits(), Silent: true}, x)
	x.linger(r.Context())
}

// shows is what clients can show their users.
const shows = bridge.ShowsTalking | bridge.ShowsTyping | bridge.ShowsPrivateChat
