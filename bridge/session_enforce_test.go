package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

// An enforced request mutes a client that cannot signal a mute, until its user or a moderator ends that.
func TestEnforcedMuteRequest(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{DetectMute: true})
	silent := func(on bool) {
		c.upF.Fire(bridge.PeerSilence{Pub: c.cam, Silent: on})
		c.ann.Unread()
	}
	mute := func(m bridge.Mute) {
		m.Targets = []bridge.ParticipantID{id(c.ann)}
		c.mo.Does(m)
		c.ann.Unread()
	}
	for _, unmute := range []func(){
		func() { silent(true); c.expectAudio(t, bridge.Muted); silent(false) },
		func() { silent(false) }, // the outbox has merged both events
		func() {
			mute(bridge.Mute{Force: true})
			mute(bridge.Mute{Off: true})
			c.expectGates(t, false, true) // only the user ends the mute
			silent(true)
			silent(false)
		},
	} {
		mute(bridge.Mute{Enforce: true})
		c.expectGates(t, false, true)
		c.expectAudio(t, bridge.Muted)
		unmute()
		c.expectAudio(t, bridge.Live)
		c.expectGates(t, true, true)
	}

	mute(bridge.Mute{Force: true})
	mute(bridge.Mute{Enforce: true})
	silent(true)
	silent(false)
	c.expectAudio(t, bridge.ForceMuted)
	c.expectGates(t, false, true)
}
