package spreed_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// createVisitorsRoom creates the room as a client of another dialect does, without a password. Every visitor moderates it.
func (w *world) createVisitorsRoom() {
	if err := w.Rooms.Create(w.T.Context(), bridge.Spec{ID: "team", Realm: bridge.GuestRealm}); err != nil {
		w.T.Fatal(err)
	}
}

// restrict disables the microphones and locks the room.
func restrict(g *dialecttest.Guest) {
	g.Must(bridge.DisableMicrophones{})
	g.Must(bridge.Lock{On: true})
}

func (c *tab) idleMinute() *tab {
	for range 6 {
		time.Sleep(10 * time.Second) // virtual time
		c.send("Alive", `"Alive":1`)
	}
	return c
}

// expectRestricted waits a minute, and checks whether the client may speak again and a new page can join.
func (c *tab) expectRestricted(want bool) {
	c.w.T.Helper()
	c.idleMinute()
	not := map[bool]string{true: "!"}[want]
	c.expect(not + "Microphones are enabled again")
	c.w.openTab(nil, nil).join().expect(not + "Welcome")
}

func TestRestrictionsOfAVisitorLapse(t *testing.T) {
	visitor := bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "lobby", Key: "her browser"}
	proven := visitor
	proven.Grant.Role = bridge.Moderator
	for _, c := range []struct {
		name    string
		by      bridge.JoinRequest
		stays   *bridge.JoinRequest
		defined bool
		holds   bool
	}{
		{name: "visitor", by: visitor},
		{name: "a client without controls stays", by: visitor, stays: &bridge.JoinRequest{Room: "team", Dialect: "livekit"}},
		{name: "another visitor stays", by: visitor, stays: &bridge.JoinRequest{Room: "team", Dialect: "lobby"}, holds: true},
		{
			name: "a client with both controls stays", by: visitor, holds: true,
			stays: &bridge.JoinRequest{Room: "team", Dialect: "other", Shows: bridge.ControlsLock | bridge.ControlsMicrophones},
		},
		{name: "a client with other controls stays", by: visitor, stays: &bridge.JoinRequest{Room: "team", Dialect: "other", Shows: bridge.ControlsChat}},
		{
			name: "a speaker with controls stays", by: visitor,
			stays: &bridge.JoinRequest{Room: "team", Shows: bridge.ControlsLock | bridge.ControlsMicrophones, Grant: bridge.Grant{Role: bridge.Speaker}},
		},
		{name: "proven moderator", by: proven, holds: true},
		{name: "operator", by: bridge.ServiceRequest("team", "admin"), holds: true},
		{name: "defined room", by: visitor, defined: true, holds: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
				if c.defined {
					if err := w.Rooms.Create(t.Context(), bridge.Spec{ID: "team", Keep: true}); err != nil {
						t.Fatal(err)
					}
				} else {
					w.createVisitorsRoom()
				}
				anna := w.openTab(nil, nil).join().expect("Welcome")
				if c.stays != nil {
					w.Join(*c.stays)
				}
				vera := w.Join(c.by)
				restrict(vera)
				anna.expect("has disabled microphones")
				_ = vera.Leave(t.Context(), bridge.ByWish)
				anna.expectRestricted(c.holds)
			})
		})
	}
}

func TestRestrictionsOutlastTheVisitorsReload(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		req := bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "lobby", Key: "her browser", Create: &bridge.Spec{Realm: bridge.GuestRealm}}
		vera := w.Join(req) // she has also opened the room
		anna := w.openTab(nil, nil).join().expect("Welcome")
		restrict(vera)
		_ = vera.Leave(t.Context(), bridge.ByLoss)
		time.Sleep(10 * time.Second) // virtual time
		vera = w.Join(req)
		anna.expectRestricted(true)
		_ = vera.Leave(t.Context(), bridge.ByWish)
		anna.expectRestricted(false)
	})
}

func TestDisabledMicrophonesLapseInABreakoutRoom(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		w.createVisitorsRoom()
		anna := w.openTab(nil, nil).join().expect("Welcome")
		vera := w.Join(bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "lobby"})
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{anna.participantID(), vera.At.Self.ID}}
		vera.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}})
		vera.Events()
		anna.expect("Red")
		vera.Must(bridge.DisableMicrophones{})
		anna.expect("has disabled microphones")
		_ = vera.Leave(t.Context(), bridge.ByWish)
		anna.expectRestricted(false)
	})
}

func TestOtherRestrictionsOfAVisitorLapse(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		w.createVisitorsRoom()
		anna := w.openTab(nil, nil).join().expect("Welcome")
		vera := w.Join(bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "lobby"})
		for _, c := range []bridge.Command{bridge.SetWaitingRoom{On: true}, bridge.AllowChat{}, bridge.LimitScreens{On: true}} {
			vera.Must(c)
		}
		expectOn := func(want bool) {
			t.Helper()
			anna.idleMinute()
			room, err := w.Rooms.Lookup(t.Context(), "team")
			if err != nil || room.WaitingRoom != want || room.NoChat != want || room.ScreensLimited != want {
				t.Fatalf("want all restrictions %v, got %+v, %v", want, room, err)
			}
		}
		expectOn(true)
		cleo := w.openTab(nil, nil).join().expect("!Welcome")
		_ = vera.Leave(t.Context(), bridge.ByWish)
		time.Sleep(20 * time.Second) // virtual time
		cleo.send("Alive", `"Alive":1`)
		anna.send("Alive", `"Alive":1`)
		time.Sleep(20 * time.Second) // virtual time
		cleo.expect("Welcome")
		expectOn(false)
	})
}

// A teacher's own conference has a moderator password, and one pupil uses Spreed. The teacher is offline for a minute.
func TestRestrictionsOfAnOwnerHold(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		spec := &bridge.Spec{Realm: bridge.GuestRealm, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}
		teacher := w.Join(bridge.JoinRequest{Room: "team", Name: "Teacher", Dialect: "ahoy", Secret: "m", Create: spec})
		anna := w.openTab(nil, nil).join().expect("Welcome")
		restrict(teacher)
		_ = teacher.Leave(t.Context(), bridge.ByLoss)
		anna.expectRestricted(true)
	})
}

func TestRestrictionsOfAnOwnerHoldInABreakoutRoom(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		spec := &bridge.Spec{Realm: bridge.GuestRealm, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}
		teacher := w.Join(bridge.JoinRequest{Room: "team", Name: "Teacher", Dialect: "lobby", Secret: "m", Create: spec})
		anna := w.openTab(nil, nil).join().expect("Welcome")
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{anna.participantID(), teacher.At.Self.ID}}
		teacher.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}})
		teacher.Events()
		anna.expect("Red")
		teacher.Must(bridge.DisableMicrophones{})
		anna.expect("has disabled microphones")
		_ = teacher.Leave(t.Context(), bridge.ByWish)
		anna.idleMinute().expect("!Microphones are enabled again")
	})
}

func TestSettingsThatTheOperatorRepeatsHold(t *testing.T) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		w.createVisitorsRoom()
		anna := w.openTab(nil, nil).join().expect("Welcome")
		for _, req := range []bridge.JoinRequest{{Room: "team", Name: "Vera", Dialect: "lobby"}, bridge.ServiceRequest("team", "admin")} {
			moderator := w.Join(req)
			moderator.Must(bridge.SetWaitingRoom{On: true})
			moderator.Must(bridge.AllowChat{})
			_ = moderator.Leave(t.Context(), bridge.ByWish)
		}
		anna.idleMinute()
		if room, err := w.Rooms.Lookup(t.Context(), "team"); err != nil || !room.WaitingRoom || !room.NoChat {
			t.Errorf("got %+v, %v", room, err)
		}
	})
}

// Ben shares the address of the banned Anna. The room's creator has a moderator password, as in the lobby.
func TestBanOfASpreedUserLapses(t *testing.T) {
	creator := bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "k3k", Secret: "m"}
	for name, c := range map[string]struct {
		grant          bridge.Grant
		stays          *bridge.JoinRequest
		hasLeft, holds bool
	}{
		"creator":                   {},
		"the user has left already": {hasLeft: true},
		"moderator link":            {grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}, holds: true},
		"the control stays":         {stays: &bridge.JoinRequest{Room: "team", Secret: "m", Shows: bridge.ControlsBans}, holds: true},
		"another control stays":     {stays: &bridge.JoinRequest{Room: "team", Secret: "m", Shows: bridge.ControlsLock}},
	} {
		t.Run(name, func(t *testing.T) {
			inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
				req := creator
				req.Grant, req.Create = c.grant, &bridge.Spec{Realm: bridge.GuestRealm, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}
				vera, troll := w.Join(req), bridge.JoinRequest{Room: "team", User: "troll"}
				anna := w.openTab(nil, nil).join().expect("Welcome")
				if c.stays != nil {
					w.Join(*c.stays)
				}
				if c.hasLeft {
					anna.send("Leave", "").expect()
				}
				vera.Must(bridge.Kick{Target: anna.participantID(), Ban: true})
				vera.Must(bridge.Kick{Target: w.Join(troll).At.Self.ID, Ban: true})
				expectBanned := func(want bool) {
					t.Helper()
					not := map[bool]string{true: "!"}[want]
					w.openTab(nil, nil).join().expect(not + "Welcome")
					w.openTab(anna.jar, nil).join().expect(not + "Welcome")
				}
				anna.idleMinute()
				expectBanned(true)
				_ = vera.Leave(t.Context(), bridge.ByWish)
				expectBanned(true)
				anna.idleMinute()
				expectBanned(c.holds)
				if _, err := w.TryJoin(troll); bridge.CodeOf(err) != bridge.Banned {
					t.Errorf("the ban of another dialect's user has ended: %v", err)
				}
			})
		})
	}
}

// The creator bans a guest of another dialect who has the address of Spreed's users.
func TestBanOfAnAddressLapses(t *testing.T) {
	for name, c := range map[string]struct {
		grant                bridge.Grant
		hasSpreedUser, holds bool
	}{
		"creator":        {hasSpreedUser: true},
		"no Spreed user": {holds: true},
		"moderator link": {grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}, hasSpreedUser: true, holds: true},
	} {
		t.Run(name, func(t *testing.T) {
			inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
				spec := &bridge.Spec{Realm: bridge.GuestRealm, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}
				vera := w.Join(bridge.JoinRequest{Room: "team", Name: "Vera", Dialect: "lobby", Secret: "m", Grant: c.grant, Create: spec})
				anna := w.openTab(nil, nil).join().expect("Welcome")
				stays := w.Join(bridge.JoinRequest{Room: "team", Name: "Sam", Dialect: "livekit"})
				i := slices.IndexFunc(stays.At.Participants, func(p bridge.Participant) bool { return p.ID == anna.participantID() })
				tab := bridge.JoinRequest{Room: "team", Name: "Tab", Dialect: "lobby", Key: "the banned browser", Remote: stays.At.Participants[i].Remote}
				if !c.hasSpreedUser {
					anna.send("Leave", "").expect()
				}
				vera.Must(bridge.Kick{Target: w.Join(tab).At.Self.ID, Ban: true})
				anna.idleMinute()
				w.openTab(nil, nil).join().expect("!Welcome")
				_ = vera.Leave(t.Context(), bridge.ByWish)
				anna.idleMinute()
				w.openTab(nil, nil).join().expect(map[bool]string{true: "!"}[c.holds] + "Welcome")
				if _, err := w.TryJoin(tab); bridge.CodeOf(err) != bridge.Banned {
					t.Errorf("the ban of the browser has ended: %v", err)
				}
			})
		})
	}
}
