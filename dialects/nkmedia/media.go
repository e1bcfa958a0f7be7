package nkmedia

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// The supported session types (PROTOCOL.md 8.2).
const (
	publish = "publish"
	listen  = "listen"
	echo    = "echo"
	park    = "park"
	mcu     = "mcu" // also a conference class
)

// Media timeouts (PROTOCOL.md 10.7, 13).
const (
	negotiateTime = 4 * time.Second  // for one SDP exchange, so that the client gets its response in time
	lostTime      = 30 * time.Second // how long media may be disconnected
)

// mediaSession is an NkMEDIA session: one peer connection, which is never renegotiated (PROTOCOL.md 10.1).
type mediaSession struct {
	handler  *connHandler
	id, kind string
	options  values // the fields of session/create
	backend  string
	mixed    bool               // the peer connection receives an audio mix and one video, so set_type can change its room
	mix      bridge.SendOptions // the tracks that a mixed session receives

	room        bridge.RoomID
	mailbox     *bridge.Session // on the session bus, where other connections reach the session
	membership  *membership     // nil until the session has joined its room
	peer        bridge.Peer     // nil until the negotiation starts
	pub         bridge.PublicationID
	publisherID string               // for a listener, the publisher's session ID
	requested   bridge.PublicationID // for a listener, its own stream while that is in another room

	offer, answer *description
	tracks        dialects.Kinds // the negotiated tracks
	heard         dialects.Kinds // tracks that the publisher may have without ending this listener
	mute          dialects.Kinds // the tracks that the client has muted
	unmuted       dialects.Kinds // the tracks that it has unmuted since a moderator last muted them
	published     bool
	attrSet       bool // its attrSession is set
	made          bool // the conference was created for this session
	ended         bool
	connected     bool // the peer connection
	records       bool // the last value of record in session/update

	pendingCreate *request                        // the create request, while it waits for admission
	begin         func(ctx context.Context) error // continues that request after admission
	early         []bridge.Candidate              // received before the peer connection was created
	earlyBytes    int                             // their size
	gotCandidate  bool                            // at least one candidate has arrived
	ice           func()                          // cancels the timeout for candidates

	cancelTimeout func()    // cancels wait_timeout or ready_timeout
	outage        func()    // cancels the timeout that runs while media is disconnected
	waiters       []*waiter // requests that wait for the offer or the answer
	unfit         bool      // the new publisher's stream would need a renegotiation
	changing      bool      // a set_type is in progress
}

// onEvent implements eventHandler for the session's participant on the session bus.
func (m *mediaSession) onEvent(ctx context.Context, e bridge.Event) error {
	if d, ok := e.(bridge.Data); ok && d.Topic == topicAsk {
		return m.onBusRequest(ctx, d)
	}
	return nil
}

// sessionBusHandler handles the events of a media session's participant on the session bus.
type sessionBusHandler struct{ *mediaSession }

// onLost implements eventHandler. It ends the session, which other connections can no longer reach.
func (h sessionBusHandler) onLost(ctx context.Context, _ error) error {
	return h.end(ctx, sessionFailed)
}

// register claims the session's ID, which makes the session reachable from other connections.
func (m *mediaSession) register(ctx context.Context) error {
	b := m.handler.server.buses.sessions
	x, err := m.handler.join(ctx, b.joinRequest(b.id(m.id)), sessionBusHandler{m})
	if err != nil {
		return remapError(err, map[bridge.Code]int{bridge.Exists: duplicateID})
	}
	m.mailbox = x
	m.handler.media[m.id] = m
	return nil
}

func (m *mediaSession) topic(kind string) topic { return topic{mediaClass, sessionClass, kind, m.id} }

// emit sends an event of the session (PROTOCOL.md 9).
func (m *mediaSession) emit(ctx context.Context, kind string, body object) error {
	return m.emitAndAwait(ctx, kind, body, nil)
}

// emitAndAwait is emit with a handler for the responses of the session's own client, which may be nil.
func (m *mediaSession) emitAndAwait(ctx context.Context, kind string, body object, onResponse responseFunc) error {
	return m.handler.emit(ctx, m.topic(kind), body, m.publicRoom(), onResponse)
}

// isPrivate reports whether sessions of a type have a room of their own instead of a conference.
func isPrivate(kind string) bool { return kind == echo || kind == park }

// publicRoom returns the room in which other clients find the session, or "" for a private session.
func (m *mediaSession) publicRoom() bridge.RoomID {
	if isPrivate(m.kind) {
		return ""
	}
	return m.room
}

// typeExt returns the fields that the type event and get_info report in addition to the type.
func (m *mediaSession) typeExt() object {
	d := object{}
	if isPrivate(m.kind) || m.membership == nil {
		return d
	}
	d["conf_id"] = string(m.membership.room)
	if m.kind == listen {
		d["publisher_id"] = m.publisherID
	}
	return d
}

// typeEventBody returns the body of the type event.
func (m *mediaSession) typeEventBody() object {
	d := m.typeExt()
	d["type"] = m.kind
	return d
}

// subscribe subscribes the client to the session's events, unless it has opted out.
func (m *mediaSession) subscribe() {
	if on, ok := m.options["subscribe"].(bool); ok && !on {
		return
	}
	m.handler.subs.add(subscription{
		topic: topic{mediaClass, sessionClass, wildcard, m.id}, body: m.options.raw("events_body"), auto: true,
	})
}

// end ends the session and emits "destroyed". Further calls do nothing.
func (m *mediaSession) end(ctx context.Context, code int) error {
	if m.ended {
		return nil
	}
	m.close(ctx)
	err := m.emitAndAwait(ctx, "destroyed", reason(code), m.handler.stopIfUnhandled(m.id, code))
	m.handler.subs.removeAuto(topic{mediaClass, sessionClass, wildcard, m.id})
	return err
}

// discard closes a session that has not been announced, and the conference that was created for it.
func (m *mediaSession) discard(ctx context.Context) {
	if m.ended {
		return
	}
	m.close(ctx)
	if m.made {
		m.logCleanupError(m.handler.withHiddenJoin(ctx, m.room, func(x *bridge.Session) error {
			return x.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd})
		}))
	}
}

// maxPast is the number of ended sessions that a connection remembers, so that a destroy that races with the end
// is not refused.
const maxPast = 256

// close releases the session's resources. Its member leaves the conference before the session's own event is sent
// (PROTOCOL.md 10.6).
func (m *mediaSession) close(ctx context.Context) {
	m.ended = true
	if m.handler.media[m.id] == m { // false if another session already had the ID
		delete(m.handler.media, m.id)
		if len(m.handler.past) >= maxPast {
			clear(m.handler.past)
		}
		m.handler.past[m.id] = true
	}
	for _, stop := range []func(){m.cancelTimeout, m.outage, m.ice} {
		if stop != nil {
			stop()
		}
	}
	if m.peer != nil {
		if err := m.peer.Close(); err != nil {
			m.handler.log.Warn("could not close peer connection", "peer", m.peer.ID(), "err", err)
		}
	}
	if ms := m.membership; ms != nil {
		if m.published {
			m.logCleanupError(ms.session.Do(ctx, bridge.Unpublish{ID: m.pub}))
		}
		if len(ms.sessions) > 1 || ms.reads {
			m.logCleanupError(ms.setSessionAttr(ctx, m, ""))
		}
		ms.removeSession(ctx, m)
	}
	m.handler.leave(ctx, m.mailbox)
	for _, w := range m.waiters {
		w.wake(ctx, refuse(sessionNotFound))
	}
	m.waiters = nil
}

// logCleanupError logs an error from the room during a session's cleanup, unless the room or the stream is already
// gone.
func (m *mediaSession) logCleanupError(err error) {
	if code := bridge.CodeOf(err); err != nil && code != bridge.Closed && code != bridge.NotFound {
		m.handler.log.Warn("media session cleanup failed", "err", err)
	}
}

// abandon notifies other connections that the session has ended because its connection has closed.
func (m *mediaSession) abandon(ctx context.Context) {
	raw, err := rawOf(reason(processStopped))
	if err == nil && m.pendingCreate == nil {
		err = m.handler.publishEvent(ctx, busEvent{From: m.handler.api, Topic: m.topic("destroyed"), Body: raw, Of: m.handler.grant.User, Room: m.publicRoom()})
	}
	if err != nil {
		m.handler.log.Debug("could not publish the destroyed event of a session", "err", err)
	}
}

// onPeerState handles a change of the peer connection's state (PROTOCOL.md 10.7).
func (m *mediaSession) onPeerState(ctx context.Context, state bridge.PeerState) error {
	if m.outage != nil {
		m.outage()
		m.outage = nil
	}
	m.connected = state == bridge.PeerConnected
	switch state {
	case bridge.PeerFailed, bridge.PeerClosed:
		return m.end(ctx, sessionFailed)
	case bridge.PeerDisconnected:
		m.outage = m.handler.conn.After(lostTime, func(ctx context.Context) error { return m.end(ctx, sessionFailed) })
	}
	return nil
}

// setTimeout ends the session after the number of seconds in an option, or after usual seconds if the option is
// absent. It replaces an earlier timeout.
func (m *mediaSession) setTimeout(option string, usual int) {
	if m.cancelTimeout != nil {
		m.cancelTimeout()
	}
	seconds := usual
	if m.options.has(option) {
		seconds = m.options.number(option)
	}
	m.cancelTimeout = m.handler.conn.After(time.Duration(seconds)*time.Second, func(ctx context.Context) error {
		return m.end(ctx, sessionTimeout)
	})
}

// wakeWaiters wakes the requests that wait for the offer or the answer.
func (m *mediaSession) wakeWaiters(ctx context.Context) {
	waiters := m.waiters
	m.waiters = nil
	for _, w := range waiters {
		w.wake(ctx, nil)
	}
}

// expectCandidates starts the timeout for announced trickle ICE candidates, if the client has set the given option
// (PROTOCOL.md 8.6).
func (m *mediaSession) expectCandidates(d *description, option string) {
	if d == nil || !d.Trickle || !m.options.flag(option) || hasCandidates(d.SDP) {
		return
	}
	wait := 5000
	if m.options.has("trickle_ice_timeout") {
		wait = m.options.number("trickle_ice_timeout")
	}
	m.ice = m.handler.conn.After(time.Duration(wait)*time.Millisecond, m.noMoreCandidates)
}

// noMoreCandidates ends the session if candidates were expected and none has arrived.
func (m *mediaSession) noMoreCandidates(ctx context.Context) error {
	if m.ice == nil {
		return nil
	}
	m.ice()
	m.ice = nil
	if m.gotCandidate {
		return nil
	}
	return m.end(ctx, noCandidates)
}

// mediaFault converts a peer connection error to a fault.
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
