//go:build long && !race

package media_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

// Every audio packet and frame arrives once and unchanged, despite loss and reordering on both hops.
// Retransmission has a real-time deadline: the engine caches two thirds of a second of audio, and retransmissions
// on both hops need most of that.
func TestRepairOverLossyNetwork(t *testing.T) {
	for _, tt := range []struct {
		name  string
		munge func(string) string
		delay time.Duration
	}{
		{name: "RTX"},
		{"far away, without RTX", withoutRTX, 40 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx := testContext(t)
			e, proxy := lossyEngine(t)
			cfg := synth.Config{NoCandidates: true, Bitrate: 600_000, Munge: tt.munge}
			if tt.delay > 0 {
				// Audio that was recovered upstream stays cached for only another third of a second. Ten NACKs a
				// second would give three tries, and occasionally all three are lost.
				cfg.NACKGap = synth.SoundGap
			}
			p := publish(ctx, t, e, cfg, bridge.PeerOptions{})
			r, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, cfg))
			must(t, r.Send(p.id, bridge.SendOptions{}))
			_, answer := serverOffers(ctx, t, r, c)
			must(t, c.WaitVideo(ctx, "", 10))
			proxy.Set(mediatest.Loss{Up: 0.05, Down: 0.05, Reordered: 0.02, Doubled: 0.01, Delay: tt.delay})
			must(t, c.WaitVideo(ctx, "", 150))
			proxy.Set(mediatest.Loss{})
			must(t, c.WaitVideo(ctx, "", 30))
			must(t, c.WaitAudio(ctx, "")) // audio is counted in order, so all earlier packets have arrived
			v := c.Stats()[p.id.String()+"/video"]
			clean(t, "video", v)
			own := strings.Contains(answer, " rtx/")
			// Frames are counted in order. Pion keeps NACKing packets that it got by RTX; without RTX there must
			// be no duplicates.
			if v.Lost+v.Foreign+v.Backward > 0 || v.Frames < 190 || !own && v.Duplicates > 0 {
				t.Errorf("video: %+v", v)
			}
			a := c.Stats()[p.id.String()+"/audio"]
			if a.Lost+a.Duplicates+a.Wrong+a.Backward > 0 || a.Packets < 200 || a.Late == 0 {
				t.Errorf("audio: %+v", a)
			}
			if proxy.Drops() < 50 || v.Late == 0 {
				t.Errorf("%d packets dropped, %d late: the network was not bad", proxy.Drops(), v.Late)
			}
			s := e.Stats()
			if s.NACKsIn == 0 || s.NACKsOut == 0 || s.Repeated == 0 {
				t.Errorf("nothing was repaired: %+v", s)
			}
			if own && (s.Retransmitted == 0 || s.Retransmitted >= s.Repeated) || !own && s.Retransmitted != 0 { // audio has no RTX
				t.Errorf("%d of %d retransmissions used RTX", s.Retransmitted, s.Repeated)
			}
		})
	}
}
