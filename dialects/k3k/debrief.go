package k3k

import (
	"cmp"
	"context"
	"slices"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// docDebriefed is the key of a room document that exists once the meeting has had a debriefing. After a restart, a
// resumption token would otherwise prove an admission that the debriefing has ended.
const docDebriefed = Name + "/debriefed"

var debriefScopes = map[kickScope]bridge.DebriefScope{
	kickGuests: bridge.DebriefGuests, kickUsers: bridge.DebriefNonModerators, kickAll: bridge.DebriefAll,
}

// debrief handles the debrief action. Clients expect waiting_room_enabled, then the announcement, then the departures.
func (ms *membership) debrief(ctx context.Context, q debrief) error {
	if !ms.me.info().Can.Has(bridge.Kicking | bridge.Managing) {
		return refuse(insufficient)
	}
	for _, c := range []bridge.Command{
		bridge.SetWaitingRoom{On: true},
		bridge.PutDoc{Key: docDebriefed, Value: []byte("true"), IfVersion: bridge.AnyVersion},
		bridge.Send{Topic: topicDebrief, Data: []byte(q.Scope)},
		bridge.Send{Topic: notice.DebriefTopic},
	} {
		if err := ms.session.Do(ctx, c); err != nil {
			return err
		}
	}
	switch err := ms.session.Do(ctx, bridge.Debrief{Scope: debriefScopes[q.Scope]}); {
	case bridge.CodeOf(err) == bridge.NotSupported:
		return ms.kickScope(ctx, q.Scope)
	case err != nil:
		return err
	}
	return ms.onDebrief(ctx, q.Scope, ms.me.info().ID)
}

// mayBeDebriefed reports whether a room has docDebriefed, or cannot be read.
func (srv *server) mayBeDebriefed(ctx context.Context, room bridge.RoomID) bool {
	at, err := bridge.ReadRoom(ctx, srv.env.Host, room, Name)
	return err != nil || slices.ContainsFunc(at.Docs, func(d bridge.Doc) bool { return d.Key == docDebriefed })
}

// kickScope replaces bridge.Debrief if the room's owner runs 0.5.0.
func (ms *membership) kickScope(ctx context.Context, scope kickScope) error {
	elsewhere, err := ms.membersElsewhere(ctx)
	if err != nil {
		return err
	}
	here := ms.members.Values()
	slices.SortFunc(here, func(a, b *member) int { return cmp.Compare(a.info().Joined, b.info().Joined) })
	for _, m := range slices.Concat(here, elsewhere) {
		if notified := m.info().Dialect == Name && ms.members.Get(m.info().ID) != nil; notified || !scope.includes(m) {
			continue
		}
		err := ms.session.Do(ctx, bridge.Kick{Target: m.info().ID})
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	return ms.onDebrief(ctx, scope, ms.me.info().ID)
}

// includes reports whether the scope includes a member.
func (k kickScope) includes(m *member) bool {
	switch k {
	case kickAll:
		return true
	case kickUsers:
		return !m.isModerator()
	}
	return m.role() == kindGuest
}

// onDebrief ends the client's session if it is in scope, and otherwise sends debriefing_started. The kick is
// necessary only if the moderator's node or the room's owner runs 0.5.0.
func (ms *membership) onDebrief(ctx context.Context, scope kickScope, by bridge.ParticipantID) error {
	if !scope.includes(ms.me) {
		return ms.handler.send(nsModeration, "debriefing_started", issuedBy{by})
	}
	ms.handler.claims.dropAdmission()
	// Unlike leaving, a kick ends the admission from the waiting room.
	if err := ms.handler.server.runAsModerator(ctx, ms.session.MainRoom(), bridge.Kick{Target: ms.me.info().ID}); bridge.IgnoreGone(err) != nil {
		return err
	}
	if err := ms.handler.send(nsModeration, "session_ended", issuedBy{by}); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}
