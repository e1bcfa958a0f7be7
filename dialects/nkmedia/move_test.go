package nkmedia_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/transcript"
)

// TestListenerFollowsBreakouts checks that a client that only listens stays in its group after its last session has
// ended, and that its subscription and requests then concern the group.
func TestListenerFollowsBreakouts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Create: &bridge.Spec{}})
		bob := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
		main := "session-" + mo.Share(bridge.Camera, bridge.Live, bridge.Live).String()
		mate := "session-" + bob.Share(bridge.Camera, bridge.Live, bridge.Live).String()
		ann := w.login("ann")
		ann.expectCode(0, "core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "r"})
		listen := func(id string) int {
			return ann.code("media/session/create", object{"type": "listen", "publisher_id": id, "conf_id": "r"})
		}
		awaitMember := func(kind, id string) {
			for ann.event(kind)["body"].(object)["session_id"] != id {
			}
		}
		listen(main)
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{bob.At.Self.ID}}
		for _, e := range mo.Events() {
			if e, ok := e.(bridge.Joined); ok && e.P.Name == "ann" {
				plan.Members = append(plan.Members, e.P.ID)
			}
		}
		mo.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}})
		awaitMember("stopped_member", main)
		like(t, ann.event("msglog_new_msg")["body"].(object), object{"text": `You are now in the breakout room "Red".`})
		bob.Events()
		awaitMember("started_member", mate)
		if inMain, inGroup := listen(main), listen(mate); inMain == 0 || inGroup != 0 {
			t.Errorf("listening to the main room gives %d, and to the group %d", inMain, inGroup)
		}
		mo.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "for the main room"})
		bob.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "for the group"})
		like(t, ann.event("msglog_new_msg")["body"].(object), object{"text": "for the group"})

		mo.Must(bridge.CloseBreakouts{})
		awaitMember("started_member", main)
		bob.Events()
		awaitMember("started_member", mate)
	})
}

// TestMCUFollowsBreakouts checks that an mcu session continues in its group, and receives only the group's streams.
func TestMCUFollowsBreakouts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Create: &bridge.Spec{}})
		bob := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
		main, mate := mo.Share(bridge.Screen, bridge.Live, bridge.Live), bob.Share(bridge.Camera, bridge.Live, bridge.Live)
		offer := transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer()
		created := w.login("ann").request("media/session/create", object{"type": "mcu", "conf_id": "r", "offer": object{"sdp": offer}})
		peer := w.PeerOf(created["data"].(object)["answer"].(object)["sdp"].(string))
		expect := func(want ...bridge.PublicationID) {
			t.Helper()
			bob.Events()
			if synctest.Wait(); peer.Closed() || !slices.Equal(peer.Mixed(), want) || peer.Shown() != want[0] {
				t.Errorf("the session hears %v and sees %v; want %v", peer.Mixed(), peer.Shown(), want)
			}
		}
		expect(main, mate)
		members := []bridge.ParticipantID{bob.At.Self.ID, peer.Config.Owner}
		mo.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}, Members: members}}})
		expect(mate)
		mo.Must(bridge.CloseBreakouts{})
		expect(main, mate)
	})
}

func TestWebClientListenerFollowsBreakouts(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Create: &bridge.Spec{}})
		bob := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
		main, mate := mo.Share(bridge.Camera, bridge.Live, bridge.Live), bob.Share(bridge.Camera, bridge.Live, bridge.Live)
		ann := w.login("ann")
		ann.refuses = true
		created := ann.request("media/session/create", object{"type": "listen", "publisher_id": "session-" + main.String(), "offer": object{"sdp": wishOffer()}})
		peer := w.PeerOf(created["data"].(object)["answer"].(object)["sdp"].(string))
		expect := func(want bridge.PublicationID) {
			t.Helper()
			mo.Events()
			bob.Events()
			ann.advance(3 * time.Second)
			if wish, _ := peer.Wish(want); peer.Closed() || wish.NoMore || !slices.Equal(peer.Sends(), []bridge.PublicationID{want}) {
				t.Errorf("the listener gets %v (%+v), want %v", peer.Sends(), wish, want)
			}
		}
		split := func(members ...bridge.ParticipantID) {
			mo.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: members}}})
		}
		expect(main)
		split(bob.At.Self.ID, peer.Config.Owner)
		expect(mate)
		mo.Must(bridge.CloseBreakouts{})
		expect(main)
		split(mo.At.Self.ID, bob.At.Self.ID)
		expect(bridge.PublicationID{})
		mo.Must(bridge.CloseBreakouts{}) // neither returns, because their sessions are not drained
		if ann.advance(time.Minute); !peer.Closed() {
			t.Error("the listener without a stream has not ended")
		}
	})
}

func TestSetTypeOfMixedSession(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		first := w.Join(bridge.JoinRequest{Room: "a", Create: &bridge.Spec{}}).Share(bridge.Camera, bridge.Live, bridge.Live)
		spec := &bridge.Spec{Secrets: bridge.WithRoomPassword(map[bridge.Role]bridge.Secret{bridge.Moderator: "chair"}, "pin")}
		second := w.Join(bridge.JoinRequest{Room: "b", Secret: "pin", Create: spec}).Share(bridge.Camera, bridge.Live, bridge.Live)
		ann := w.login("ann")
		created := ann.request("media/session/create", object{"type": "park", "offer": object{"sdp": wishOffer()}})["data"].(object)
		peer := w.PeerOf(created["answer"].(object)["sdp"].(string))
		var own bridge.PublicationID
		own.UnmarshalText([]byte(created["session_id"].(string)[len("session-"):]))
		set := func(code int, to object, want ...bridge.PublicationID) {
			t.Helper()
			to["session_id"] = created["session_id"]
			ann.expectCode(code, "media/session/set_type", to)
			if ann.advance(time.Second); peer.Closed() || !slices.Equal(peer.Mixed(), want) {
				t.Errorf("%v: the session hears %v, want %v", to, peer.Mixed(), want)
			}
		}
		set(0, object{"type": "echo"}, own)
		set(0, object{"type": "mcu", "conf_id": "a"}, first)
		set(100030, object{"type": "mcu", "conf_id": "b"}, first)
		set(0, object{"type": "mcu", "room_id": "b", "password": "pin"}, second)
		ann.expectCode(100030, "media/conf/destroy", object{"conf_id": "b"})
		like(t, ann.request("media/conf/get_info", object{"conf_id": "b"})["data"].(object)["members"].(object),
			object{created["session_id"].(string): object{"role": "publisher", "user_id": "ann"}})
		set(0, object{"type": "park"})
		set(100006, object{"type": "publish"})
	})
}
