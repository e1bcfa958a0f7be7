package whip_test

import (
	"strconv"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
)

func TestEncoderIsStreamedIfItsKeyConsents(t *testing.T) {
	for consents, want := range map[bool]string{true: "early late ", false: ""} {
		t.Run(strconv.FormatBool(consents), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				w.connect("/whip/demo", w.key(persist.StreamKey{Name: "early", Consent: consents}), "sendonly")
				w.Join(bridgetest.StreamRequest("demo", bridge.StreamOnly)).Must(bridge.Record{On: true})
				w.connect("/whip/demo", w.key(persist.StreamKey{Name: "late", Consent: consents}), "sendonly")
				time.Sleep(2 * bridge.StreamDelay) // virtual time
				at, names := w.room(), ""
				for _, p := range at.Participants {
					if at.Room.Streams(p) {
						names += p.Name + " "
					}
				}
				if names != want {
					t.Errorf("the stream has %q", names)
				}
			})
		})
	}
}
