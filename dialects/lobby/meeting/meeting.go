// Package meeting is the server side of the lobby's meeting view. It passes the room model's commands and events as JSON
// over one WebSocket. The protocol is private to the page; README.md describes it.
package meeting

import (
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the dialect name of the page's participants.
const Name = "lobby"

// Policy holds the rights that the enabled dialects give to guests. With the zero Policy, only links, stored invitations
// and Options.Account admit.
type Policy struct {
	// ByName decides on a guest who has only a room's name, and possibly a password. It returns the highest role, or
	// NoRole to leave that to the room. If it is nil, such guests are refused.
	ByName func(ctx context.Context, room bridge.Info, hasPassword bool) (bridge.Role, error)
	// NameCode returns the invitation code that stands for the name of a listed room. It may be nil.
	NameCode func(bridge.RoomID) string
	// Create holds the settings of the rooms that guests create. If it is nil, they cannot create any.
	Create *bridge.Spec
	// AnyGroup lets participants enter breakout rooms that they were not assigned to.
	AnyGroup bool
}

// AnyRoom is the Policy.ByName that leaves all decisions to the room.
func AnyRoom(context.Context, bridge.Info, bool) (bridge.Role, error) { return bridge.NoRole, nil }

// Options holds the dependencies of a Server.
type Options struct {
	Env    dialects.Env // its Store is required
	Policy Policy
	// Account returns the grant that the request's signed-in user has for a room, or NotFound. It may be nil.
	Account func(r *http.Request, room bridge.RoomID) (user bridge.UserID, name string, g bridge.Grant, err error)
}

// Server serves the page's WebSocket.
type Server struct {
	Options
	names *dialects.Directory
}

// New returns a Server.
func New(o Options) *Server {
	return &Server{Options: o, names: dialects.NewDirectory(o.Env.Host)}
}

// ServeHTTP implements http.Handler.
func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	limits := dialects.Limits{Read: 2 << 20, Rate: 50, Burst: 500, Ping: 10 * time.Second, Pong: 30 * time.Second}
	dialects.Serve(w, r, srv.Env, dialects.Options{Limits: limits}, &connHandler{server: srv})
}

// GuestRights reports whether a guest can join a room by its name, and create one.
func (srv *Server) GuestRights() (byName, creates bool) {
	return srv.Policy.ByName != nil, srv.Policy.Create != nil
}
