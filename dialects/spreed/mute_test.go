package spreed_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

func (c *tab) answer(id string) *tab {
	return c.send("Answer", `"To":%q,"Type":"Answer","Answer":{"type":"answer","sdp":%q}`, id, callSDP)
}

// fire emits an event of the media engine on the client's call with a member.
func (c *tab) fire(with string, a dialecttest.Act) *tab {
	c.w.T.Helper()
	a.Who, a.To = c.self.ID, with
	if _, err := c.w.fire(c.w.T.Context(), a); err != nil {
		c.w.T.Fatal(err)
	}
	return c
}

// publishes reports whether the room has a track of the client in the given state.
func (c *tab) publishes(src bridge.Source, t bridge.Track, state bridge.TrackState) bool {
	at := c.w.Join(bridge.ServiceRequest("team", "test")).At
	return slices.ContainsFunc(at.Publications, func(p bridge.Publication) bool {
		return p.Owner == c.participantID() && p.Source == src && p.State(t) == state
	})
}

func TestMuteReroutesDirectCall(t *testing.T) {
	for roomType, prompt := range map[string]string{"Conference": `"Type":"Conference"`, "Room": "call again"} {
		for _, mute := range []bridge.Mute{{Force: true}, {Force: true, Track: bridge.Video}, {Enforce: true}} {
			withDirectCall(t, roomType, func(do func(bridge.Command), cleo, dan *tab) {
				mute.Targets = []bridge.ParticipantID{cleo.participantID()}
				do(mute)
				cleo.expect("Bye", prompt, "!still hear").answer(dan.self.ID)
				dan.expect("Bye", "!Answer").call(cleo.self.ID)
				cleo.expect("Offer", "!of-the-client").answer(dan.self.ID)
				dan.expect("Answer", "!of-the-client")
				cleo.expectUpload(dan.self.ID)
				if !mute.Force {
					return
				}
				for _, track := range []string{"audio", "video"} {
					cleo.fire(dan.self.ID, dialecttest.Act{Text: "track", Track: track, On: true}).expect()
				}
				if !cleo.publishes(bridge.Camera, mute.Track, bridge.ForceMuted) || !cleo.publishes(bridge.Camera, 1-mute.Track, bridge.Live) {
					t.Errorf("%+v: want one force-muted and one live track", mute)
				}
				do(bridge.Mute{Targets: mute.Targets, Track: mute.Track, Off: true})
				if !cleo.expect("!Bye").publishes(bridge.Camera, mute.Track, bridge.Live) {
					t.Errorf("%+v: the track does not resume", mute)
				}
				do(mute)
				cleo = cleo.reload().join().expect("Welcome")
				dan.expect()
				cleo.call(dan.self.ID).expect("Bye")
				dan.expect("Bye")
			})
		}
	}
}

func TestMuteReroutesInBreakoutRoom(t *testing.T) {
	withDirectCall(t, "Conference", func(do func(bridge.Command), cleo, dan *tab) {
		both := []bridge.ParticipantID{cleo.participantID(), dan.participantID()}
		do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: both}}})
		cleo.expect().call(dan.self.ID)
		dan.expect("of-the-client")
		do(bridge.Mute{Targets: both[:1], Force: true})
		cleo.expect("Bye").call(dan.self.ID)
		dan.expect("Bye", "Offer", "!of-the-client")
		do(bridge.CloseBreakouts{})
		dan.expect()
		cleo.send("Bye", `"To":%q,"Type":"Bye","Bye":{}`, dan.self.ID).call(dan.self.ID)
		dan.expect("Offer", "!of-the-client")
	})
}

func TestCameraResumesAfterAForcedMute(t *testing.T) {
	inEachTopology(t, nil, func(t *testing.T, w *world) {
		cleo, dan := w.openTab(nil, nil).join().expect("Welcome"), w.openTab(nil, nil).join().expect("Welcome")
		cleo.call(dan.self.ID)
		dan.expect("Offer").answer(cleo.self.ID).expect()
		cleo.fire(dan.self.ID, dialecttest.Act{Text: "track", Track: "video", On: true}).expect()
		operator := w.Join(bridge.ServiceRequest("team", "test"))
		for _, want := range []bridge.TrackState{bridge.ForceMuted, bridge.Live} {
			on := want == bridge.ForceMuted
			operator.Must(bridge.Mute{Targets: []bridge.ParticipantID{cleo.participantID()}, Track: bridge.Video, Force: on, Off: !on})
			if !cleo.expect().publishes(bridge.Camera, bridge.Video, want) {
				t.Errorf("force-muted %v: the camera does not have the state %d", on, want)
			}
		}
	})
}

func TestDisabledMicrophonesEndDirectAudio(t *testing.T) {
	for _, roomType := range []string{"Conference", "Room"} {
		withDirectCall(t, roomType, func(do func(bridge.Command), cleo, dan *tab) {
			do(bridge.DisableMicrophones{Allowed: []bridge.ParticipantID{dan.participantID()}})
			cleo.expect("Bye", "has disabled microphones").answer(dan.self.ID)
			dan.expect("Bye", "!Answer", "!has disabled").call(cleo.self.ID)
			cleo.expect("Offer", "!of-the-client").answer(dan.self.ID)
			dan.expect("Answer", "!of-the-client")
			cleo.fire(dan.self.ID, dialecttest.Act{Text: "track", Track: "audio", On: true}).expect()
			if !cleo.expect().publishes(bridge.Camera, bridge.Audio, bridge.ForceMuted) {
				t.Error("the microphone is not force-muted")
			}
			for kind, want := range map[string]string{"audio": "!Offer", "video": "Offer"} {
				cleo.send("Offer", `"To":%q,"Type":"Offer","Offer":{"type":"offer","_token":"U","sdp":"v=0\r\nm=%s 9 RTP/SAVPF 96\r\n"}`, dan.self.ID, kind)
				dan.expect(want)
			}
			late := cleo.w.openTab(nil, nil).join().expect("has disabled microphones").call(dan.self.ID)
			dan.expect(late.self.ID, "!of-the-client")
			do(bridge.EnableMicrophones{})
			if !cleo.expect("enabled again").publishes(bridge.Camera, bridge.Audio, bridge.Live) {
				t.Error("the microphone does not resume")
			}
		})
	}
}
