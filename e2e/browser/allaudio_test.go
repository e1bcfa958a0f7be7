//go:build long && !race

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"dragoman/cluster/livekit/livekittest"
	"dragoman/dialects/transcript/quirks"
	"dragoman/e2e/node"
)

// playedTones is an expression for the multiples of 500 Hz that a page's media elements play.
const playedTones = `(async () => {
  const audio = new AudioContext(), analyser = new AnalyserNode(audio, { smoothingTimeConstant: 0 });
  for (const e of document.querySelectorAll("audio, video")) {
    for (const track of e.muted || e.paused ? [] : e.srcObject?.getAudioTracks() ?? []) {
      audio.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    }
  }
  await new Promise((done) => setTimeout(done, 400));
  const levels = new Float32Array(analyser.frequencyBinCount);
  analyser.getFloatFrequencyData(levels);
  await audio.close();
  return [500, 1000, 1500].filter((hz) => levels[Math.round(hz * analyser.fftSize / audio.sampleRate)] > -45).join(" ");
})()`

// The page of each dialect plays all audio tracks of a participant on a federated server.
func TestAllAudioTracksArePlayed(t *testing.T) {
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, federatedWith(lk.Door()))
	check(t, node.Operator(n.Admin()).Do(t.Context(), http.MethodPost, "/api/v1/rooms", map[string]any{"id": "lobby"}, nil))
	for _, dialect := range append([]string{"lobby"}, quirks.Names()...) {
		t.Run(dialect, func(t *testing.T) {
			agent := lk.Join(t, dialect, "Agent", livekittest.JoinOptions{Manual: true})
			voice := livekittest.PublishTone(t, agent, livekittest.Microphone, 500)
			ann := enter(t, n, dialect, "Ann", dialect)
			plays := func(want string) {
				ann.until("plays "+want, func(stats) error {
					if got := eval[string](ann, playedTones); got != want {
						return fmt.Errorf("it plays %q", got)
					}
					return nil
				})
			}
			plays("500")
			livekittest.PublishTone(t, agent, livekittest.Microphone, 1000)
			plays("500 1000")
			livekittest.PublishTone(t, agent, livekittest.ScreenSound, 1500)
			plays("500 1000 1500")
			check(t, agent.Room.LocalParticipant.UnpublishTrack(voice.SID()))
			plays("1000 1500")
		})
	}
}
