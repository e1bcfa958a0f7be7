package livekit_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// An encrypted track reaches LiveKit clients with its flag, and neither a recorder nor another dialect. A track
// without encryption of the same client reaches all.
func TestEncryptedTrack(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, bob := w.guest("Mo"), w.join("ann"), w.join("bob")
		recorder := w.join("rec", func(g *auth.VideoGrant) { g.Recorder = true })
		cam := addTrack("cam", livekit.TrackSource_CAMERA)
		cam.AddTrack.Encryption = livekit.Encryption_CUSTOM
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(cam)
		ann.do(offer("audio 0 mic", "video 1 cam"))
		if got := bob.participantNamed("ANN").GetTracks(); len(got) != 2 || got[0].GetEncryption() != livekit.Encryption_NONE || got[1].GetEncryption() != livekit.Encryption_CUSTOM {
			t.Errorf("a LiveKit client gets %v", got)
		}
		for p, want := range map[*testClient]int{bob: 2, recorder: 1} {
			if got := lastReceived(p, (*livekit.SignalResponse).GetOffer).GetMidToTrackId(); len(got) != want {
				t.Errorf("%s is offered %v, want %d tracks", p.name, got, want)
			}
		}
		if e, _ := last[bridge.Published](mo); e.Pub.Audio != bridge.Live || e.Pub.Video != bridge.Absent {
			t.Errorf("another dialect gets %+v", e)
		}
		mo.Events() // the notice follows a round trip to the room
		if e, ok := last[bridge.Unplayable](mo); !ok || e.Why != bridge.EncryptedTrack || e.Other != "ANN" {
			t.Errorf("the notice for another dialect is %+v", e)
		}
	})
}

func TestEncryptedPacket(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, bob := w.guest("Mo"), w.join("ann"), w.join("bob")
		before := w.Engine.Peers()
		w.join("rec", func(g *auth.VideoGrant) { g.Recorder = true })
		notice := len(bob.packets()) // of the recording
		ann.sendPacket("_reliable", &livekit.DataPacket{Value: &livekit.DataPacket_EncryptedPacket{
			EncryptedPacket: &livekit.EncryptedPacket{EncryptedValue: []byte("secret")},
		}})
		if got := bob.packets()[notice:]; len(got) != 1 || string(got[0].GetEncryptedPacket().GetEncryptedValue()) != "secret" {
			t.Errorf("a LiveKit client gets %v", got)
		}
		for _, p := range w.Engine.Peers() {
			for _, m := range p.Messages() {
				if !slices.Contains(before, p) && strings.Contains(string(m.Data), "secret") {
					t.Errorf("the recorder gets %q", m.Data)
				}
			}
		}
		if e, ok := last[bridge.Data](mo); ok {
			t.Errorf("another dialect gets %+v", e)
		}
		if e, _ := last[bridge.Unplayable](mo); e.Why != bridge.EncryptedMessages {
			t.Errorf("the notice for another dialect is %+v", e)
		}
	})
}

func TestEncryptedPacketIsAnnouncedToMissedJoiner(t *testing.T) {
	inBubble(t, func(w *world) {
		encrypted := &livekit.DataPacket{Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: &livekit.EncryptedPacket{}}}
		w.guest("Mo")
		ann := w.join("ann")
		ann.sendPacket("_reliable", encrypted)
		var late *guest
		ann.resumeAfter(func() { late = w.guest("Late") }).sendPacket("_reliable", encrypted)
		if e, _ := last[bridge.Unplayable](late); e.Why != bridge.EncryptedMessages {
			w.T.Errorf("the notice for another dialect is %+v", e)
		}
	})
}
