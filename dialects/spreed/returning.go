package spreed

import (
	"context"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// isPage reports whether the client runs in a browser, as opposed to the iOS client.
func (h *connHandler) isPage() bool { return strings.HasPrefix(h.conn.Request.UserAgent(), "Mozilla/") }

// retryLater disconnects a returning client whose Hello has failed for a temporary reason. Clients repeat a Hello only
// on a new connection.
func (h *connHandler) retryLater(err error) {
	if !h.returning || h.retrying || bridge.CodeOf(err) != bridge.Unavailable {
		return
	}
	h.retrying = true
	h.after(helloRetryTime, func(context.Context) error {
		if h.meeting != nil || h.waiting != nil {
			return nil
		}
		return &dialects.Hangup{}
	})
}

// reportMissed responds to the Hello of a reconnecting client that has missed its kick or the meeting's end. The client ends
// up as on an open connection. A page would not show an Error, and would repeat the Hello after each Self.
func (h *connHandler) reportMissed(t joinAttempt, refusal error, text bridge.NoticeKind, last bridge.Event) error {
	h.reconnects = time.Time{}
	h.env.LogRefusedJoin(h.conn.Remote, t.room, bridge.MessageOf(refusal))
	m := &meeting{handler: h, key: t.key, name: t.name}
	if err := m.welcomeAlone(t.iid, bridge.NewNotice(text)); err != nil {
		return err
	}
	return m.sendSessionEvent(last)
}

// welcomeAlone shows a reconnecting client that is no longer in its room an empty one, and the reason.
func (m *meeting) welcomeAlone(iid string, reason bridge.Notice) error {
	h := m.handler
	h.returning = false
	h.dropsChat = false
	if h.isPage() && !h.wantsSessionEvents {
		if err := h.sendByeFrom(""); err != nil { // ends all calls
			return err
		}
	}
	self := h.userEntry()
	self.Type = wire.Online
	err := h.reply(iid, wire.Welcome{Type: wire.TypeWelcome, Room: wire.Room{Type: m.key.Kind, Name: m.name}, Users: []wire.User{self}})
	if err != nil || !h.cfg.Notes {
		return err
	}
	return m.sendNotice(reason)
}

// unblockChat follows the Welcome of a reconnection. The page then drops the lines of the last sender that it has shown,
// even its own, until it shows one of another sender (PROTOCOL.md 14.15).
func (m *meeting) unblockChat() error {
	h := m.handler
	if !h.dropsChat || h.wantsSessionEvents || !h.cfg.Notes {
		return nil
	}
	h.dropsChat = false
	return m.sendNotice(bridge.NewNotice("notice.spreed.reconnected"))
}

// endDeadCalls ends the calls that a returning client had through its previous node. The client would keep them, and
// so would not call their members again (PROTOCOL.md 14.15).
func (m *meeting) endDeadCalls(ctx context.Context) error {
	h := m.handler
	if !m.key.automatic() && h.wantsSessionEvents {
		return nil // the lobby replaces its manual calls itself
	}
	if err := m.held.restore(ctx); err != nil {
		return err
	}
	for _, x := range m.listVisible() {
		if m.callsDirectly(x) {
			continue
		}
		if err := m.calls.sendBye(x, ""); err != nil {
			return err
		}
	}
	if !h.isPage() || m.mayCallDirectly() {
		return nil
	}
	return h.sendByeFrom("") // ends all calls, also those with members that have left
}

// announceReturn notifies the other members' handlers. If the new membership has replaced the old one, they get neither
// Left nor Joined, and their clients' calls continue.
func (m *meeting) announceReturn(ctx context.Context) error {
	if !m.key.automatic() {
		return nil
	}
	return m.handler.ignoreRefusal(m.session.Do(ctx, bridge.Send{Topic: topicReturned}))
}

// onMemberReturned repeats the client's call to a member that has lost its side of it. The callee would not call back.
func (cs *calls) onMemberReturned(ctx context.Context, m *member) error {
	l := cs.conns[m.ID]
	if l == nil || l.serverOffered || !cs.isRoomConference(l.conference) {
		return nil
	}
	return cs.ringMember(ctx, m, l.conference)
}

// mayCallDirectly reports whether the client can have calls that do not depend on a node. A manual call can lead to
// another room.
func (m *meeting) mayCallDirectly() bool {
	return !m.key.automatic() || m.handler.cfg.Peers == peersRelay
}

func (h *connHandler) sendByeFrom(id string) error {
	return h.sendFrom(id, wire.Bye{To: h.id, Type: wire.TypeBye, Bye: toObject(wire.Reason{})})
}

// sendFrom sends a document from an Id that need not be a member's.
func (h *connHandler) sendFrom(id string, doc any) error {
	e := wire.Envelope{Data: doc, From: id, To: h.id}
	if from, ok := h.ids.parse(id); ok {
		e.A = h.attestationFor(from)
	}
	return h.write(e)
}
