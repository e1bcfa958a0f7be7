package nkmedia

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
)

// The supported session types (PROTOCOL.md 8.2).
const (
	publish = "publish"
	listen  = "listen"
	echo    = "echo"
)

// Times of media (PROTOCOL.md 10.7, 13).
const (
	negotiateTime = 4 * time.Second  // for one description, so that clients are answered in time
	lostTime      = 30 * time.Second // how long media may be disconnected
)

// media is one media session: one connection, never renegotiated (PROTOCOL.md 10.1).
type media struct {
	s        *speaker
	id, kind string
	options  values // of create
	backend  string

	room    bridge.RoomID
	mailbox *bridge.Session // where others reach it
	seat    *seat           // nil: none any more
	peer    bridge.Peer     // nil: not yet
	pub     bridge.PublicationID
	of      string // the session that is listened to

	offer, answer *description
	tracks        kinds // that are negotiated
	heard         kinds // tracks that the publisher may have without ending this listener
	mute          kinds // wished
	published     bool
	noted         bool // its attrSession is set
	made          bool // the conference was made for it
	ended         bool

	waits      *request                        // the create that waits to be let in; nil: none does
	begin      func(ctx context.Context) error // goes on with it
	early      []bridge.Candidate              // that came before the connection was made
	earlyBytes int                             // their size
	some       bool                            // a candidate has come
	ice        func()                          // cancels the timeout for candidates

	clock    func()    // cancels wait_timeout or ready_timeout
	outage   func()    // cancels the timeout that runs while media is disconnected
	waiters  []*waiter // for the offer or the answer
	unfit    bool      // what it listens to now does not suit the connection
	changing bool      // a set_type is in progress
}

// event implements seatHandler, for the seat on the session bus.
func (m *media) event(ctx context.Context, e bridge.Event) error {
	if d, ok := e.(bridge.Data); ok && d.Topic == topicAsk {
		return m.asked(ctx, d)
	}
	return nil
}

// sessionSeat is a media session's seat on the session bus.
type sessionSeat struct{ *media }

// lost implements seatHandler: without that seat nobody reaches the session.
func (d sessionSeat) lost(ctx context.Context, _ error) error { return d.end(ctx, sessionFailed) }

// register claims the session's id, which makes it reachable from other connections.
func (m *media) register(ctx context.Context) error {
	h := m.s.d.buses.sessions
	x, err := m.s.join(ctx, h.seat(h.id(m.id)), sessionSeat{m})
	if err != nil {
		return translated(err, map[bridge.Code]int{bridge.Exists: duplicateID})
	}
	m.mailbox = x
	m.s.media[m.id] = m
	return nil
}

func (m *media) topic(kind string) topic { return topic{mediaClass, sessionClass, kind, m.id} }

// tell emits an event of the session (PROTOCOL.md 9).
func (m *media) tell(ctx context.Context, kind string, body object) error {
	return m.s.emit(ctx, m.topic(kind), body, m.place())
}

// place is the room in which others find the session: none for an echo.
func (m *media) place() bridge.RoomID {
	if m.kind == echo {
		return ""
	}
	return m.room
}

// ext is what the type event and get_info tell beside the type.
func (m *media) ext() object {
	d := object{}
	if m.kind == echo || m.seat == nil {
		return d
	}
	d["conf_id"] = string(m.seat.room)
	if m.kind == listen {
		d["publisher_id"] = m.of
	}
	return d
}

// typed is the body of the type event.
func (m *media) typed() object {
	d := m.ext()
	d["type"] = m.kind
	return d
}

// subscribe subscribes the client to the session's events, unless it has opted out.
func (m *media) subscribe() {
	if on, ok := m.options["subscribe"].(bool); ok && !on {
		return
	}
	m.s.subs.add(subscription{
		topic: topic{mediaClass, sessionClass, anything, m.id}, body: m.options.raw("events_body"), auto: true,
	})
}

// end ends the session and tells so, once.
func (m *media) end(ctx context.Context, code int) error {
	if m.ended {
		return nil
	}
	m.close(ctx)
	err := m.tell(ctx, "destroyed", reason(code))
	m.s.subs.forget(topic{mediaClass, sessionClass, anything, m.id})
	return err
}

// discard gives up a session that nobody has been told of, with the conference that
// was made for it.
func (m *media) discard(ctx context.Context) {
	if m.ended {
		return
	}
	m.close(ctx)
	if m.made {
		m.try(m.s.visiting(ctx, m.room, func(x *bridge.Session) error {
			return x.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd})
		}))
	}
}

// maxPast is how many ended sessions are remembered, so that a destroy that crosses the end is not
// refused.
const maxPast = 256

// close releases all that the session holds. Its member leaves the conference before the session's
// own event (PROTOCOL.md 10.6).
func (m *media) close(ctx context.Context) {
	m.ended = true
	if m.s.media[m.id] == m { // or else its id was taken
		delete(m.s.media, m.id)
		if len(m.s.past) >= maxPast {
			clear(m.s.past)
		}
		m.s.past[m.id] = true
	}
	for _, stop := range []func(){m.clock, m.outage, m.ice} {
		if stop != nil {
			stop()
		}
	}
	if m.peer != nil {
		if err := m.peer.Close(); err != nil {
			m.s.log.Warn("closing media", "peer", m.peer.ID(), "err", err)
		}
	}
	if t := m.seat; t != nil {
		if m.published {
			m.try(t.session.Do(ctx, bridge.Unpublish{ID: m.pub}))
		}
		if len(t.all) > 1 || t.reads {
			m.try(t.note(ctx, m, ""))
		}
		t.drop(ctx, m)
	}
	m.s.leave(ctx, m.mailbox)
	for _, w := range m.waiters {
		w.wake(ctx, refuse(sessionNotFound))
	}
	m.waiters = nil
}

// try logs what the room has refused while a session is given up.
func (m *media) try(err error) {
	if code := bridge.CodeOf(err); err != nil && code != bridge.Closed && code != bridge.NotFound {
		m.s.log.Warn("ending a session", "err", err)
	}
}

// abandon tells others that the connection of the session is gone.
func (m *media) abandon(ctx context.Context) {
	raw, err := rawOf(reason(processStopped))
	if err == nil && m.waits == nil {
		err = m.s.publishEvent(ctx, busEvent{From: m.s.api, Topic: m.topic("destroyed"), Body: raw, Of: m.s.grant.User, Room: m.place()})
	}
	if err != nil {
		m.s.log.Debug("end of a session", "err", err)
	}
}

// changed handles a change of the peer connection's state (PROTOCOL.md 10.7).
func (m *media) changed(ctx context.Context, state bridge.PeerState) error {
	if m.outage != nil {
		m.outage()
		m.outage = nil
	}
	switch state {
	case bridge.PeerFailed, bridge.PeerClosed:
		return m.end(ctx, sessionFailed)
	case bridge.PeerDisconnected:
		m.outage = m.s.c.After(lostTime, func(ctx context.Context) error { return m.end(ctx, sessionFailed) })
	}
	return nil
}

// setTimeout ends the session after as many seconds as an option says, or usual. It replaces an earlier
// timeout.
func (m *media) setTimeout(option string, usual int) {
	if m.clock != nil {
		m.clock()
	}
	seconds := usual
	if m.options.has(option) {
		seconds = m.options.number(option)
	}
	m.clock = m.s.c.After(time.Duration(seconds)*time.Second, func(ctx context.Context) error {
		return m.end(ctx, sessionTimeout)
	})
}

// described wakes the requests that wait for a description.
func (m *media) described(ctx context.Context) {
	waiters := m.waiters
	m.waiters = nil
	for _, w := range waiters {
		w.wake(ctx, nil)
	}
}

// expectCandidates ends the session if announced candidates do not come, provided that the client
// has set the option (PROTOCOL.md 8.6).
func (m *media) expectCandidates(d *description, option string) {
	if d == nil || !d.Trickle || !m.options.flag(option) || hasCandidates(d.SDP) {
		return
	}
	wait := 5000
	if m.options.has("trickle_ice_timeout") {
		wait = m.options.number("trickle_ice_timeout")
	}
	m.ice = m.s.c.After(time.Duration(wait)*time.Millisecond, m.noMoreCandidates)
}

// noMoreCandidates ends the session if none have come and some were expected.
func (m *media) noMoreCandidates(ctx context.Context) error {
	if m.ice == nil {
		return nil
	}
	m.ice()
	m.ice = nil
	if m.some {
		return nil
	}
	return m.end(ctx, noCandidates)
}

// mediaFault translates what went wrong with a connection of media.
func mediaFault(err error) error {
	if f, ours := errors.AsType[*fault](err); ours {
		return f
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return refuse(timeout)
	}
	if code, ok := map[bridge.Code]int{
		bridge.BadRequest: invalidParameters, bridge.NotSupported: noMediaServer, bridge.TooMany: noMediaServer,
		bridge.Unavailable: noMediaServer, bridge.Internal: noMediaServer,
	}[bridge.CodeOf(err)]; ok {
		return refuse(code)
	}
	return err
}
