package nkmedia

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Classes and subclasses of commands and events.
const (
	core         = "core"
	mediaClass   = "media"
	confClass    = "conf"
	roomClass    = "room" // the name of confClass in other protocol versions
	sessionClass = "session"
)

// connHandler handles one NkMEDIA connection.
type connHandler struct {
	server *server
	conn   *dialects.Conn
	log    *slog.Logger

	user     string           // empty until the login
	api      string           // the API session ID
	grant    bridge.Principal // the result of the login
	controls bool             // the user is in Config.Controllers
	usesLog  bool             // the client has sent msglog_get or msglog_send
	failed   int              // number of failed logins

	likeWebClient bool // the login's tid is one that the browser client would use
	ignoresEvents bool // the client has responded that it has no handler for an event

	subs            subscriptions
	media           map[string]*mediaSession // this client's sessions, by ID
	past            map[string]bool          // IDs of recently ended sessions
	memberships     []*membership            // this client's participants in rooms
	watches         map[bridge.RoomID]*watch
	unwatched       map[bridge.RoomID][]member            // see storeUnwatched
	secrets         map[bridge.RoomID]bridge.Secret       // room passwords that the client has sent
	barred          map[bridge.RoomID]time.Time           // rooms that a moderator has removed the user from, with their creation times
	missed          map[bridge.RoomID]bool                // conferences that were announced to the client but could not be watched
	memberRooms     *bridge.Roster[string, bridge.RoomID] // the room of each member that the client knows
	revocations     map[bridge.RoomID]revocation          // permissions that moderators have revoked, kept for the next join
	entries         map[bridge.RoomID]bool                // cached results of mayEnter
	searches        int                                   // searches through all rooms in the current minute
	made            int                                   // conferences created in the current minute
	pendingMessages map[bridge.MessageID]*request         // msglog_send requests that wait for the message's number

	handlers  map[*bridge.Session]eventHandler
	mailbox   *bridge.Session // on the connection bus
	askFrom   *bridge.Session // on the session bus, for requests to other connections; nil until needed
	eventFeed *bridge.Session // on the event bus; nil unless a subscription needs it
	busCalls  map[uint64]*busCall
	lastAsk   uint64
	polling   bool // a poll for conferences is scheduled

	pending pendingRequests
	logs    int             // client log lines in the current minute
	exceeds map[string]bool // names of the limits whose refusal has been logged
}

// eventHandler handles the events of one of the connection's room sessions.
type eventHandler interface {
	onEvent(ctx context.Context, e bridge.Event) error
	onLost(ctx context.Context, err error) error
}

func newConnHandler(srv *server) *connHandler {
	return &connHandler{
		server: srv, media: map[string]*mediaSession{}, watches: map[bridge.RoomID]*watch{}, unwatched: map[bridge.RoomID][]member{},
		secrets: map[bridge.RoomID]bridge.Secret{}, past: map[string]bool{}, missed: map[bridge.RoomID]bool{},
		pendingMessages: map[bridge.MessageID]*request{}, handlers: map[*bridge.Session]eventHandler{},
		busCalls: map[uint64]*busCall{}, pending: pendingRequests{open: map[int]*pendingRequest{}, awaited: map[int]responseFunc{}},
		exceeds: map[string]bool{}, entries: map[bridge.RoomID]bool{}, barred: map[bridge.RoomID]time.Time{},
		revocations: map[bridge.RoomID]revocation{},
	}
}

// Open implements dialects.ConnHandler. A client that does not log in within idleTimeout is disconnected.
func (h *connHandler) Open(_ context.Context, c *dialects.Conn) error {
	h.conn, h.log = c, c.Log
	c.After(idleTimeout, func(context.Context) error {
		if h.user == "" {
			return hangup("login timeout")
		}
		return nil
	})
	return nil
}

// hangup returns the error that closes the connection. The close code is always the same (PROTOCOL.md 2).
func hangup(why string) error {
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: why}
}

// Frame implements dialects.ConnHandler.
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	defer func() { h.pending.spoke = time.Now() }()
	m, err := decode(f.Data)
	if err != nil {
		c.Refused()
		return hangup("invalid message")
	}
	switch m.kind {
	case isResponse:
		return h.onResponse(ctx, m)
	case isAck:
		h.onAck(m.number())
		return nil
	}
	q := &request{handler: h, tid: m.tid, class: m.class, subclass: m.subclass, cmd: m.cmd}
	if q.path() == core+"/user/login" {
		h.likeWebClient = m.number() >= webClientFirstTID
		return h.login(ctx, q, m.data)
	}
	if h.user == "" {
		return q.respond(ctx, nil, refuse(notAuthenticated))
	}
	return h.dispatch(ctx, q, m.data)
}

// aliases maps the command names of other protocol versions to the names used here (PROTOCOL.md 14).
var aliases = map[string]string{
	"media/session/start":       "create",
	"media/session/stop":        "destroy",
	"media/session/info":        "get_info",
	"media/session/list":        "get_list",
	"media/session/room_action": "conf_action",
	"media/conf/info":           "get_info",
	"media/conf/list":           "get_list",
}

func (q *request) resolveAliases() {
	if q.class == mediaClass && q.subclass == roomClass {
		q.subclass, q.room = confClass, true
	}
	q.named = q.cmd
	if cmd, ok := aliases[q.path()]; ok && (q.subclass != confClass || q.room) {
		q.cmd = cmd
	}
}

// dispatch parses a request and runs its command.
func (h *connHandler) dispatch(ctx context.Context, q *request, data json.RawMessage) error {
	q.resolveAliases()
	c, err := findCommand(q)
	if err == nil {
		q.values, q.room, err = parse(data, c.fields, q.room)
	}
	if err != nil {
		h.conn.Refused()
		return q.respond(ctx, nil, err)
	}
	return q.run(ctx, c.run)
}

// findCommand returns the command that a request names (PROTOCOL.md 3.6).
func findCommand(q *request) (command, error) {
	if q.class != core && q.class != mediaClass {
		return command{}, refuse(notImplemented)
	}
	if unimplemented(q) {
		return command{}, refuse(notImplemented)
	}
	c, ok := q.handler.server.commands[q.path()]
	if !ok {
		return command{}, refuse(unknownCommand, q.named)
	}
	return c, nil
}

// unimplemented reports whether a request is for a part of the protocol that is not implemented
// (PROTOCOL.md 11).
func unimplemented(q *request) bool {
	switch q.class + "/" + q.subclass {
	case "media/call":
		return strings.Contains(" create ringing accepted rejected hangup set_candidate set_candidate_end get_info get_list ", " "+q.cmd+" ")
	case "media/session":
		return q.cmd == "recorder_action" && q.handler.server.env.Recorder == nil || q.cmd == "player_action"
	case "core/session":
		return q.cmd == "cmd"
	}
	return false
}

// command is the field table and the handler of one request type.
type command struct {
	fields []field
	run    commandFunc
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	if p := h.handlers[x]; p != nil {
		return h.ignoreRefusal(p.onEvent(ctx, e))
	}
	return nil
}

// Lost implements dialects.ConnHandler.
func (h *connHandler) Lost(ctx context.Context, _ *dialects.Conn, x *bridge.Session, err error) error {
	p := h.handlers[x]
	delete(h.handlers, x)
	if bridge.CodeOf(err) == bridge.Lagged {
		return hangup("too slow")
	}
	if p == nil {
		return nil
	}
	return h.ignoreRefusal(p.onLost(ctx, err))
}

// ignoreRefusal logs and drops a fault or a bridge error that no request waits for. Any other error is returned,
// and ends the connection.
func (h *connHandler) ignoreRefusal(err error) error {
	if _, ours := faultOf(err); ours {
		h.log.Debug("room operation failed outside a request", "err", err)
		return nil
	}
	return err
}

// Close implements dialects.ConnHandler. The client's sessions end with the connection (PROTOCOL.md 2).
func (h *connHandler) Close(ctx context.Context, _ *dialects.Conn, _ error) {
	for _, m := range h.media {
		m.abandon(ctx)
	}
}

// maxJoinWait is short, because a join cannot be acknowledged while it blocks the connection.
const maxJoinWait = answerTime - time.Second

// join joins a room and routes its events to p.
func (h *connHandler) join(ctx context.Context, req bridge.JoinRequest, p eventHandler) (*bridge.Session, error) {
	req.Dialect = Name
	req.Shows |= bridge.NoReconnect
	x, err := h.conn.Join(bridge.WithMaxWait(ctx, maxJoinWait), req)
	if err != nil {
		return nil, err
	}
	h.handlers[x] = p
	return x, nil
}

// dropSnapshot frees a session's snapshot, which is large in a large room.
func dropSnapshot(x *bridge.Session) {
	x.At.Participants, x.At.Publications, x.At.Chat, x.At.Docs = nil, nil, nil, nil
}

// leave leaves a room. It does nothing if x is nil.
func (h *connHandler) leave(ctx context.Context, x *bridge.Session) {
	if x == nil {
		return
	}
	delete(h.handlers, x)
	if err := h.conn.Leave(ctx, x, bridge.ByWish); err != nil {
		h.log.Warn("could not leave room", "err", err)
	}
}

func (h *connHandler) write(v any) error {
	b, err := dialects.EncodeJSON(v)
	if err != nil {
		return err
	}
	return h.conn.Write(b)
}

// Response timeouts and acknowledgement intervals (PROTOCOL.md 3.3, 13).
const (
	answerTime = 5 * time.Second   // until a request must get a response or an ack
	ackedTime  = 180 * time.Second // the timeout after an ack
	ackAfter   = time.Second       // the server acknowledges a request that takes longer
	ackAgain   = 2 * time.Minute   // interval of further acks, so that the client does not time out
)
