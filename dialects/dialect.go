// Package dialects contains the code that the signaling protocols share: the interface that each implements, its
// environment, the loop that runs one connection, and the router that dispatches requests to dialects.
//
// A dialect translates frames into commands and events into frames, in one goroutine per connection and without
// locks. It depends on neither Pion nor the cluster; media is negotiated through bridge.Peer.
package dialects

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/usage"
)

// A Dialect is one signalling protocol. The README lists the optional interfaces and the other duties.
type Dialect interface {
	// Name returns a short lower-case name. It must never change, because it appears in URLs, metrics and file
	// names.
	Name() string
	// Subprotocols returns the WebSocket subprotocols that route a client to this dialect on any path. It may be
	// empty.
	Subprotocols() []string
	// Mount adds the routes, as http.ServeMux patterns below "/". It is called once; an error names the invalid
	// setting. For a request below a prefix, handlers see the path without the prefix, and Base(r) returns the
	// prefix.
	Mount(mux *http.ServeMux, env Env) error
	// Policy returns the rules that the lobby, the doctor and other dialects must know. It needs only env.Config, and
	// ignores an invalid section, which Mount reports.
	Policy(env Env) Policy

	// Requests names every request that clients can send. Tests require a guard for each.
	Requests() []string
	// CheckFrame checks a client's recorded frame without executing it. It assumes that all optional features are
	// enabled, and names a request as the dialect does for Env.Unsupported.
	CheckFrame(f Frame) Verdict
	// CheckHTTP is CheckFrame for a call of the dialect's HTTP API. path is relative to the dialect's root.
	CheckHTTP(method, path string, body []byte) Verdict
}

// A RawDialect is a Dialect that also accepts plain TCP connections.
type RawDialect interface {
	Dialect
	// Raw is called after Mount. It returns the listen address (raw_listen in the dialect's section; empty for
	// none) and a function that runs one connection until it ends. ctx is canceled at shutdown.
	Raw() (address string, serve func(ctx context.Context, c net.Conn))
}

// Env holds a dialect's dependencies.
type Env struct {
	Host  bridge.Host
	Gate  bridge.Gate
	Store persist.DialectStore // a whole persist.Store, or nil; see Schedule
	Login bridge.Identity      // verifies login tokens; may be nil
	Dev   bool                 // development mode: all logins are accepted unverified
	Mail  persist.Mailer       // may be nil
	IDs   IDs
	// Outside provides the dialect's public URLs, for links and addresses.
	Outside PublicEndpoints
	Log     *slog.Logger
	Tap     Tap                // may be nil
	ICE     func() []ICEServer // returns the ICE servers for clients, with fresh credentials; may be nil
	Limits  Limits             // the operator's limits; zero fields use the dialect's values
	Now     func() Limits      // returns the operator's current limits for new connections; if nil, Limits applies
	Counts  *Counts            // may be nil
	Config  func(any) error    // decodes the dialect's own section, strictly

	Observer    Observer          // may be nil
	Revocations *gate.Revocations // may be nil; see VerifyLogin and Conn.WatchLogin
	Refusals    *gate.LogLimiter  // may be nil; see LogRefusedJoin
	Recorder    recording.Service // nil if recording is off
	WHIP        WHIP              // nil if WHIP is off
	Catalog     *catalog.Catalog  // may be nil; see Conn.FormatNotice
	Telephone   string            // the number that callers dial; may be empty

	RecordingLinks recording.Links // nil if recording is off
	// CalendarDomain ends the calendar UIDs of the meetings that asn has scheduled. It may be empty.
	CalendarDomain string

	// Mirror feeds the publication to with the media of a room's publication from, until stop is called. It may be nil.
	Mirror func(room bridge.RoomID, from, to bridge.PublicationID) (stop func(), err error)

	// MountCompanions adds the routes below CompanionPath to a dialect whose clients use LiveKit's protocol for their media.
	// It is nil only in tests.
	MountCompanions func(mux *http.ServeMux, env Env) CompanionIssuer

	// Redirect returns this dialect's root URL on a node that new clients should use, or "" if this node is as good
	// as any. The URL has the scheme http or https, and ends with a slash. It may be nil; see OtherNode.
	Redirect func() string

	// Unsupported lists a request for the operator. It may be nil; see ReportUnsupported.
	Unsupported func(name, userAgent string)

	// CountUse counts for the report of the clients in use. It sets Use.Dialect, and may be nil.
	CountUse func(usage.Use)

	avatarRoots []AvatarRoots // set by NewRouter; see ListAvatarOrigins

	Avatars    map[string]AvatarSource // by dialect name; set by NewRouter
	Handshakes *Handshakes             // set by NewRouter; see Conn.QueueOffer
	Returns    *Returns                // shared by all dialects; may be nil

	// MustYield reports whether a session's offers have to leave the CPU time to running calls. It may be nil.
	MustYield func(*bridge.Session) bool

	// GuestsByName reports that an enabled dialect admits guests who have only a room's name, despite any Policy.ClosedBy.
	GuestsByName bool

	// FoldName is the Policy.FoldName of an enabled dialect, or nil; see ResolveName.
	FoldName func(bridge.RoomID) bridge.RoomID
	// FindDefined returns the operator's room that has a name in any case, or "". It may be nil.
	FindDefined func(context.Context, bridge.RoomID) bridge.RoomID
	// ConfiguredNames returns the Policy.RoomNames of all dialects, and those of the federation. It may be nil.
	ConfiguredNames func() []string
	// LooksRandom is the Policy.LooksRandom of an enabled dialect, or nil; see WithTypedName.
	LooksRandom func(bridge.RoomID) bool
	// IsCommonRoom is the Policy.IsCommonRoom of an enabled dialect, or nil.
	IsCommonRoom func(bridge.RoomID) bool
}

// Schedule returns the service for scheduled meetings, users' rooms and invites. It requires a Store.
func (e *Env) Schedule() *schedule.Service {
	store, _ := e.Store.(persist.Store)
	return schedule.New(mailed.Env{
		Store: store, Host: e.Host, IDs: e.IDs, Revocations: e.Revocations, Mail: e.Mail, Log: e.Log,
		Telephone: e.Telephone, CalendarDomain: e.CalendarDomain, Catalog: e.Catalog,
	})
}

// OtherNode returns the result of Redirect, or "" if that is nil.
func (e *Env) OtherNode() string {
	if e.Redirect == nil {
		return ""
	}
	return e.Redirect()
}

// ICEServer is a STUN or TURN server for clients (RTCIceServer in W3C WebRTC).
type ICEServer struct {
	URLs                 []string
	Username, Credential string
	TTL                  time.Duration // lifetime of the credential; 0 means unlimited
}

// Tap receives every frame of every connection; an Observer also receives lifecycle events. It must not block or
// retain data.
type Tap interface {
	Frame(conn ConnID, dir Direction, data []byte)
}

// ConnID identifies a connection within this process.
type ConnID uint64

// Direction is the direction of a frame.
type Direction uint8

// The directions.
const (
	In  Direction = iota // from the client
	Out                  // to the client
)

// Remote returns a request's client address, which the server has already resolved through trusted proxies. The
// result may be invalid.
func Remote(r *http.Request) netip.Addr {
	if ap, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		return ap.Addr().Unmap()
	}
	a, _ := netip.ParseAddr(r.RemoteAddr)
	return a.Unmap()
}
