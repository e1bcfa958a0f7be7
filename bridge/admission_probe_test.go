package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

// The login rate limit lets a known correct password pass, so the join after a successful probe is not throttled.
func TestProbeJoinCountsAsALogin(t *testing.T) {
	var logins failureCounter
	l := newLocal(t, bridge.LocalConfig{LoginLimiter: &logins})
	req := guestAt("Ann", "192.0.2.1")
	expectCode(t, l.Create(ctx(t), bridge.Spec{ID: req.Room, Secrets: bridge.WithRoomPassword(nil, "pw")}), 0)
	req.Secret = "pw"
	expectCode(t, bridge.ProbeJoin(ctx(t), l, req), 0)
	req.Secret = "guess"
	expectCode(t, bridge.ProbeJoin(ctx(t), l, req), bridge.WrongSecret)
	equal(t, "logins", logins, failureCounter{opened: 1, failed: 1})
}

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
