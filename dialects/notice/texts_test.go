package notice_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/dialects/notice"
)

func TestRestartNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for d, want := range map[time.Duration]string{
			10 * time.Minute:        "The server restarts in 10 minutes. You can come back right after that.",
			time.Minute:             "The server restarts in a minute. You can come back right after that.",
			59 * time.Second:        "The server restarts in a minute. You can come back right after that.",
			1500 * time.Millisecond: "The server restarts in 2 seconds. You can come back right after that.",
			-time.Second:            "The server restarts now. You can come back right after that.",
		} {
			if got, _ := notice.ForEvent(bridge.Restarting{At: time.Now().Add(d)}); catalog.English().Format(got.Value) != want {
				t.Errorf("in %s: %q, want %q", d, catalog.English().Format(got.Value), want)
			}
		}
		if got, _ := notice.ForEvent(bridge.Restarting{}); catalog.English().Format(got.Value) != "The server restart was cancelled." {
			t.Errorf("notice for a canceled restart: %q", catalog.English().Format(got.Value))
		}
	})
}

// The kinds of these notices and labels are composed, so a search does not find a missing one.
func TestComposedKindsHaveTexts(t *testing.T) {
	events := []bridge.Event{bridge.Restarting{At: time.Now()}, bridge.PeerAudio{Faults: bridge.NotHeard}}
	for _, source := range []bridge.Source{bridge.Camera, bridge.Screen} {
		events = append(events, bridge.Unplayable{Source: source, Track: bridge.Audio, Own: true},
			bridge.Unplayable{Source: source, Track: bridge.Video, Codec: "AV1"}, bridge.Unplayable{Source: source, Why: bridge.EncryptedTrack})
	}
	for _, e := range events {
		n, _ := notice.ForEvent(e)
		for _, part := range []bridge.Notice{n.Value, n.Label} {
			if catalog.English().Format(part) == string(part.Kind) {
				t.Errorf("%+v: the catalogue has no text for %s", e, part.Encode())
			}
		}
	}
}
