package whip_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
)

func TestEncoderConsentsToStreamsAndRecordingsSeparately(t *testing.T) {
	for name, key := range map[string]persist.StreamKey{
		"neither": {}, "recordings": {Consent: true}, "streams": {StreamConsent: true}, "both": {Consent: true, StreamConsent: true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				key.Name = "encoder"
				w.connect("/whip/demo", w.key(key), "sendonly")
				for _, kind := range []string{bridge.StreamOnly, bridge.StreamWithFile} {
					stream := w.Join(bridgetest.StreamRequest("demo", kind))
					stream.Must(bridge.Record{On: true})
					if kind == bridge.StreamOnly {
						w.connect("/whip/demo", w.key(key), "sendonly") // it joins a running stream
					}
					time.Sleep(2 * bridge.StreamDelay) // virtual time
					at := w.room()
					for _, p := range at.Participants {
						streamed, recorded := at.Room.Streams(p), at.Room.Records(p)
						if p.Name == key.Name && (streamed != key.StreamConsent || recorded != (key.Consent && kind == bridge.StreamWithFile)) {
							t.Errorf("stream %q: streamed = %v, recorded = %v", kind, streamed, recorded)
						}
					}
					stream.Must(bridge.Record{})
				}
			})
		})
	}
}
