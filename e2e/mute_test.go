//go:build long

package e2e

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestMuteFromK3K checks that a k3k moderator mutes a participant of each dialect, who is notified once and can speak
// again.
func TestMuteFromK3K(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	k3k, _ := driver.Lookup("k3k")
	english := catalog.English()
	steps := map[string]bridge.NoticeKind{"ahoy": "pause", "spreed": "pause", "nkmedia": "switchOrJoin"}
	for _, d := range driver.Dialects() {
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			m := &meeting{T: t, home: t, ctx: t.Context(), node: n, room: "muted-" + d.Name}
			anna, ben := m.enter(k3k, "Anna"), m.enter(d, "Ben")
			m.do("audio", func(ctx context.Context) error { return anna.Hears(ctx, "Ben") })
			m.do("mute", func(ctx context.Context) error { return anna.Driver.(driver.Muter).MuteOther(ctx, "Ben", true) })
			m.saw(anna, driver.Sight{What: driver.Muted, Who: "Ben"})
			m.do("silence", func(ctx context.Context) error { return anna.Deaf(ctx, "Ben") })
			if step := steps[d.Name]; step != "" {
				line := english.Text("notice.muted") + " " + english.Text("notice.microphone."+step)
				m.saw(ben, driver.Sight{What: driver.Said, Text: line})
				m.expectCount(ben, driver.Sight{What: driver.Said}, 1)
			} else {
				m.saw(ben, driver.Sight{What: driver.Muted, Who: "Ben"})
			}
			m.do("microphone off", func(ctx context.Context) error { return ben.Mute(ctx, true) })
			<-time.After(3 * time.Second) // as the notice says; no event reports that the server has detected the silence
			m.do("microphone on", func(ctx context.Context) error { return ben.Mute(ctx, false) })
			m.do("audio again", func(ctx context.Context) error { return anna.Hears(ctx, "Ben") })
		})
	}
}
