package asn_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
)

func (m *testClient) id() (id bridge.ParticipantID) {
	id.UnmarshalText([]byte(m.me.PartyID))
	return id
}

func (m *testClient) setPublisher(of bridge.ParticipantID, on bool) rose.ConferenceError {
	synctest.Wait()
	a := &rose.ConfigurePublishingArgument{SessionToken: m.me.SessionToken, PartyID: new(of.String()), Publisher: &on}
	return m.try(rose.OpConfigurePublishing, a, new(rose.ConfigurePublishingResult))
}

func (m *testClient) leaveConference() {
	m.call(rose.OpLeaveConference, &rose.LeaveConferenceArgument{SessionToken: m.me.SessionToken}, new(rose.LeaveConferenceResult))
}

// TestCommandsHaveThePartysRights covers the commands that run through a service.
func TestCommandsHaveThePartysRights(t *testing.T) {
	const publishing = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		mo := w.Join(bridge.JoinRequest{Room: "c-1", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
		listener := bridge.JoinRequest{Room: "c-1", User: "zed", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Listener}}
		zed, bob := w.Join(listener).At.Self.ID, w.joinClient("Bob", nil)
		expect := func(what string, got, want rose.ConferenceError) {
			t.Helper()
			if got != want {
				t.Errorf("%s: got %d, want %d", what, got, want)
			}
		}
		expect("stop publishing", ann.setPublisher(ann.id(), false), 0)
		expect("permit as a member", ann.setPublisher(zed, true), 0)
		if !w.Join(listener).At.Self.Can.Has(publishing) {
			t.Error("the permission is not part of the attendance")
		}
		expect("make a party a member", ann.setPublisher(bob.id(), false), 0)
		bob.leaveConference()
		bob = w.joinClient("Bob", nil)
		expect("undo that after a return", bob.setPublisher(bob.id(), true), 0)

		mo.Must(bridge.Permit{Target: ann.id(), Remove: publishing})
		mo.Must(bridge.Permit{Target: zed, Remove: publishing})
		expect("restore a withdrawn permission", ann.setPublisher(ann.id(), true), rose.Forbidden)
		expect("grant a withdrawn permission", ann.setPublisher(zed, true), rose.Forbidden)
		mo.Must(bridge.Permit{Target: ann.id(), Remove: bridge.Managing})
		expect("without Managing", ann.setPublisher(bob.id(), false), rose.Forbidden)
	})
}

func TestWaitingRoom(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "c-1", Name: "Mo", Create: &bridge.Spec{}})
		mo.Must(bridge.SetWaitingRoom{On: true})
		expect := func(c *testClient, other string) {
			t.Helper()
			synctest.Wait()
			var r rose.GetPartyListResult
			c.call(rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: c.me.SessionToken}, &r)
			if len(r.Parties) != 2 || r.Parties[0].Contact.DisplayName != other && r.Parties[1].Contact.DisplayName != other {
				t.Errorf("want only %q beside the party: %s", other, rose.JSON.Marshal(&r))
			}
		}
		const marker = "Please wait until a moderator admits you"
		gus := w.joinClient("Gus", nil)
		expect(gus, marker)
		gus.ws.Close()
		synctest.Wait()
		mo.Must(bridge.Admit{Target: gus.id(), OK: true})
		again := joinArgument("Gus")
		again.SessionToken = new(gus.me.SessionToken)
		gus = w.connect()
		gus.call(rose.OpJoinConference, again, &gus.me)
		expect(gus, "Mo")

		gus.leaveConference()
		expect(w.joinClient("Gus", nil), marker) // a name does not prove the admission
		if n := gus.try(rose.OpJoinConference, again, &gus.me); n != rose.TokenInvalid {
			t.Errorf("the token of an ended party gives %d", n)
		}
		gus.call(rose.OpJoinConference, joinArgument("Gus"), &gus.me)
		expect(gus, marker) // leaving has ended the admission
	})
}

// expectRevoked checks that the next sweep ends the party.
func (m *testClient) expectRevoked(want bool) {
	m.t.Helper()
	time.Sleep(2 * gate.SweepInterval) // in a synctest bubble
	n := m.try(rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: m.me.SessionToken}, new(rose.GetPartyListResult))
	if (n == rose.TokenInvalid) != want {
		m.t.Errorf("a call gives %d; want revoked = %v", n, want)
	}
}

func TestConferenceTokenIsRevocable(t *testing.T) {
	inBubble(t, func(w *world) { w.EnableRevocations() }, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		token, _ := asn.MakeToken(w.Env.IDs, asn.Claims{User: "test:bob", Conference: "c-1"}, time.Hour)
		bob := w.joinClient("Bob", &token)
		for _, s := range w.Rooms.Locals()[0].Sessions() {
			if g := s.Grant; s.Self == bob.id() && (g.Issuer == "" || g.Expires.IsZero() || w.Env.Revocations.RevokeGrant(t.Context(), g.ID) != nil) {
				t.Errorf("the grant is %+v", g)
			}
		}
		bob.expectRevoked(true)
		ann.expectRevoked(false)
		w.checkJoins("c-1", map[string]joinCase{"revoked": {token: token, err: rose.Forbidden}})
	})
}

func TestRemovedAttendeeLeavesBreakoutRoom(t *testing.T) {
	inBubble(t, func(w *world) { w.EnableRevocations() }, func(t *testing.T, w *world) {
		list := []rose.MeetingAttendee{{Role: rose.RoleModerator, Contact: rose.ConferenceContact{DisplayName: "Bob", Mail: new("bob@example.org")}}}
		var r rose.ScheduleMeetingResult
		w.call(t, "alice", "asnScheduleMeeting", &rose.ScheduleMeetingArgument{Subject: "S", Start: time.Now(), End: time.Now().Add(time.Hour), Attendees: list}, &r)
		room, bob, a := r.Meeting.ConferenceID, w.connect(), joinArgument("Bob")
		a.ConferenceID, a.Token, a.Publisher = room, new(w.token("bob")), false
		if bob.call(rose.OpJoinConference, a, &bob.me); bob.me.Parties[0].Publisher {
			t.Error("an attendee cannot join as a member")
		}
		w.Join(bridge.ServiceRequest(bridge.RoomID(room), "test")).Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{bob.id()}}}})
		invite := func(all []rose.MeetingAttendee) {
			w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: room, Attendees: all}, new(rose.UpdateMeetingResult))
		}
		invite(list)
		bob.expectRevoked(false)
		invite(list[:0])
		bob.expectRevoked(true)
		w.checkJoins(room, map[string]joinCase{"removed": {token: *a.Token}})
		invite(list)
		w.checkJoins(room, map[string]joinCase{"invited again": {token: *a.Token, role: rose.RoleModerator}})
	})
}

func TestUpdateChangesRunningRole(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		list := []rose.MeetingAttendee{{Role: rose.RoleModerator, Contact: rose.ConferenceContact{DisplayName: "Bob", Mail: new("bob@example.org")}}}
		var r rose.ScheduleMeetingResult
		w.call(t, "alice", "asnScheduleMeeting", &rose.ScheduleMeetingArgument{Subject: "S", Start: time.Now(), End: time.Now().Add(time.Hour), Attendees: list}, &r)
		room, bob, a := r.Meeting.ConferenceID, w.connect(), joinArgument("Bob")
		a.ConferenceID, a.Token = room, new(w.token("bob"))
		bob.call(rose.OpJoinConference, a, &bob.me)
		demoteAndPromote := func(where string) {
			for _, moderator := range []bool{false, true} {
				if list[0].Role = rose.RoleUser; moderator {
					list[0].Role = rose.RoleModerator
				}
				w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: room, Attendees: list}, new(rose.UpdateMeetingResult))
				synctest.Wait()
				var got rose.GetPartyListResult
				bob.call(rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: bob.me.SessionToken}, &got)
				if !slices.ContainsFunc(got.Parties, func(p rose.ConferenceParty) bool { return p.PartyID == bob.me.PartyID && p.Role == list[0].Role }) {
					t.Errorf("%s: want moderator = %v: %s", where, moderator, rose.JSON.Marshal(&got))
				}
			}
		}
		demoteAndPromote("main room")
		w.Join(bridge.ServiceRequest(bridge.RoomID(room), "test")).Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{bob.id()}}}})
		synctest.Wait()
		demoteAndPromote("breakout room")
	})
}
