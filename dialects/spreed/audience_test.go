package spreed_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/client"
	"dragoman/e2e/dialecttest"
)

const (
	publicNotice  = "now part of this room"
	privateNotice = "Only the participants of your call"
	joinNotice    = "To take part, call"
)

// cameraOf returns a session's camera as the room has it.
func (w *world) cameraOf(session string) bridge.Publication {
	id, _ := w.participant(session)
	all := w.Join(bridge.ServiceRequest("team", "test")).At.Publications
	return all[slices.IndexFunc(all, func(p bridge.Publication) bool { return p.Owner == id && p.Source == bridge.Camera })]
}

// expectAudience checks that only the parties may receive the client's camera.
func (c *tab) expectAudience(parties ...*tab) {
	c.w.T.Helper()
	var want []bridge.ParticipantID
	for _, p := range parties {
		want = append(want, p.participantID())
	}
	if got := c.w.cameraOf(c.self.ID).Audience; !got.Equal(&bridge.Audience{Audio: want, Video: want}) {
		c.w.T.Fatalf("the audience is %v, want %v", got, want)
	}
}

func (c *tab) hangUp(id string) *tab { return c.send("Bye", `"To":%q,"Type":"Bye","Bye":{}`, id) }

// expectLater is expect for the delayed notices about a call.
func (c *tab) expectLater(texts ...string) *tab {
	c.w.T.Helper()
	time.Sleep(2 * time.Second) // virtual time
	return c.expect(texts...)
}

// withPrivateCall runs a test with two clients in a manual call, and the Id of a visitor of another dialect.
func withPrivateCall(t *testing.T, f func(t *testing.T, anna, ben *tab, visitor string)) {
	inEachTopology(t, manualCalls, func(t *testing.T, w *world) {
		anna, ben := w.openTab(nil, nil).join().expect("Welcome"), w.openTab(nil, nil).join().expect("Welcome")
		anna.expectLater("!" + joinNotice).call(ben.self.ID)
		ben.expect("Offer").expectAudience()
		ben.answer(anna.self.ID).expect()
		anna.fire(ben.self.ID, dialecttest.Act{Text: "connected"}).fire(ben.self.ID, dialecttest.Act{Text: "track", Track: "audio", On: true})
		visitor, err := w.enter(t.Context(), dialecttest.Act{Who: "Vic", Room: "team", Name: "Vic"})
		if err != nil {
			t.Fatal(err)
		}
		anna.expectLater(joinNotice, "!"+publicNotice).expectAudience(ben)
		ben.expect(joinNotice).expectAudience(anna)
		f(t, anna, ben, visitor.(string))
	})
}

func TestCallJoinsAndLeavesTheMeeting(t *testing.T) {
	withPrivateCall(t, func(t *testing.T, anna, ben *tab, visitor string) {
		w := anna.w
		camera := w.cameraOf(anna.self.ID).ID
		w.Engine.Receiving(camera).Fire(bridge.PeerHeard{Pub: camera, Talking: true})
		expectPublic := func(want bool) {
			t.Helper()
			all := w.Join(bridge.ServiceRequest("team", "test")).At.Participants
			talks := slices.ContainsFunc(all, func(p bridge.Participant) bool { return p.Talking })
			shares := anna.publishes(bridge.Screen, bridge.Video, bridge.Live)
			if isOpen := w.cameraOf(anna.self.ID).Audience == nil; isOpen != want || talks != want || shares != want {
				t.Fatalf("the room has the camera: %v, the speaker: %v, the screen: %v; want %v", isOpen, talks, shares, want)
			}
		}
		anna.fire(ben.self.ID, dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)}).expect("!_token")
		for _, offer := range []int{1000001, 1000002} {
			expectPublic(false)
			anna.call(visitor).expect(publicNotice, `"_token":"U"`)
			anna.send("Answer", `"To":%q,"Type":"Answer","Answer":{"type":"answer","sdp":%q,"_token":"U","_id":%d}`, visitor, screenSDP, offer)
			anna.expectLater("!Chat")
			expectPublic(true)
			anna.hangUp(visitor).expectLater(privateNotice).expectAudience(ben)
		}
		anna.call(visitor).expect(publicNotice).hangUp(visitor).hangUp(ben.self.ID).expectLater("!Chat").expectAudience()
	})
}

func TestMeetingDoesNotDialIntoACall(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, ben *tab, visitor string) {
		cleo := anna.w.openTab(nil, nil).join().expect("Welcome")
		cleo.call(visitor).expect("Answer", "!"+anna.self.ID)
		const offer = `"To":%q,"Type":"Offer","Offer":{"type":"offer","sdp":%q,"_conference":"Room:team"}`
		const list = `"Id":"Room:team","Type":"Conference","Conference":[%q,%q,%q]`
		cleo.send("Conference", list, anna.self.ID, ben.self.ID, cleo.self.ID).send("Offer", offer, anna.self.ID, callSDP).expect("busy")
		anna.expect("!Offer", "!Conference").expectAudience(ben)

		// A party may add her, also with the room's conference id.
		ben.send("Conference", list, anna.self.ID, ben.self.ID, cleo.self.ID).expect()
		cleo.send("Offer", offer, anna.self.ID, callSDP).expect("!busy")
		anna.expect("Conference", "Offer").expectAudience(ben)
		anna.answer(cleo.self.ID).expect().expectAudience(ben, cleo)
	})
}

func TestChangeOfRoomsEndsACallOnBothSides(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, ben *tab, _ string) {
		anna.send("Hello", `"Name":"other"`).expect("Bye")
		ben.expect("Bye")
	})
}

func TestReroutedCallStaysPrivate(t *testing.T) {
	withDirectCall(t, "Room", func(do func(bridge.Command), cleo, dan *tab) {
		do(bridge.Mute{Targets: []bridge.ParticipantID{dan.participantID()}, Enforce: true})
		cleo.expect("call again").call(dan.self.ID)
		dan.expect("Offer").answer(cleo.self.ID).expect().expectAudience(cleo)
		cleo.expectAudience(dan)
	})
}

// expectNotices checks how many chat lines with a text each page has received.
func (s *site) expectNotices(text string, want int, pages ...*client.Client) {
	s.t.Helper()
	for i, c := range pages {
		log, _ := c.Log(s.t.Context())
		if got := slices.DeleteFunc(log, func(e client.Entry) bool { return !strings.Contains(e.Text, text) }); len(got) != want {
			s.t.Errorf("page %d has read %q %d times, want %d", i, text, len(got), want)
		}
	}
}

// startMedia reports the first packets of pages, and waits for the delayed notices.
func (s *site) startMedia(pages ...*client.Client) {
	for _, c := range pages {
		self, _ := c.Self(s.t.Context())
		camera := s.w.cameraOf(self.ID)
		for _, p := range s.w.Engine.Of(camera.Owner) {
			p.Fire(bridge.PeerTrack{Pub: camera.ID, Track: bridge.Audio, Live: true})
		}
	}
	time.Sleep(3 * time.Second) // virtual time
}

// The order of the random Ids decides which page calls, so the test is repeated.
func TestCallMergesWithTheMeeting(t *testing.T) {
	for i := range 24 {
		onSite(t, manualCalls, func(s *site) {
			guests := []string{"Amy", "Bob"}[:1+i%2]
			for _, name := range guests {
				s.addGuest(name)
			}
			a, b := s.addPair("A", "B")
			c, d := s.addPage("C"), s.addPage("D")
			s.must(c.Call(s.t.Context(), "Amy"))
			s.startMedia(a, b, c)
			s.expectCalls(1, 1, a, b)
			s.must(a.Call(s.t.Context(), "Amy"))
			s.expectCalls(2+len(guests), 2+len(guests), a, b, c)
			s.must(d.Call(s.t.Context(), "Amy"))
			s.startMedia(d)
			s.expectCalls(3+len(guests), 3+len(guests), a, b, c, d)
			s.expectNotices(publicNotice, 1, a, b, c, d)
			s.expectNotices(joinNotice, 1, a, b, d)
		})
	}
}

func TestNewVisitorDoesNotContinueACall(t *testing.T) {
	for _, reason := range []bridge.Reason{bridge.ByWish, bridge.ByLoss} {
		onSite(t, manualCalls, func(s *site) {
			s.addGuest("Amy")
			a, b := s.addPair("A", "B")
			s.must(a.Call(s.t.Context(), "Amy"))
			s.must(s.w.Guests["Amy"].Leave(s.t.Context(), bridge.ByLoss))
			s.addGuest("Amy")
			s.expectCalls(2, 2, a, b)

			s.must(s.w.Guests["Amy"].Leave(s.t.Context(), reason))
			s.addGuest("Vic")
			s.expectCalls(1, 1, a, b)
			time.Sleep(33 * time.Second) // virtual time
			s.expectNotices(privateNotice, 1, a, b)
			s.expectNotices(joinNotice, 1, a, b)
			s.crash()
			s.addGuest("Vic")
			s.reconnect(a, b)
			s.expectCalls(1, 1, a, b)
		})
	}
}

// The room sends no Talking event for a private call, so limits.live_cameras follows the pages' own documents.
func TestSpeakerOfAPrivateCallIsNoStill(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		s.w.Rooms.(interface{ LimitCameras(int) }).LimitCameras(1)
		anna := s.w.openTab(nil, nil).join().expect("Welcome")
		others := []*tab{s.w.openTab(nil, nil).join().expect("Welcome"), s.w.openTab(nil, nil).join().expect("Welcome")}
		for _, c := range others {
			anna.call(c.self.ID)
			c.expect("Offer").answer(anna.self.ID).expect().fire(anna.self.ID, dialecttest.Act{Text: "track", Track: "video", On: true}).expectLater()
		}
		others[1].fire(anna.self.ID, dialecttest.Act{Text: "message", Data: []byte(`{"Type":"Talking","Talking":true}`)}).expect()
		for i, c := range others {
			p, err := s.w.peer(anna.self.ID, c.self.ID)
			s.must(err)
			if wish, _ := p.Wish(s.w.cameraOf(c.self.ID).ID); wish.Stills != (i == 0) {
				t.Errorf("camera %d has stills: %v", i, wish.Stills)
			}
		}
	})
}
