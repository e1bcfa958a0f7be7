package dialects_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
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
			if got := dialects.RestartNotice(bridge.Restarting{At: time.Now().Add(d)}); got != want {
				t.Errorf("in %s: %q, want %q", d, got, want)
			}
		}
		if got := dialects.RestartNotice(bridge.Restarting{}); got != "The server stays after all." {
			t.Errorf("notice for a canceled restart: %q", got)
		}
	})
}
