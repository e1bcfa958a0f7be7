//go:build long

package recorder

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// Only the encrypted screen and the microphone without packets are losses.
func TestLossesSurviveHandover(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b, ann, ben := w.node("a", w.withTimelines), w.node("b", w.withTimelines), w.join("Ann"), w.join("Ben")
	w.ok(w.join("Cem").Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentNo}))
	w.talk(ann)
	w.ok(ann.Do(t.Context(), bridge.Publish{Publication: bridge.Publication{ID: bridge.NewEncryptedPublicationID(), Source: bridge.Screen, Video: bridge.Live}}))
	all, audio := w.start(a, recording.Request{}), w.start(a, recording.Request{AudioOnly: true})
	<-time.After(2 * capture.MinLoss) // until the captures report
	w.await("the entry has the losses", func() bool { return len(w.get(b, all).Losses) == 2 })
	a.HandOver(t.Context())
	<-time.After(capture.MinLoss) // until they are losses of the second part too
	for _, id := range []bridge.UUID{all, audio} {
		w.control(b, id, recording.Stop)
	}
	w.wantLoss(w.finished(b, audio), "Ben", recording.NoPackets)
	r := w.finished(b, all)
	w.wantState(r, recording.Aborted, recording.ReasonEmpty)
	want := map[bridge.ParticipantID]recording.Cause{ann.At.Self.ID: recording.Encrypted, ben.At.Self.ID: recording.NoPackets}
	for _, l := range r.Losses {
		if l.Cause == want[l.Participant] && l.Name != "" && l.Length > 3*capture.MinLoss {
			delete(want, l.Participant)
		}
	}
	if len(want) > 0 || len(r.Losses) != 2 {
		t.Errorf("%+v", r.Losses)
	}
}
