package k3k

import (
	"context"
	"slices"

	"dragoman/bridge"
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
		bridge.Debrief{Scope: debriefScopes[q.Scope]},
	} {
		if err := ms.session.Do(ctx, c); err != nil {
			return err
		}
	}
	return ms.onDebrief(ctx, q.Scope, ms.me.info().ID)
}

// mayBeDebriefed reports whether a room has docDebriefed, or cannot be read.
func (srv *server) mayBeDebriefed(ctx context.Context, room bridge.RoomID) bool {
	at, err := bridge.ReadRoom(ctx, srv.env.Host, room, Name)
	return err != nil || slices.ContainsFunc(at.Docs, func(d bridge.Doc) bool { return d.Key == docDebriefed })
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

// onDebrief ends the client's session if it is in scope, and otherwise sends debriefing_started.
func (ms *membership) onDebrief(ctx context.Context, scope kickScope, by bridge.ParticipantID) error {
	if !scope.includes(ms.me) {
		return ms.handler.send(nsModeration, "debriefing_started", issuedBy{by})
	}
	ms.handler.claims.Admitted = false
	// Unlike leaving, a kick ends the admission from the waiting room.
	if err := ms.handler.server.runAsModerator(ctx, ms.session.MainRoom(), bridge.Kick{Target: ms.me.info().ID}); bridge.IgnoreGone(err) != nil {
		return err
	}
	return ms.handler.dismiss("session_ended", issuedBy{by})
}
