package media

import (
	"testing"

	"dragoman/bridge"
)

// Microphones compete within their room, and a room's state ends with its last microphone.
func TestVoicesByRoom(t *testing.T) {
	r := registry{maxSpeakers: 1}
	var pubs []*publication
	for _, room := range []bridge.RoomID{"a", "a", "b", ""} {
		p, err := r.acquire(bridge.NewPublicationID(), bridge.ParticipantID{})
		if err != nil {
			t.Fatal(err)
		}
		r.setMicrophone(p, room)
		r.setMicrophone(p, room)
		pubs = append(pubs, p)
	}
	if len(r.voices) != 2 || r.voices["a"].microphones != 2 {
		t.Errorf("voices: %+v", r.voices)
	}
	for _, p := range pubs {
		r.release(p)
	}
	if len(r.voices) != 0 {
		t.Errorf("voices without microphones: %+v", r.voices)
	}
}

func TestMicrophoneFollowsItsPeer(t *testing.T) {
	p, id := newIdlePeers(t, Default(), 1)[0], bridge.NewPublicationID()
	mustSucceed(t, p.Receive(id, bridge.Camera))
	p.ChangeRoom("group")
	if room := p.engine.pubs.microphoneOf(id); room != "group" || p.stats(anyRoom).Room != "group" {
		t.Errorf("the microphone competes in %q", room)
	}
}

func TestEncryptedVoiceIsExempt(t *testing.T) {
	r := registry{maxSpeakers: 1}
	p, err := r.acquire(bridge.NewEncryptedPublicationID(), bridge.ParticipantID{})
	if err != nil {
		t.Fatal(err)
	}
	if r.setMicrophone(p, "a"); r.microphoneOf(p.id) != "" {
		t.Error("an encrypted microphone competes for selection")
	}
}

// The selection applies while a participant has more than MaxSpeakers audio subscriptions on all its peers.
func TestSelectionFollowsSubscriptions(t *testing.T) {
	cfg := Default()
	cfg.MaxSpeakers = 1
	peers := newIdlePeers(t, cfg, 2)
	p, other, id := peers[0], peers[1], bridge.NewPublicationID()
	mustSucceed(t, p.Send(bridge.NewPublicationID(), bridge.SendOptions{NoVideo: true}))
	mustSucceed(t, p.assignLines())
	p.mu.Lock()
	p.lines[0].outgoing = true
	p.mu.Unlock()
	expect := func(err error, exempt bool) {
		t.Helper()
		mustSucceed(t, err)
		if p.allocate(); p.lines[0].out.exempt != exempt {
			t.Errorf("exempt is %t", !exempt)
		}
	}
	expect(other.Send(id, bridge.SendOptions{NoAudio: true}), true)
	expect(other.Send(id, bridge.SendOptions{}), false)
	expect(other.Prefer(id, bridge.LayerWish{Silent: true}), true)
	expect(other.Prefer(id, bridge.LayerWish{}), false)
	expect(other.Drop(id), true)
	expect(other.Send(id, bridge.SendOptions{}), false)
	expect(other.Close(), true)
	if mustSucceed(t, p.Close()); len(p.engine.listeners.all) != 0 {
		t.Error("a participant without peers is still counted")
	}
}
