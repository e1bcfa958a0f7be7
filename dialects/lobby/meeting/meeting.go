// Package meeting is the server side of the lobby's meeting view. It passes the room model's commands and events as JSON
// over one WebSocket. The protocol is private to the page; README.md describes it.
package meeting

import (
	"net/http"
	"net/netip"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the dialect name of the page's participants.
const Name = "lobby"

// Options holds the dependencies of a Server.
type Options struct {
	Env    dialects.Env // its Store is required
	Policy dialects.GuestPolicy
	// Account returns the grant that the request's signed-in user has for a room, or NotFound. It may be nil.
	Account func(r *http.Request, room bridge.RoomID) (user bridge.UserID, name string, g bridge.Grant, err error)
	// SignIn returns the grant of the request's sign-in, whose Holder is the user, or Unauthenticated. It may be nil.
	SignIn func(r *http.Request) (bridge.Grant, error)
	// FixedName returns the name that the request's signed-in user must attend under, or "". It may be nil.
	FixedName func(r *http.Request) string
	// OnRefusal reports a refused join to the operator. It may be nil.
	OnRefusal func(dialect string, remote netip.Addr, name string, room bridge.RoomID, reason string)
	// OnJoin reports a successful join, with the parts of Policy that it has needed. It may be nil.
	OnJoin func(r *http.Request, needed dialects.GuestPolicy)
}

// Server serves the page's WebSocket.
type Server struct {
	Options
	names   *dialects.Directory
	records recordCache
	started time.Time
}

// New returns a Server.
func New(o Options) *Server {
	records := recordCache{lock: make(chan struct{}, 1), reads: map[bridge.RoomID]*recordRead{}}
	return &Server{Options: o, names: dialects.NewDirectory(o.Env.Host), records: records, started: time.Now()}
}

// ServeHTTP implements http.Handler.
func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	limits := dialects.Limits{Read: 2 << 20, Rate: 50, Burst: 500, Ping: 10 * time.Second, Pong: 30 * time.Second}
	o := dialects.Options{Limits: limits}
	if r.URL.Query().Has("heartbeat") { // see ../page/heartbeat.js
		o.Heartbeat = 2 * time.Second
	}
	// A replay sends no query, because some transcripts expect the other rooms for every participant.
	if r.URL.Query().Has("ownroom") {
		o.OtherRooms = bridge.OtherRoomsIfManaging
	}
	dialects.Serve(w, r, srv.Env, o, &connHandler{server: srv, showsStreams: r.URL.Query().Has("live")})
}

// GuestRights reports whether a guest can join a room by its name, and create one.
func (srv *Server) GuestRights() (byName, creates bool) {
	return srv.Policy.ByName != nil, srv.Policy.Create != nil
}
