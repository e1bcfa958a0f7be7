//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// TestUpdateMedia checks that an NkMEDIA client's update_media (dialects/nkmedia/PROTOCOL.md 8.7) takes effect at
// receivers of any dialect.
func TestUpdateMedia(t *testing.T) {
	t.Parallel()
	playUpdateMedia(t, pairs(1))
}

// playUpdateMedia plays the pairs whose first dialect is NkMEDIA.
func playUpdateMedia(t *testing.T, all []pair) {
	n := node.Start(t, node.Options{})
	all = slices.DeleteFunc(all, func(p pair) bool { return p[0].Name != "nkmedia" })
	if len(all) == 0 {
		t.Fatal("there is no driver for NkMEDIA")
	}
	for _, s := range []scenario{{name: "bitrate", play: bitrate}, {name: "silence", play: silence}} {
		for _, p := range all {
			runMeeting(t, n, s.name+"/"+p.String(), p[0], p[1], s.play)
		}
	}
}

// TestOnlyWatched checks that a publisher's media arrives when the only other participant is an NkMEDIA client
// that sends nothing. A Spreed client sends media only to participants it has a call with.
func TestOnlyWatched(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	nkmedia, ok := driver.Lookup("nkmedia")
	if !ok {
		t.Fatal("there is no driver for NkMEDIA")
	}
	for _, d := range driver.Dialects() {
		runMeeting(t, n, d.Name, d, nkmedia, func(m *meeting) {
			m.a, m.b = m.enter(d, "Anna"), m.newMember(nkmedia, "Ben")
			m.do("join", func(ctx context.Context) error { return m.b.Join(ctx, m.room, bridge.NoRole) })
			m.waitForMedia([]driver.Member{m.b}, []driver.Member{m.a})
		})
	}
}

// cameraFPS is the frame rate of Anna's camera.
const cameraFPS = 15

// bitrate checks that a camera which could send much more follows a limit, and then a higher one. Two consecutive
// two-second measurements must be within 20 % of the limit.
func bitrate(m *meeting) {
	m.a = m.enter(m.pair[0], "Anna", func(o *driver.Options) { o.Media = synth.Config{Bitrate: 800_000, FPS: cameraFPS, Follow: true} })
	m.b = m.enter(m.pair[1], "Ben")
	m.waitForMedia(m.all(), m.all())
	for _, limit := range []int{200_000, 400_000} {
		m.do("limit", func(ctx context.Context) error { return m.a.Driver.(driver.Limiter).Limit(ctx, limit) })
		got, steady := 0, 0
		m.do("the bitrate follows", func(ctx context.Context) error {
			for ; steady < 2; steady++ {
				if got = m.measureBitrate(ctx); ctx.Err() != nil {
					return fmt.Errorf("with a limit of %d bit/s: %w", limit, ctx.Err())
				}
				if !near(got, limit) {
					m.Logf("with a limit of %d bit/s %s gets %d", limit, m.b.Dialect, got)
					steady = -1
				}
			}
			return nil
		})
		m.Logf("with a limit of %d bit/s %s gets %d", limit, m.b.Dialect, got)
	}
}

// near reports whether a bitrate is within 20 % of a limit.
func near(got, limit int) bool { return 5*got >= 4*limit && 5*got <= 6*limit }

// measureBitrate returns the bitrate at which Anna's camera reaches Ben. It measures over two seconds of camera
// frames, so host load does not affect it. It returns 0 if ctx is done.
func (m *meeting) measureBitrate(ctx context.Context) int {
	m.Helper()
	const enough = 2 * cameraFPS
	_, before, err := m.b.Received(ctx, "Anna")
	after := before
	for ; err == nil && after.Last.Number < before.Last.Number+enough; _, after, err = m.b.Received(ctx, "Anna") {
		if _, err = m.b.Sees(ctx, "Anna", bridge.Camera); err != nil {
			break
		}
	}
	if err != nil {
		return 0
	}
	return (after.Bytes - before.Bytes) * 8 * cameraFPS / int(after.Last.Number-before.Last.Number)
}

// silence checks that no audio packet of a muted NkMEDIA client is forwarded, although its microphone keeps
// sending.
func silence(m *meeting) {
	m.a, m.b = m.enter(m.pair[0], "Anna"), m.enter(m.pair[1], "Ben")
	m.waitForMedia(m.all(), m.all())
	m.do("mute", func(ctx context.Context) error { return m.a.Mute(ctx, true) })
	m.do("silence", func(ctx context.Context) error { return m.b.Deaf(ctx, "Anna") })
	before, _, err := m.b.Received(m.ctx, "Anna")
	m.must(err, "count")
	if before.Packets == 0 {
		m.Fatal("no audio packet arrived before the mute")
	}
	m.do("two seconds of video", func(ctx context.Context) error {
		if m.measureBitrate(ctx) == 0 {
			return errors.New("no video")
		}
		return nil
	})
	after, _, err := m.b.Received(m.ctx, "Anna")
	m.must(err, "count")
	if n := after.Packets - before.Packets; n > 0 {
		m.Errorf("%d audio packets of a muted participant reached %s", n, m.b.Dialect)
	}
	m.do("unmute", func(ctx context.Context) error { return m.a.Mute(ctx, false) })
	m.waitForMedia(m.all(), m.all())
}
