package spreed

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// meeting is one client's view of a room. It outlives the connection: after a reconnect, the new handler finds it
// in the session's Memo.
type meeting struct {
	handler         *connHandler
	session         *bridge.Session
	key             roomKey
	name            string        // the room's name as the client spells it
	moderatorSecret bridge.Secret // the moderator secret, if the client joined with it

	room          bridge.Info
	self          bridge.Participant
	members       *bridge.Roster[bridge.ParticipantID, member]
	screenMembers []*member                                   // the members with screenOf
	loaded        time.Time                                   // when the snapshot was loaded
	streams       map[bridge.PublicationID]bridge.Publication // all publications except those in member.camera
	mids          map[bridge.ParticipantID][]string           // ids of messages to members of other dialects that await a read receipt

	calls   calls
	held    heldCalls
	privacy privacy
	screens screens
	permits permits
	relay   relayRecording
	blocked []kickedMember
	muted   bool // a moderator has muted the client at least once; see announceMute

	lastRefusal bridge.Notice // the reason in the latest notice of noteRefusal
	refusedAt   time.Time
	moved       bool // the session moved to another node, or to another connection of the same client

	notices notice.Feed
}

func newMeeting(h *connHandler, t joinAttempt, session *bridge.Session) *meeting {
	m := &meeting{handler: h, session: session, key: t.key, name: t.name, mids: map[bridge.ParticipantID][]string{}}
	if at := session.At; at.Self.Role == bridge.Moderator && at.Room.Secured[bridge.Moderator] && !persist.IsLinkKey(t.secret) {
		m.moderatorSecret = t.secret
	}
	m.calls = newCalls(m)
	m.held.meeting = m
	m.calls.flow.Attach(h.conn, session)
	m.screens = newScreens(m)
	return m
}

// loadSnapshot replaces the meeting's state with a room snapshot.
func (m *meeting) loadSnapshot(at bridge.Snapshot) {
	m.room, m.self = at.Room, at.Self
	m.resetMembers()
	m.streams = map[bridge.PublicationID]bridge.Publication{}
	for _, p := range at.Participants {
		m.addMember(p, true)
	}
	m.relay.running = at.Room.Recording
	if p := m.relay.recorder; p != nil {
		m.addMember(*p, true)
	}
	for _, p := range at.Publications {
		m.storeStream(p)
		if x := m.members.Get(p.Owner); x != nil && x.screenOf != nil && p.Source == bridge.Camera {
			x.screenOf = nil
			m.unlistScreen(x)
		}
	}
	m.privacy.isReviewDue = false // its timer belongs to the previous connection
	m.scheduleReview()
	m.notices.Attach(m.handler.conn, m.session, at, m.showNotice)
	m.session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // frees the rest of the snapshot
}

// enter sends Welcome, the Conference document and the chat history after a join.
func (m *meeting) enter(ctx context.Context, iid string, at bridge.Snapshot) error {
	m.loadSnapshot(at)
	m.publishCamera(ctx)
	if m.handler.returning {
		m.handler.returning = false
		if err := m.endDeadCalls(ctx); err != nil {
			return err
		}
		if err := m.announceReturn(ctx); err != nil {
			return err
		}
	}
	if err := m.sendWelcome(ctx, iid); err != nil {
		return err
	}
	for _, said := range at.Chat {
		if err := m.onSaid(said); err != nil {
			return err
		}
	}
	return m.noteOpenRoom()
}

// enterAgain handles a repeated Hello for the same room. The other clients receive Joined again (PROTOCOL.md 5.2).
func (m *meeting) enterAgain(ctx context.Context, iid string) error {
	if err := m.sendWelcome(ctx, iid); err != nil {
		return err
	}
	return m.handler.ignoreRefusal(m.session.Do(ctx, bridge.Send{Topic: topicJoined}))
}

func (m *meeting) sendWelcome(ctx context.Context, iid string) error {
	err := m.handler.reply(iid, wire.Welcome{
		Type: wire.TypeWelcome, Room: wire.Room{Type: m.key.Kind, Name: m.name}, Users: m.users(ctx),
	})
	if err != nil {
		return err
	}
	if err := m.calls.sendConference(ctx); err != nil {
		return err
	}
	if err := m.unblockChat(); err != nil {
		return err
	}
	return m.syncRelay(ctx)
}

// publishCamera publishes the client's camera before it has tracks, so that other handlers can include it in their
// answers.
func (m *meeting) publishCamera(ctx context.Context) {
	if m.self.Can&(bridge.PublishAudio|bridge.PublishVideo) != 0 {
		_ = m.handler.ignoreRefusal(m.calls.up.publishState(ctx))
	}
}

// attach moves the meeting to the client's new connection. Unfinished negotiations are ended.
func (m *meeting) attach(ctx context.Context, h *connHandler, session *bridge.Session) error {
	m.handler, m.session = h, session
	m.calls.flow.Attach(h.conn, session)
	earlier := m.members.Values()
	m.loadSnapshot(session.At)
	m.restoreDirectCalls(earlier)
	if err := m.calls.attach(ctx); err != nil {
		return err
	}
	m.screens.attach(ctx)
	return m.held.release() // its timer has ended with the old connection
}

// detach releases the room session and returns the token with which another connection can resume it.
func (m *meeting) detach(ctx context.Context) bridge.ResumeToken {
	m.session.Memo = m
	if !m.handler.closed {
		m.handler.conn.Release(m.session)
	}
	return m.session.Detach(ctx, handoverTime)
}

// removeAllMembers shows the client that it is no longer in the room, with a Bye and a Left for each member. The
// socket stays open.
func (m *meeting) removeAllMembers(ctx context.Context) error {
	for _, x := range m.listVisible() {
		if err := m.removeMember(ctx, x, wire.Soft); err != nil {
			return err
		}
	}
	m.calls.close(ctx)
	return m.held.release()
}

// users lists the room's participants, the client first (PROTOCOL.md 5.5).
func (m *meeting) users(ctx context.Context) []wire.User {
	const most = 5000
	self := m.handler.userEntry()
	self.Type = wire.Online
	all := append(make([]wire.User, 0, 1+m.countVisible()), self)
	for _, x := range m.listVisible() {
		all = append(all, m.user(x))
	}
	all = append(all, m.handler.globalUsers(ctx, m.room.ID)...)
	return all[:min(most, len(all))]
}

func (m *meeting) user(x *member) wire.User {
	return wire.User{
		Type: wire.Online, ID: x.id, Userid: x.Attrs[attrUser], Ua: ua(x), Rev: m.currentRev(x), Prio: wire.Prio, Status: statusOf(x),
	}
}

// globalUsers lists the members of Config.GlobalRoom.
func (h *connHandler) globalUsers(ctx context.Context, not bridge.RoomID) (all []wire.User) {
	room, err := bridge.Normalize(h.cfg.GlobalRoom)
	if h.cfg.GlobalRoom == "" || err != nil || room == not {
		return nil
	}
	at, err := bridge.ReadRoom(ctx, h.env.Host, room, Name)
	if err != nil {
		return nil // the global room is not open
	}
	m := &meeting{handler: h}
	m.resetMembers()
	for _, p := range at.Participants {
		if p.ID != h.me {
			all = append(all, m.user(m.addMember(p, true)))
		}
	}
	return all
}

// onUsers handles Users (PROTOCOL.md 5.5).
func (h *connHandler) onUsers(ctx context.Context, r wire.Request) error {
	if h.meeting == nil {
		return h.reply(r.Iid, newError(codeNotInRoom, "you are not in a room"))
	}
	return h.reply(r.Iid, wire.Users{Type: wire.TypeUsers, Users: h.meeting.users(ctx)})
}

func ua(m *member) string {
	if m.virtual() {
		return "Dragoman (" + m.Dialect + ")"
	}
	return m.Attrs[attrUa]
}

// statusOf returns a member's Status. The Status of a Spreed session is forwarded unchanged.
func statusOf(m *member) json.RawMessage {
	if said, ok := m.Attrs[attrStatus]; !m.virtual() {
		if !ok && m.Name == "" {
			return nil
		}
		return withDisplayName(said, m.Name)
	}
	view := struct {
		DisplayName  string  `json:"displayName"`
		Message      *string `json:"message"`
		BuddyPicture *string `json:"buddyPicture"`
	}{DisplayName: m.Name}
	if v, ok := m.Attrs[attrMessage]; ok {
		view.Message = &v
	}
	if v, ok := m.Attrs[attrAvatar]; ok {
		view.BuddyPicture = &v
	}
	data, err := json.Marshal(view)
	if err != nil {
		return nil // encoding strings cannot fail
	}
	return data
}
