package spreed_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// receives reports whether a guest's session forwards a track of a publication to a new peer.
func (w *world) receives(g *dialecttest.Guest, pub bridge.PublicationID, track bridge.Track) bool {
	w.T.Helper()
	g.Events()
	peer, err := g.Connect(w.T.Context(), bridge.PeerOptions{})
	if err != nil {
		w.T.Fatal(err)
	}
	defer peer.Close()
	if g.Do(w.T.Context(), bridge.Subscribe{ID: pub}) != nil || peer.Send(pub, bridge.SendOptions{}) != nil {
		return false
	}
	peers := w.Engine.Of(g.At.Self.ID)
	wish, _ := peers[len(peers)-1].Wish(pub)
	return track == bridge.Audio && !wish.Silent || track == bridge.Video && !wish.NoMore
}

// findPublished returns the latest publication of a source that a guest has learned of from an event.
func findPublished(g *dialecttest.Guest, src bridge.Source) (last bridge.Publication) {
	g.Events()
	for _, e := range g.Seen {
		if p, ok := e.(bridge.Published); ok && p.Pub.Source == src {
			last = p.Pub
		}
	}
	return last
}

func TestRecordingAddsOnlyTheRecorder(t *testing.T) {
	withPrivateCall(t, func(t *testing.T, anna, ben *tab, _ string) {
		w, vic := anna.w, anna.w.Guests["Vic"]
		camera := w.cameraOf(anna.self.ID).ID
		service := w.record("team")
		client := w.Join(bridge.JoinRequest{Room: "team", Kind: bridge.Recorder, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}})
		observer := w.Join(bridge.JoinRequest{Room: "team", Kind: bridge.Service, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}})
		anna.expect(recordedNotice, "!"+publicNotice).expectAudience(ben)
		for g, want := range map[*dialecttest.Guest]bool{service: true, client: true, observer: false, vic: false} {
			if got := w.receives(g, camera, bridge.Audio); got != want {
				t.Errorf("a participant of kind %d receives the call: %v", g.At.Self.Kind, got)
			}
		}
		if all := client.At.Publications; len(all) != 2 || !all[0].Allows(client.At.Self.ID, bridge.Audio) {
			t.Errorf("the recording client's dialect would not offer the call: %+v", all)
		}

		w.Engine.Receiving(camera).Fire(bridge.PeerHeard{Pub: camera, Talking: true})
		anna.expect()
		if slices.ContainsFunc(vic.Events(), func(e bridge.Event) bool { _, ok := e.(bridge.Talking); return ok }) {
			t.Error("the visitor learns who talks")
		}
		anna.object().expect()
		if w.receives(service, camera, bridge.Audio) {
			t.Error("the recorder receives a party who has objected")
		}
	})
}

func TestRecordedScreenStaysPrivate(t *testing.T) {
	withPrivateCall(t, func(t *testing.T, anna, ben *tab, visitor string) {
		w, vic := anna.w, anna.w.Guests["Vic"]
		answer := func(offer int) {
			anna.expect(`"_token":"U"`)
			anna.send("Answer", `"To":%q,"Type":"Answer","Answer":{"type":"answer","sdp":%q,"_token":"U","_id":%d}`, visitor, screenSDP, offer).expect()
		}
		anna.fire(ben.self.ID, dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)}).expect("!_token")
		service := w.record("team")
		expectReceivers := func(isPublic bool) {
			t.Helper()
			screen := findPublished(service, bridge.Screen).ID
			late := w.Join(bridge.JoinRequest{Room: "team"})
			defer late.Leave(t.Context(), bridge.ByWish)
			isListed := slices.ContainsFunc(late.At.Publications, func(p bridge.Publication) bool { return p.ID == screen })
			isAnnounced := findPublished(vic, bridge.Screen).ID == screen
			if !w.receives(service, screen, bridge.Video) {
				t.Error("the recorder lacks the screen")
			}
			if isSent := w.receives(vic, screen, bridge.Video); isSent != isPublic || isListed != isPublic || isAnnounced != isPublic {
				t.Errorf("for visitors, the screen is sent: %v, listed: %v, announced: %v; want %v", isSent, isListed, isAnnounced, isPublic)
			}
		}
		answer(1000001)
		expectReceivers(false)
		anna.call(visitor)
		answer(1000002)
		expectReceivers(true)
		anna.hangUp(visitor)
		answer(1000003)
		expectReceivers(false)
	})
}

// The page lists the member that fetches its screen for a recording, so the user can call it.
func TestCallWithTheRecorderStaysPrivate(t *testing.T) {
	inEachTopology(t, manualCalls, func(_ *testing.T, w *world) {
		cleo, dan := w.openTab(nil, nil).join().expect("Welcome"), w.openTab(nil, nil).join().expect("Welcome")
		cleo.call(dan.self.ID)
		dan.expect("Offer").answer(cleo.self.ID).expect()
		cleo.fire(dan.self.ID, dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)})
		w.record("team")
		cleo.call(cleo.expect(recorder).senderOf(recorder)).expect("Answer", "!"+publicNotice).expectAudience(dan)
	})
}

func TestRemoteRecordingGetsNoPrivateCall(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, ben *tab, visitor string) {
		site := bridge.ServiceRequest("team", "livekit")
		site.Attrs = map[string]string{bridge.AttrVia: "west"}
		anna.w.Join(site).Must(bridge.Record{On: true})
		anna.expect("runs at another site", "!"+recordedNotice).expectAudience(ben)
		anna.fire(ben.self.ID, dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)}).expect("!_token")
		anna.call(visitor).expect(publicNotice, recordedNotice)
	})
}
