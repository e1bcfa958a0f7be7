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
