package spreed

import (
	"cmp"
	"context"
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// onRoom changes the room's PIN (PROTOCOL.md 5.4). Any member of a Spreed client's room may do so; other rooms need a moderator.
func (h *connHandler) onRoom(ctx context.Context, r wire.Request) error {
	switch {
	case r.Room == nil:
		return h.reply(r.Iid, newError(codeBadRequest, "the request has no Room body"))
	case h.meeting == nil || !h.meeting.isNamedBy(r.Room):
		return h.reply(r.Iid, newError(codeNotInRoom, "you are not in that room"))
	}
	m := h.meeting
	doc := wire.Room{Type: m.key.Kind, Name: m.name, Credentials: r.Room.Credentials}
	if doc.Credentials != nil {
		if err := m.setPIN(ctx, bridge.Secret(doc.Credentials.PIN)); err != nil {
			if failed := h.reply(r.Iid, toWireError(err)); failed != nil {
				return failed
			}
			return m.noteRefusal(bridge.ReasonOf(err))
		}
	}
	if err := h.reply(r.Iid, doc); err != nil {
		return err
	}
	if err := m.shareRoom(ctx, doc); err != nil {
		return err
	}
	return m.calls.sendConference(ctx)
}

// setPIN changes or removes the PIN. The password of a room's definition cannot be removed. That is an error, because
// clients would otherwise report that the room is open.
func (m *meeting) setPIN(ctx context.Context, pin bridge.Secret) error {
	code := m.handler.defaultSecret()
	if pin != "" || m.room.Realm.IsAdHoc() {
		return m.setSecrets(ctx, cmp.Or(pin, code))
	}
	if err := m.setSecrets(ctx, ""); err != nil {
		return err
	}
	switch info, err := m.handler.env.Host.Lookup(ctx, m.room.ID); {
	case err != nil:
		return err
	case info.Secured[bridge.Speaker]:
		return bridge.Errorf(bridge.Forbidden, "cannot remove the room's configured password; it is the PIN now").WithReason("refusal.configuredPassword")
	case code != "":
		return m.setSecrets(ctx, code)
	}
	return nil
}

// setSecrets replaces all secrets of the room, so the client must know the moderators' secret, if there is one.
func (m *meeting) setSecrets(ctx context.Context, pin bridge.Secret) error {
	secrets := pinSecrets(pin)
	if m.room.Secured[bridge.Moderator] {
		if m.moderatorSecret == "" {
			return bridge.Errorf(bridge.Forbidden, "changing the PIN requires joining with the moderator password").WithReason("refusal.changePin")
		}
		secrets[bridge.Moderator] = m.moderatorSecret
	}
	return m.session.Do(ctx, bridge.SetSecrets{Secrets: secrets})
}

// shareRoom sends the Room document, including the PIN, to the other Spreed members, as the original server does.
// It is encrypted between handlers, because events must not contain secrets.
func (m *meeting) shareRoom(ctx context.Context, doc wire.Room) error {
	plain, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	sealed := seal(m.handler.tokens.notes, plain)
	return m.handler.reportFailure(m.session.Do(ctx, bridge.Send{Topic: topicRoom, Data: []byte(sealed)}))
}

func (m *meeting) onRoomDocument(ctx context.Context, x *member, sealed []byte) error {
	plain, ok := open(m.handler.tokens.notes, string(sealed))
	var doc wire.Room
	if !ok || json.Unmarshal(plain, &doc) != nil {
		return nil
	}
	doc.Name = m.name // the page would take another spelling for another room
	if err := m.broadcast(x, doc); err != nil {
		return err
	}
	return m.calls.sendConference(ctx)
}

// onRoomChanged reports that a participant of another dialect has removed the PIN. A new PIN cannot be reported,
// because events contain no secrets.
func (m *meeting) onRoomChanged(e bridge.RoomChanged) error {
	was := m.room
	m.room = e.Room
	if !admitsByName(was) {
		if err := m.noteOpenRoom(); err != nil {
			return err
		}
	}
	by := m.members.Get(e.By)
	bySpreedClient := e.By == m.self.ID || by != nil && !by.virtual()
	if bySpreedClient || !needsSecret(was) || e.Room.Secured[bridge.Speaker] {
		return nil
	}
	doc := wire.Room{Type: m.key.Kind, Name: m.name, Credentials: &wire.Credentials{}}
	if by == nil {
		return m.handler.reply("", doc)
	}
	return m.broadcast(by, doc)
}
