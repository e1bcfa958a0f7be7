package media

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/forward"
)

// sendAtRate sends Opus packets of 20 ms in steps of 160 through an inlet, and returns the last outgoing step.
func sendAtRate(t *testing.T, e *Engine, id bridge.PublicationID) (step uint32) {
	t.Helper()
	in, err := e.NewInlet(id, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	in.SetAvailability(Availability{Open: [2]bool{true, true}})
	var last uint32
	_, err = e.NewOutlet(OutletConfig{Publication: id, Track: bridge.Audio, Write: func(h *rtp.Header, _ []byte, _ uint8, _ bool) error {
		step, last = h.Timestamp-last, h.Timestamp
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // a new SSRC is measured again
		s, err := in.AddStream(bridge.Audio, "", "opus")
		if err != nil {
			t.Fatal(err)
		}
		in.flow.recvMu.Lock()
		for i, now := 0, e.now(); i < 30; i++ {
			h := forward.Header{PT: s.pt, SSRC: s.sink.ssrc, Seq: uint16(i), TS: uint32(160 * i), Payload: []byte{0x78, 1, 2, 3}}
			s.sink.deliver(&h, forward.Arrival{At: now + int64(i)*int64(20*time.Millisecond)}, 16)
		}
		in.flow.recvMu.Unlock()
	}
	return step
}

func TestWrongClockRateIsCorrectedAndLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	cfg := Default()
	cfg.UDP, cfg.TCP, cfg.Engine, cfg.Log = "127.0.0.1:0", "", "portable", slog.New(slog.NewTextHandler(&log, nil))
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if step := sendAtRate(t, e, bridge.NewPublicationID()); step != 960 {
		t.Errorf("a subscriber gets steps of %d", step)
	}
	if step := sendAtRate(t, e, bridge.NewEncryptedPublicationID()); step != 160 {
		t.Errorf("encrypted audio, whose length is unknown, has steps of %d", step)
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	if text := log.String(); strings.Count(text, "wrong clock rate") != 1 || !strings.Contains(text, "expected_hz=48000 measured_hz=8000") {
		t.Errorf("the log has:\n%s", text)
	}
}
