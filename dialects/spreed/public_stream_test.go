package spreed_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func (w *world) startStream() {
	w.Guests["stream"] = w.Join(bridgetest.StreamRequest("team", bridge.StreamOnly))
	w.Guests["stream"].Must(bridge.Record{On: true})
}

// expectStreamed checks whether a stream's service gets the client's camera after the delay.
func (c *tab) expectStreamed(want bool) {
	c.w.T.Helper()
	time.Sleep(2 * bridge.StreamDelay) // virtual time
	got := false
	for _, p := range c.w.Join(bridgetest.StreamRequest("team", bridge.StreamOnly)).At.Publications {
		got = got || p.Owner == c.participantID()
	}
	if got != want {
		c.w.T.Fatalf("streamed = %v, want %v", got, want)
	}
}

func TestPrivateCallIsNotStreamed(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, _ *tab, visitor string) {
		anna.w.startStream()
		anna.expect("streamed to the public", "A private call is never part", "!recorded").expectStreamed(false)
		anna.w.record("team")
		anna.expect(recordedNotice).expectStreamed(false)
		anna.call(visitor).expect(publicNotice).expectStreamed(true)
		anna.hangUp(visitor).expectStreamed(false)
	})
}

func TestLoneClientIsStreamed(t *testing.T) {
	inEachTopology(t, nil, func(_ *testing.T, w *world) {
		const member = "Public stream"
		cleo := w.openTab(nil, nil).join().expect("Welcome")
		w.startStream()
		id := cleo.expect(member, "including you", "!"+recorder).senderOf(member)
		cleo.call(id).expect("Answer").expectUpload(id)
		cleo.expectStreamed(true)
		cleo.object().expect(`"Left","Id":"` + id)
	})
}
