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
