package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

func TestProbeJoinChangesNothing(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{Max: 4}})
	ticket := c.bob.CompanionTicket()
	media := c.joinCompanion(ticket)
	probe := func(who bridge.ParticipantID, kind bridge.Kind) error {
		grant := bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Speaker}
		return bridge.ProbeJoin(ctx(t), c.Local, bridge.JoinRequest{Room: ticket.Room, ID: who, Kind: kind, User: "eve", Grant: grant})
	}
	c.drainAll()
	expectCode(t, probe(bridge.NewParticipantID(), bridge.Person), bridge.RoomFull)
	expectCode(t, probe(bridge.NewParticipantID(), bridge.Recorder), 0)
	expectCode(t, probe(id(c.bob), bridge.Person), 0)
	expectCode(t, bridge.ProbeJoin(ctx(t), c.Local, ticket.Request("media")), 0)
	equal(t, "events", len(c.mo.Unread())+len(c.bob.Unread()), 0)
	media.Does(bridge.Subscribe{ID: c.cam}, bridge.Unsubscribe{ID: c.cam})

	c.mo.Does(bridge.SetWaitingRoom{On: true})
	expectCode(t, probe(bridge.NewParticipantID(), bridge.Person), 0)
	expectCode(t, probe(bridge.NewParticipantID(), bridge.Service), bridge.Forbidden)
}
