// Package admin is the operator's dialect: health checks, metrics, the admin API and the dashboard. It is mounted
// on its own listener.
//
// A request that changes a room joins it as a hidden moderator, sends its command and leaves. It therefore passes
// through the same room loop as any client, with a moderator's permissions.
package admin

import (
	"context"
	"embed"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/directory"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects"
	"dragoman/dialects/internal/assets"
)

// Config holds the dependencies of the dialect.
type Config struct {
	ClientsConfig
	RoomsConfig

	// NodeName is the name of this node.
	NodeName string
	// Cluster reaches the other nodes. It is nil without a cluster.
	Cluster Cluster
	// Keys are the API keys. Without keys the API refuses all requests, unless Open is set.
	Keys []Key
	// Open allows requests without a key if Keys is empty. It is for development mode on loopback.
	Open bool
	// Local holds this node's rooms. /livez creates its temporary room there.
	Local bridge.Host
	// Ready returns the reason why the node should not get new clients, or nil.
	Ready func() error
	// Degraded returns what a node that is ready cannot do. It may be nil.
	Degraded func() []string
	// Load returns the node's load. If it is nil, /loadz does not exist.
	Load func() Load
	// Started reports whether the node has finished starting.
	Started func() bool
	// Metrics serves /metrics. It may be nil.
	Metrics http.Handler
	// JoinMethods returns how to join a room from each dialect. invite is a stored invitation code, or empty. It may be
	// nil.
	JoinMethods func(room bridge.Info, invite string) []JoinMethod
	// LobbyOnly reports that the lobby is enabled, and no dialect. It requires LobbyURL.
	LobbyOnly bool
	// StreamURL returns the URL of a room's WHIP endpoint or, with play, its WHEP endpoint. It may be nil.
	StreamURL func(room bridge.RoomID, play bool) string
	// Traffic returns the receive statistics of this node's publications. It may be nil.
	Traffic func() []Traffic
	// Unreached returns the IDs of this node's participants whose media connection could not be established. It
	// may be nil.
	Unreached func() []string
	// RoundTrips returns the media round-trip time in milliseconds, by participant. It may be nil.
	RoundTrips func() map[string]float64
	// Loss returns the current packet loss, by participant. It may be nil.
	Loss func() map[string]Loss
	// Failures returns the most recent failed connections, newest first. It may be nil.
	Failures func() []FailedConnection
	// Unsupported returns the requests that were refused as unknown or unsupported. It may be nil.
	Unsupported func() UnsupportedReport
	// History returns the call history and its retention, which is 0 while the history is off. It may be nil.
	History func() (history.Store, time.Duration)
	// Taps records signalling. If it is nil, the transcript routes do not exist.
	Taps Taps
	// HasClient reports whether Taps can watch a participant on this node. It may be nil.
	HasClient func(participant string) bool
	// Nodes lists the nodes of the cluster, or this one, without their rooms and usage. It may be nil.
	Nodes func(ctx context.Context) []Node
	// Usage returns this node's usage. It may be nil.
	Usage func() Usage
	// LostNodes holds the nodes that this node has seen fail. It is nil without a cluster.
	LostNodes LostNodes
	// RoomShare returns this node's part in some rooms. It may be nil.
	RoomShare func([]bridge.RoomID) RoomShare
	// Drain starts or cancels the drain of a node; "" means this node. It returns NotFound for an unknown node. It
	// may be nil.
	Drain func(ctx context.Context, node string, on bool) error
	// Reload reloads this node's configuration. It may be nil.
	Reload func(ctx context.Context) (Reloaded, error)
	// Pending compares this node's configuration with its sources. It may be nil.
	Pending func(context.Context) Pending
	// IsConfigured reports whether a room is in the configuration of any node. It may be nil.
	IsConfigured func(bridge.RoomID) bool
	// Removed has the data of the rooms that have left the configuration. It may be nil.
	Removed RemovedRooms
	// Access issues, lists and revokes grants. It is nil without a database.
	Access *access.Host
	// Users finds users and their objects. It is nil without a database.
	Users *directory.Directory
	// MailLinks returns the links for the mails about a meeting. It is nil without a mail server.
	MailLinks func(persist.Meeting) mail.Links
	// Peerings is the federation with LiveKit. It may be nil.
	Peerings Peerings
	// MovedID returns bridge.Transfer.ID for a participant that is moved to a room. It may be nil.
	MovedID func(p bridge.Participant, to bridge.RoomID) bridge.ParticipantID
	// LobbyURL returns the address of the lobby page, or "" if it is not served. It may be nil.
	LobbyURL func() string
	// Version is shown on the dashboard.
	Version string
}

// JoinMethod describes how to join a room from one dialect.
type JoinMethod struct {
	Dialect string `json:"dialect"`
	How     string `json:"how"` // human-readable description
	URL     string `json:"url"`
	Room    string `json:"room"`           // the room name to enter in the client
	Code    string `json:"code,omitempty"` // the invitation code to enter in the client
}

// Dialect implements dialects.Dialect.
type Dialect struct {
	cfg     Config
	host    bridge.Host
	store   persist.Store // may be nil
	log     *slog.Logger
	streams chan struct{} // semaphore for open event streams
	keys    atomic.Pointer[[]activeKey]

	topics map[string]topicHandler // see newTopic
	rooms  roomsState
	views  views

	env dialects.Env
}

// New returns the dialect.
func New(cfg Config) *Dialect {
	d := &Dialect{cfg: cfg, streams: make(chan struct{}, MaxStreams), topics: map[string]topicHandler{}}
	d.SetKeys(cfg.Keys)
	return d
}

// Mount adds the routes, as dialects.Dialect.Mount does.
func (d *Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	d.host, d.log, d.env = env.Host, env.Log, env
	d.views = newViews(d)
	d.store, _ = env.Store.(persist.Store) // the admin API stores the operator's rooms
	mux.HandleFunc("GET /livez", d.livez)
	mux.HandleFunc("GET /readyz", d.readyz)
	mux.HandleFunc("GET /startupz", d.startupz)
	if d.cfg.Load != nil {
		mux.HandleFunc("GET /loadz", d.loadz)
	}
	if d.cfg.Metrics != nil {
		mux.Handle("GET /metrics", d.cfg.Metrics)
	}
	for pattern, h := range map[string]handler{
		"GET /api/v1/rooms":                             d.list,
		"GET /api/v1/rooms/{room}":                      d.show,
		"GET /api/v1/rooms/{room}/card":                 d.card,
		"GET /api/v1/events":                            d.events,
		"GET /api/v1/version":                           d.version,
		"GET /api/v1/traffic":                           d.traffic,
		"GET /api/v1/failures":                          d.failures,
		"GET /api/v1/history":                           d.searchHistory,
		"GET /api/v1/history/{id}":                      d.showHistoryMeeting,
		"GET /api/v1/unsupported":                       d.listUnsupported,
		"GET /api/v1/profiles/{kind}":                   d.profile,
		"GET /api/v1/nodes":                             d.nodes,
		"DELETE /api/v1/nodes/{node}":                   d.forgetNode,
		"POST /api/v1/nodes/drain":                      d.drain,
		"POST /api/v1/nodes/reload":                     d.reload,
		"GET /api/v1/nodes/pending":                     d.pending,
		"POST /api/v1/users/revoke":                     d.revokeUser,
		"POST /api/v1/users/restore":                    d.restoreUser,
		"POST /api/v1/rooms/{room}/move":                d.move,
		"GET /api/v1/peerings":                          d.peerings,
		"POST /api/v1/rooms":                            d.create,
		"DELETE /api/v1/rooms/{room}":                   d.deleteRoom,
		"POST /api/v1/rooms/{room}/close":               d.closeRoom,
		"POST /api/v1/rooms/{room}/kick":                d.kick,
		"POST /api/v1/rooms/{room}/admit":               d.admit,
		"GET /api/v1/rooms/{room}/grants":               d.listGrants,
		"DELETE /api/v1/rooms/{room}/grants/{grant}":    d.revokeGrant,
		"POST /api/v1/rooms/{room}/links":               d.createLink,
		"POST /api/v1/rooms/{room}/links/revoke":        d.revokeLink,
		"POST /api/v1/rooms/{room}/mute":                d.mute,
		"POST /api/v1/rooms/{room}/lock":                d.lock,
		"POST /api/v1/rooms/{room}/passwords":           d.changePasswords,
		"GET /api/v1/rooms/{room}/bans":                 d.listBans,
		"DELETE /api/v1/rooms/{room}/bans/{ban}":        d.liftBan,
		"DELETE /api/v1/rooms/{room}/bans":              d.liftBans,
		"POST /api/v1/rooms/{room}/invites":             d.createInvite,
		"POST /api/v1/rooms/{room}/invites/revoke":      d.revokeInvite,
		"POST /api/v1/rooms/{room}/peerings":            d.peer,
		"DELETE /api/v1/rooms/{room}/peerings/{server}": d.unpeer,
	} {
		mux.Handle(pattern, d.guard(h))
	}
	d.mountTaps(mux)
	d.mountRemovedRooms(mux)
	d.mountRecorder(mux, env.Recorder)
	d.mountSharing(mux, env.Recorder)
	d.mountLive(mux, env.Recorder)
	d.mountBreakouts(mux)
	d.mountStreamKeys(mux, env.WHIP)
	d.mountDialIn(mux)
	d.mountUsers(mux)
	d.mountClients(mux)
	d.mountRooms(mux)
	mux.HandleFunc("/api/", func(w http.ResponseWriter, _ *http.Request) {
		writeError(w, bridge.Errorf(bridge.NotFound, "unknown API path"))
	})
	mux.Handle("/", withSecurityHeaders(assets.New(pageFiles, "")))
	return nil
}

//go:embed page
var pageFiles embed.FS

// withSecurityHeaders adds headers that restrict the dashboard to its own origin.
func withSecurityHeaders(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Cache-Control", "no-cache")
		h.ServeHTTP(w, r)
	})
}

// withSession joins a room as a hidden moderator, calls f with the session, and leaves. It opens a configured or kept
// room that does not run.
func (d *Dialect) withSession(ctx context.Context, room bridge.RoomID, f func(*bridge.Session) error) error {
	joined := false
	err := bridge.AsService(ctx, d.host, room, "admin", func(s *bridge.Session) error {
		joined = true
		return f(s)
	})
	if joined || bridge.CodeOf(err) != bridge.NotFound || d.cfg.Access == nil {
		return err
	}
	if err := d.cfg.Access.OpenKept(ctx, room); err != nil {
		return err
	}
	return bridge.AsService(ctx, d.host, room, "admin", f)
}
