package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// The rounds vary the order in which the connection reads the request and the room's event. Each order must pass.
func TestRepeatedUnmuteHidesNoMute(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		e, _ := last[bridge.Published](mo)
		unmute := &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: published(ann).GetSid()}}
		for round := range 100 {
			ann.clearReceived()
			for range 1 + round%4 {
				ann.send(unmute)
			}
			mo.do(bridge.Mute{Targets: []bridge.ParticipantID{e.Pub.Owner}, Once: true})
			if !lastReceived(ann, (*livekit.SignalResponse).GetMute).GetMuted() {
				w.T.Fatalf("round %d: the client has not received the mute", round)
			}
			ann.do(unmute)
			if c, _ := last[bridge.PublicationChanged](mo); c.Pub.Audio != bridge.Live {
				w.T.Fatalf("round %d: the track is %v after its user's unmute", round, c.Pub.Audio)
			}
		}
	})
}

// livekit-client announces its microphone as muted before the capture starts. It registers the track only after its
// unmute, and ignores a mute that arrives earlier.
func TestRefusedUnmuteOfReservedTrack(t *testing.T) {
	for _, confirms := range []bool{false, true} {
		inBubble(t, func(w *world) {
			mo, ann := w.guest("Mo"), w.connect("ann", newestPath, token(w.T, "ann"))
			mo.do(bridge.DisableMicrophones{})
			mic := addTrack("mic", livekit.TrackSource_MICROPHONE)
			mic.AddTrack.Muted = true
			ann.do(mic)
			ann.do(offer("audio 0 mic"))
			sid := published(ann).GetSid()
			ann.do(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid}})
			if confirms {
				ann.do(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: true}})
			}
			ann.clearReceived()
			time.Sleep(time.Second) // virtual time
			settle()
			if repeated := lastReceived(ann, (*livekit.SignalResponse).GetMute).GetMuted(); repeated == confirms {
				w.T.Errorf("confirmed: %t, repeated: %t", confirms, repeated)
			}
		})
	}
}
