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
	roomClass    = "room" // what other versions call conferences
	sessionClass = "session"
)

// speaker speaks NkMEDIA on one connection.
type speaker struct {
	d   *server
	c   *dialects.Conn
	log *slog.Logger

	user     string       // who has logged in; empty: nobody yet
	api      string       // the id of the API session
	grant    bridge.Grant // what the gate vouches for
	controls bool         // sessions and connections of others obey it
	failed   int          // logins

	subs     subscriptions
	media    map[string]*media // sessions of this client, by id
	past     map[string]bool   // those that have ended, the last ones
	seats    []*seat           // in rooms, for those
	watches  map[bridge.RoomID]*watch
	secrets  map[bridge.RoomID]bridge.Secret // of rooms, as the client gave them
	barred   map[bridge.RoomID]time.Time     // rooms that a moderator has sent the user away from, by when they were made
	missed   map[bridge.RoomID]bool          // conferences that were told and could not be looked at
	heard    map[string]bridge.RoomID        // where members are that the client was told of
	losses   map[bridge.RoomID]loss          // what moderators have taken from the client, where it is not in
	entries  map[bridge.RoomID]bool          // whether rooms can be entered, for a moment
	searches int                             // for members that it was not told of, within the minute
	made     int                             // conferences, within the minute
	says     map[bridge.MessageID]*request   // messages that are not numbered yet

	handlers  map[*bridge.Session]seatHandler
	mailbox   *bridge.Session // on the connection bus
	askFrom   *bridge.Session // on the session bus, to ask others; nil: not needed yet
	eventFeed *bridge.Session // on the event bus; nil: no subscription needs it
	asks      map[uint64]*question
	lastAsk   uint64
	looking   bool // a poll for conferences is scheduled

	pending pendingRequests
	logs    int             // that the client has sent within the minute
	exceeds map[string]bool // limits, by name: that they were reached is logged
}

// seatHandler gets the events of one of the connection's seats.
type seatHandler interface {
	event(ctx context.Context, e bridge.Event) error
	lost(ctx context.Context, err error) error
}

func newSpeaker(d *server) *speaker {
	return &speaker{
		d: d, media: map[string]*media{}, watches: map[bridge.RoomID]*watch{},
		secrets: map[bridge.RoomID]bridge.Secret{}, heard: map[string]bridge.RoomID{}, past: map[string]bool{}, missed: map[bridge.RoomID]bool{},
		says: map[bridge.MessageID]*request{}, handlers: map[*bridge.Session]seatHandler{},
		asks: map[uint64]*question{}, pending: pendingRequests{open: map[int]*awaited{}}, exceeds: map[string]bool{}, entries: map[bridge.RoomID]bool{}, barred: map[bridge.RoomID]time.Time{},
		losses: map[bridge.RoomID]loss{},
	}
}

// Open implements dialects.Speaker. A client that does not log in is disconnected.
func (s *speaker) Open(_ context.Context, c *dialects.Conn) error {
	s.c, s.log = c, c.Log
	c.After(idleTimeout, func(context.Context) error {
		if s.user == "" {
			return hangup("nobody has logged in")
		}
		return nil
	})
	return nil
}

// hangup ends the connection. The code is always the same (PROTOCOL.md 2).
func hangup(why string) error {
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: why}
}

// Frame implements dialects.Speaker.
func (s *speaker) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	defer func() { s.pending.spoke = time.Now() }()
	m, err := decode(f.Data)
	if err != nil {
		c.Refused()
		return hangup("that is no message")
	}
	switch m.kind {
	case isResponse:
		s.answered(m.number())
		return nil
	case isAck:
		s.acked(m.number())
		return nil
	}
	q := &request{s: s, tid: m.tid, class: m.class, subclass: m.subclass, cmd: m.cmd}
	if q.path() == core+"/user/login" {
		return s.login(ctx, q, m.data)
	}
	if s.user == "" {
		return q.answer(ctx, nil, refuse(notAuthenticated))
	}
	return s.perform(ctx, q, m.data)
}

// aliases are what other versions call commands (PROTOCOL.md 14).
var aliases = map[string]string{
	"media/session/start": "create",
	"media/session/stop":  "destroy",
	"media/session/info":  "get_info",
	"media/conf/info":     "get_info",
	"media/conf/list":     "get_list",
}

// perform does what a client asks for.
func (s *speaker) perform(ctx context.Context, q *request, data json.RawMessage) error {
	if q.class == mediaClass && q.subclass == roomClass {
		q.subclass, q.room = confClass, true
	}
	q.named = q.cmd
	if cmd, ok := aliases[q.path()]; ok && (q.subclass != confClass || q.room) {
		q.cmd = cmd
	}
	c, err := find(q)
	if err == nil {
		q.v, q.room, err = parse(data, c.fields, q.room)
	}
	if err != nil {
		s.c.Refused()
		return q.answer(ctx, nil, err)
	}
	return q.run(ctx, c.run)
}

// find returns the command that a request names (PROTOCOL.md 3.6).
func find(q *request) (command, error) {
	if q.class != core && q.class != mediaClass {
		return command{}, refuse(notImplemented)
	}
	if unimplemented(q) {
		return command{}, refuse(notImplemented)
	}
	c, ok := q.s.d.commands[q.path()]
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
		return q.cmd == "recorder_action" || q.cmd == "player_action" || q.cmd == "conf_action"
	case "core/session":
		return q.cmd == "cmd"
	}
	return false
}

// command is one thing that clients may ask for.
type command struct {
	fields []field
	run    onSpeaker
}

// Event implements dialects.Speaker.
func (s *speaker) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	if p := s.handlers[x]; p != nil {
		return s.ignoreRefusal(p.event(ctx, e))
	}
	return nil
}

// Lost implements dialects.Speaker.
func (s *speaker) Lost(ctx context.Context, _ *dialects.Conn, x *bridge.Session, err error) error {
	p := s.handlers[x]
	delete(s.handlers, x)
	if bridge.CodeOf(err) == bridge.Lagged {
		return hangup("too slow")
	}
	if p == nil {
		return nil
	}
	return s.ignoreRefusal(p.lost(ctx, err))
}

// ignoreRefusal logs and drops a room's refusal that no request waits for. Other errors pass, and end the
// connection.
func (s *speaker) ignoreRefusal(err error) error {
	if _, ours := faultOf(err); ours {
		s.log.Debug("refused", "err", err)
		return nil
	}
	return err
}

// Close implements dialects.Speaker: the sessions of the client end with the
// connection (PROTOCOL.md 2).
func (s *speaker) Close(ctx context.Context, _ *dialects.Conn, _ error) {
	for _, m := range s.media {
		m.abandon(ctx)
	}
}

// join takes a seat whose events go to p.
func (s *speaker) join(ctx context.Context, req bridge.JoinRequest, p seatHandler) (*bridge.Session, error) {
	req.Dialect = Name
	x, err := s.c.Join(ctx, req)
	if err != nil {
		return nil, err
	}
	s.handlers[x] = p
	return x, nil
}

// dropSnapshot frees a session's snapshot, which is large in a large room.
func dropSnapshot(x *bridge.Session) {
	x.At.Participants, x.At.Publications, x.At.Chat, x.At.Docs = nil, nil, nil, nil
}

// leave gives a seat up.
func (s *speaker) leave(ctx context.Context, x *bridge.Session) {
	if x == nil {
		return
	}
	delete(s.handlers, x)
	if err := s.c.Leave(ctx, x, bridge.ByWish); err != nil {
		s.log.Warn("leaving", "err", err)
	}
}

func (s *speaker) write(v any) error {
	b, err := encode(v)
	if err != nil {
		return err
	}
	return s.c.Write(b)
}

// Times for answers (PROTOCOL.md 3.3, 13).
const (
	answerTime = 5 * time.Second   // until a request is answered or acknowledged
	ackedTime  = 180 * time.Second // once it was acknowledged
	ackAfter   = time.Second       // we acknowledge what takes longer
	ackAgain   = 2 * time.Minute   // and again, before the client gives up
)
