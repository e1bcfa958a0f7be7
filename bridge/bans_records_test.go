package bridge_test

import (
	"net/netip"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func TestLiftedBanReleasesWaitingGuests(t *testing.T) {
	for name, row := range map[string]struct {
		commands []bridge.Command
		singly   int // how many of the two bans LiftBan lifts afterwards
		want     bridge.Code
	}{
		"all":              {commands: []bridge.Command{bridge.LiftBans{}}},
		"both":             {singly: 2},
		"one of two":       {singly: 1, want: bridge.Forbidden},
		"locked":           {commands: []bridge.Command{bridge.Lock{On: true}}, singly: 2, want: bridge.Forbidden},
		"waiting room":     {commands: []bridge.Command{bridge.SetWaitingRoom{On: true}}, singly: 2, want: bridge.Forbidden},
		"waiting room off": {commands: []bridge.Command{bridge.SetWaitingRoom{On: true}, bridge.LiftBans{}, bridge.SetWaitingRoom{}}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newScene(t, bridge.Spec{})
			join := func(name string) *bridgetest.Member {
				return c.Join(bridge.JoinRequest{Name: name, Kind: bridge.Guest, Key: bridge.Secret(name), Remote: netip.MustParseAddr("192.0.2.1"), Knocks: true})
			}
			c.mo.Does(bridge.Kick{Target: id(join("Eve")), Ban: true}, bridge.Kick{Target: id(join("Ida")), Ban: true})
			gus, operator := join("Gus"), c.Join(bridge.ServiceRequest(c.ID, bridge.AccessService))
			equal(t, "waits", gus.At.Waiting, true)
			operator.Does(row.commands...)
			for _, ban := range (*operator.At.Bans)[:row.singly] {
				operator.Does(bridge.LiftBan{ID: ban.ID})
			}
			expectCode(t, gus.Try(bridge.Enter{}), row.want)
		})
	}
}

func TestBanAfterLeaving(t *testing.T) {
	office, home := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	moved := func(req bridge.JoinRequest) bridge.JoinRequest {
		req.Remote = home
		return req
	}
	account := bridge.JoinRequest{Name: "Eve", User: "eve", Remote: office}
	browser := bridge.JoinRequest{Name: "Eve", Kind: bridge.Guest, Key: "eve", Remote: office}
	anonymous := bridge.JoinRequest{Name: "Eve", Kind: bridge.Guest, Remote: office}
	for name, row := range map[string]struct{ first, again bridge.JoinRequest }{
		"account": {account, moved(account)}, "browser": {browser, moved(browser)}, "address": {anonymous, anonymous},
	} {
		t.Run(name, func(t *testing.T) {
			c := newScene(t, bridge.Spec{})
			colleague := bridge.JoinRequest{Name: "Gus", Kind: bridge.Guest, Key: "gus", Remote: office}
			gus, eve := c.Join(colleague), c.Join(row.first)
			kick := bridge.Kick{Target: id(eve)}
			c.mo.Does(kick)
			expectCode(t, c.mo.Try(kick), bridge.NotFound)
			kick.Ban = true
			c.mo.Does(kick)
			row.again.Room = c.ID
			_, err := c.Local.Join(t.Context(), row.again)
			expectCode(t, err, bridge.Banned)
			equal(t, "the colleague's session", gus.Lost(), nil)
			c.Join(colleague)

			operator := c.Join(bridge.ServiceRequest(c.ID, bridge.AccessService))
			equal(t, "the ban's name", (*operator.At.Bans)[0].Name, "Eve")
			operator.Does(bridge.LiftBan{ID: (*operator.At.Bans)[0].ID})
			c.Join(row.again)
		})
	}
}

func TestBanAfterLeavingReachesANewName(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	req := bridge.JoinRequest{Name: "Eve", Kind: bridge.Guest, Key: "eve", Remote: netip.MustParseAddr("192.0.2.1")}
	eve := c.Join(req)
	c.mo.Does(bridge.Kick{Target: id(eve)})
	req.Name = "Ida"
	ida := c.Join(req)
	c.mo.Does(bridge.Kick{Target: id(eve), Ban: true})
	equal(t, "the second session", bridge.CodeOf(ida.Lost()), bridge.Closed)
	expectCode(t, c.mo.Try(bridge.Kick{Target: bridge.NewParticipantID(), Ban: true}), bridge.NotFound)
}
