package bridge_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
)

// In a room without a moderator secret, all participants are moderators but none is verified. All of them wait,
// except those to which the gate grants the moderator role.
func TestUnverifiedModeratorWaits(t *testing.T) {
	for name, secrets := range map[string]map[bridge.Role]bridge.Secret{
		"no secret":                  nil,
		"for speakers":               {bridge.Speaker: "s"},
		"for moderators":             {bridge.Moderator: "m"},
		"for speakers and listeners": {bridge.Speaker: "s", bridge.Listener: "l"},
	} {
		r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{WaitingRoom: true}, Secrets: secrets})
		equal(t, name+": a guest waits", r.Join(bridge.JoinRequest{Name: "Eve", Secret: secrets[bridge.Speaker]}).At.Waiting, true)
		named := r.Join(bridge.JoinRequest{Name: "Mo", User: "mo", Grant: bridge.Grant{Role: bridge.Moderator}, Secret: secrets[bridge.Speaker]})
		equal(t, name+": a granted moderator waits", named.At.Waiting, secrets[bridge.Moderator] != "")
		if m := secrets[bridge.Moderator]; m != "" {
			equal(t, name+": a moderator with the secret waits", r.Join(bridge.JoinRequest{Secret: m}).At.Waiting, false)
		}
	}
}

// In a room with a default role, only the moderator secret or a grant makes a moderator.
func TestDefaultRolePreventsImplicitModerators(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{Default: bridge.Speaker}, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s"}})
	equal(t, "a guest", r.Join(bridge.JoinRequest{Secret: "s"}).At.Self.Role, bridge.Speaker)
	equal(t, "named", r.Join(bridge.JoinRequest{Secret: "s", User: "mo", Grant: bridge.Grant{Role: bridge.Moderator}}).At.Self.Role, bridge.Moderator)
	equal(t, "named, without the secret", r.Join(bridge.JoinRequest{User: "mo", Grant: bridge.Grant{Role: bridge.Moderator}}).At.Self.Role, bridge.Listener)
}

// A participant that was moved to the waiting room waits again after rejoining, until it is admitted. That also
// applies if the waiting room is disabled.
func TestRejoinDoesNotBypassWaitingRoom(t *testing.T) {
	for _, who := range []bridge.JoinRequest{
		{Name: "Eve", User: "eve"},
		{Name: "Eve", Remote: netip.MustParseAddr("192.0.2.7")},
	} {
		c := newScene(t, bridge.Spec{})
		eve := c.Join(who)
		equal(t, "waits at first", eve.At.Waiting, false)
		c.mo.Does(bridge.SendToWaiting{Target: id(eve)})
		eve.Leaves()
		eve = c.Join(who)
		equal(t, "waits", eve.At.Waiting, true)
		equal(t, "others wait", c.Join(bridge.JoinRequest{Name: "Adam", User: "adam"}).At.Waiting, false)
		c.mo.Does(bridge.Admit{Target: id(eve), OK: true})
		eve.Does(bridge.Enter{})
		eve.Leaves()
		equal(t, "waits after it was let in", c.Join(who).At.Waiting, false)
	}
}

func TestHiddenMembershipEndsWithTheKickOfItsUser(t *testing.T) {
	const user = "eve"
	c := newScene(t, bridge.Spec{})
	eve, seat := c.Join(bridge.JoinRequest{User: user}), c.Join(bridge.JoinRequest{Kind: bridge.Service, User: user})
	c.mo.Does(bridge.Kick{Target: id(eve)})
	expectCode(t, seat.Lost(), bridge.Closed)
}

// A client that would have to wait cannot observe the room as a hidden participant. An internal service can.
func TestWaitingClientCannotJoinHidden(t *testing.T) {
	eve := bridge.JoinRequest{Name: "Eve", User: "eve"}
	c := newScene(t, bridge.Spec{})
	look := eve
	look.Kind, look.Room = bridge.Service, c.ID
	in := c.Join(eve)
	c.Join(look).Leaves()
	c.mo.Does(bridge.SendToWaiting{Target: id(in)})
	in.Leaves()
	_, err := c.Local.Join(ctx(t), look)
	expectCode(t, err, bridge.Forbidden)
	c.mo.Does(bridge.SetWaitingRoom{On: true})
	look.User = "adam"
	_, err = c.Local.Join(ctx(t), look)
	expectCode(t, err, bridge.Forbidden)
	look.Grant.Role = bridge.Listener
	c.Join(look)
}

// A permission that was removed from all participants, including moderators, does not prevent promotions.
func TestPromoteWithPermissionRemovedFromAll(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{Default: bridge.Listener}})
	boss, lis := c.Service(), c.Join(bridge.JoinRequest{Name: "Lis"})
	for _, m := range []*bridgetest.Member{c.mo, c.ann, c.bob, lis} {
		boss.Does(bridge.Permit{Target: id(m), Remove: bridge.PublishScreen})
	}
	c.mo.Does(bridge.SetRole{Target: id(lis), Role: bridge.Speaker})
	got := bridgetest.ExpectEvent(lis, func(e bridge.Changed) bool { return e.P.Role == bridge.Speaker })
	equal(t, "may speak", got.P.Can.Has(bridge.PublishAudio|bridge.PublishVideo), true)
	equal(t, "may share", got.P.Can.Has(bridge.PublishScreen), false)
}

// A room with Spec.Users requires an account in every dialect.
func TestRoomRequiresAccount(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Users: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
	for _, kind := range []bridge.Kind{bridge.Guest, bridge.Service} {
		_, err := r.Local.Join(ctx(t), bridge.JoinRequest{Room: r.ID, Name: "Eve", Kind: kind})
		expectCode(t, err, bridge.Unauthenticated)
	}
	r.Join(bridge.JoinRequest{Name: "Ann", User: "ann"})
	r.Join(bridge.JoinRequest{Name: "Mo", Secret: "m"})
	r.Join(bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Listener}})
}

// A room with Spec.Invited requires an invitation in every dialect.
func TestRoomRequiresInvitation(t *testing.T) {
	good, old, back, other := persist.NewInviteCode(), persist.NewInviteCode(), persist.NewInviteCode(), persist.NewInviteCode()
	all := map[persist.InviteCode]persist.Invite{
		good:  {Room: "r", Active: true, Expires: time.Now().Add(time.Hour)},
		old:   {Room: "r", Active: true, Expires: time.Now().Add(-time.Second)},
		back:  {Room: "r"},
		other: {Room: "elsewhere", Active: true},
	}
	l := newLocal(t, bridge.LocalConfig{Invite: persist.CheckInvite(func(_ context.Context, code persist.InviteCode) (persist.Invite, error) {
		if i, ok := all[code]; ok {
			return i, nil
		}
		return persist.Invite{}, bridge.Errorf(bridge.NotFound, "there is no such invite")
	})})
	for _, secured := range []bool{false, true} {
		id := bridge.RoomID("r")
		secrets := map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}
		if secured {
			secrets[bridge.Speaker], secrets[bridge.Listener] = "p", "p"
		}
		expectCode(t, l.Create(ctx(t), bridge.Spec{ID: id, Invited: true, Secrets: secrets}), 0)
		with := func(code persist.InviteCode) bridge.Secret {
			if secured {
				return bridge.Secret(code.String() + " p")
			}
			return bridge.Secret(code.String())
		}
		for name, r := range map[string]struct {
			req  bridge.JoinRequest
			want bridge.Code
		}{
			"nothing":                {bridge.JoinRequest{}, bridge.Unauthenticated},
			"the password":           {bridge.JoinRequest{Secret: "p"}, bridge.WrongSecret},
			"an invitation":          {bridge.JoinRequest{Secret: with(good)}, 0},
			"one that has expired":   {bridge.JoinRequest{Secret: with(old)}, bridge.WrongSecret},
			"one that was withdrawn": {bridge.JoinRequest{Secret: with(back)}, bridge.WrongSecret},
			"one of another room":    {bridge.JoinRequest{Secret: with(other)}, bridge.WrongSecret},
			"the moderators' secret": {bridge.JoinRequest{Secret: "m"}, 0},
			"a hidden client":        {bridge.JoinRequest{Kind: bridge.Service}, bridge.Unauthenticated},
			"an internal service":    {bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}}, 0},
		} {
			r.req.Room = id
			s, err := l.Join(ctx(t), r.req)
			if bridge.CodeOf(err) != r.want {
				t.Errorf("secured %v, %s: %v, want %v", secured, name, err, r.want)
			}
			if err == nil {
				expectCode(t, s.Leave(ctx(t), bridge.ByWish), 0)
			}
		}
		boss, err := l.Join(ctx(t), bridge.JoinRequest{Room: id, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		expectCode(t, err, 0)
		expectCode(t, boss.Do(ctx(t), bridge.CloseRoom{}), 0)
		for {
			if _, err := l.Lookup(ctx(t), id); err != nil {
				break
			}
		}
	}
}
