//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestScenarios plays each dialect with itself and with the next one, on a node with every optional service.
// matrix_test.go has the other pairs.
func TestScenarios(t *testing.T) {
	t.Parallel()
	playScenarios(t, pairs(0, 1), startWithAllServices(t))
}

// TestScenariosOverNodes plays the scenarios in a cluster. The two participants join through different nodes, and
// admin API calls go to the third.
func TestScenariosOverNodes(t *testing.T) {
	t.Parallel()
	n := node.Cluster(t, 3)
	playScenarios(t, append(pairs(0), pair{driver.OpenTalk(), driver.OpenTalk()}), n[2], n[0], n[1])
}

func scenarios() []scenario {
	return []scenario{
		{name: "media", play: media},
		{name: "mute", play: mute},
		{name: "moderator_mute", play: moderatorMute},
		{name: "screen", play: screen},
		{name: "late", play: late},
		{name: "chat", play: chat},
		{name: "vote", play: vote},
		{name: "lock", play: lock},
		{name: "captions", play: captions},
		{name: "kick", play: kick},
		{name: "leave", play: leave},
	}
}

// media checks that both participants receive each other's audio and video.
func media(m *meeting) { m.waitForMedia(m.all(), m.all()) }

// chat checks that a public message reaches all participants and a private one only its recipient.
func chat(m *meeting) {
	c := m.enter(m.pair[1], "Carla")
	for _, from := range []driver.Member{m.a, m.b} {
		text := "a line from " + from.Name + ", with \"quotes\", <tags> & ünicode"
		if d, _ := driver.Lookup(from.Dialect); d.NoChat {
			m.must(expectUnable(from.Say(m.ctx, "", text)), "say")
			continue
		}
		m.do("say", func(ctx context.Context) error { return from.Say(ctx, "", text) })
		for _, to := range []driver.Member{m.a, m.b, c} {
			if to.Name != from.Name && to.Shows(driver.Said) {
				m.saw(to, driver.Sight{What: driver.Said, Who: from.Name, Text: text})
			}
		}
	}
	defer m.leaveAndClose(c)
	if !m.pair[0].PrivateChat {
		return
	}
	m.saw(m.a, driver.Sight{What: driver.Came, Who: "Ben"})
	const secret = "only for Ben"
	if err := m.a.Say(m.ctx, "Ben", secret); err != nil && m.b.Shows(driver.Whispered) { // the send may be refused if Ben has no private chat
		m.Fatalf("private message: %v", err)
	}
	if m.b.Shows(driver.Whispered) {
		m.saw(m.b, driver.Sight{What: driver.Whispered, Who: "Anna", Text: secret})
	}
	m.flushEvents(m.a, m.b)
	m.flushEvents(m.a, c)
	for _, p := range []driver.Member{m.b, c} {
		m.expectCount(p, driver.Sight{What: driver.Said, Text: secret}, 0)
	}
	m.expectCount(c, driver.Sight{What: driver.Whispered, Text: secret}, 0)
}

// mute checks that a muted microphone is silent, and is reported as muted in dialects that can show it.
func mute(m *meeting) {
	m.waitForMedia(m.all(), m.all())
	m.do("mute", func(ctx context.Context) error { return m.a.Mute(ctx, true) })
	if m.b.Shows(driver.Muted) {
		m.saw(m.b, driver.Sight{What: driver.Muted, Who: "Anna"})
	}
	m.do("silence", func(ctx context.Context) error { return m.b.Deaf(ctx, "Anna") })
	m.do("unmute", func(ctx context.Context) error { return m.a.Mute(ctx, false) })
	if m.b.Shows(driver.Unmuted) {
		m.saw(m.b, driver.Sight{What: driver.Unmuted, Who: "Anna"})
	}
	m.waitForMedia(m.all(), m.all())
}

// moderatorMute checks that a force-muted participant's audio is not forwarded, regardless of its client, until
// the mute is lifted and it unmutes.
func moderatorMute(m *meeting) {
	m.waitForMedia(m.all(), m.all())
	who := []string{m.id("Ben")}
	m.admin(http.MethodPost, m.path()+"/mute", map[string]any{"participants": who, "track": "audio", "force": true}, nil)
	for _, p := range m.all() {
		if p.Shows(driver.Muted) {
			m.saw(p, driver.Sight{What: driver.Muted, Who: "Ben"})
		}
	}
	m.do("silence", func(ctx context.Context) error { return m.a.Deaf(ctx, "Ben") })
	m.do("the other way", func(ctx context.Context) error { return m.b.Hears(ctx, "Anna") })
	m.admin(http.MethodPost, m.path()+"/mute", map[string]any{"participants": who, "track": "audio", "off": true}, nil)
	m.flushEvents(m.a, m.b) // wait until Ben's node knows that the mute was lifted
	if m.pair[1].Variant == driver.OpenTalkLiveKit {
		// His media connection gets no chat, so a mute flushes its events.
		m.do("mute", func(ctx context.Context) error { return m.a.Mute(ctx, true) })
		m.saw(m.b, driver.Sight{What: driver.Muted, Who: "Anna"})
		m.do("unmute", func(ctx context.Context) error { return m.a.Mute(ctx, false) })
	}
	m.do("unmute", func(ctx context.Context) error { return m.b.Mute(ctx, false) })
	m.waitForMedia(m.all(), m.all())
}

// kick checks that a kicked participant is notified or disconnected, and that the others see it leave exactly
// once.
func kick(m *meeting) {
	c := m.enter(m.pair[1], "Greta")
	m.waitForMedia(m.all(), m.all())
	if m.pair[0].CanKick {
		m.do("kick", func(ctx context.Context) error { return m.a.Kick(ctx, "Ben") })
	} else {
		m.must(expectUnable(m.a.Kick(m.ctx, "Ben")), "kick")
		m.admin(http.MethodPost, m.path()+"/kick", map[string]any{"participant": m.id("Ben")}, nil)
	}
	m.saw(m.b, driver.Sight{What: driver.ThrownOut})
	m.b.Close() // some clients would rejoin to subscribe to a new publisher
	for _, p := range []driver.Member{m.a, c} {
		m.saw(p, driver.Sight{What: driver.Left, Who: "Ben"})
	}
	m.flushEvents(m.a, c)
	m.flushEvents(c, m.a)
	for _, p := range []driver.Member{m.a, c} {
		m.expectCount(p, driver.Sight{What: driver.Left, Who: "Ben"}, 1)
		m.expectCount(p, driver.Sight{What: driver.Left, Who: "Anna"}, 0)
	}
	m.b = c
}

func expectUnable(err error) error {
	if errors.Is(err, driver.ErrUnable) {
		return nil
	}
	return errors.Join(errors.New("want ErrUnable"), err)
}

// lock checks that a locked room refuses joins with each dialect's error code, and keeps its participants.
func lock(m *meeting) {
	m.saw(m.a, driver.Sight{What: driver.Came, Who: "Ben"})
	m.lock(true)
	code := bridge.RoomLocked
	if m.pair[0].LocksBySecret {
		code = bridge.Unauthenticated
	}
	for _, d := range m.pair {
		if !d.JoinsByToken || code == bridge.RoomLocked {
			m.expectRefused(d, "Emma", code)
		}
	}
	m.waitForMedia(m.all(), m.all())
	m.lock(false)
	c := m.enter(m.pair[1], "Felix")
	m.waitForMedia([]driver.Member{c}, m.all())
	m.leaveAndClose(c)
}

// lock locks the room with the first participant's client if it can, or else with the admin API.
func (m *meeting) lock(on bool) {
	m.Helper()
	if !m.pair[0].NoLock {
		m.do("lock", func(ctx context.Context) error { return m.a.Lock(ctx, on) })
		return
	}
	m.must(expectUnable(m.a.Lock(m.ctx, on)), "lock")
	m.admin(http.MethodPost, m.path()+"/lock", map[string]any{"on": on}, nil)
}

// screen checks that a screen share arrives alongside the camera and then ends. The second participant shares if
// the first cannot.
func screen(m *meeting) {
	m.waitForMedia(m.all(), m.all())
	from, to, dialect := m.a, m.b, m.pair[0]
	if dialect.NoScreen {
		m.must(expectUnable(from.Publish(m.ctx, bridge.Screen)), "share")
		from, to, dialect = m.b, m.a, m.pair[1]
	}
	if dialect.NoScreen {
		m.must(expectUnable(from.Publish(m.ctx, bridge.Screen)), "share")
		return
	}
	m.do("share", func(ctx context.Context) error { return from.Publish(ctx, bridge.Screen) })
	m.saw(to, driver.Sight{What: driver.ScreenOn, Who: from.Name})
	m.do("see the screen", func(ctx context.Context) error {
		f, err := to.Sees(ctx, from.Name, bridge.Screen)
		if err == nil && f.Source != from.Source() {
			err = errors.New("received another participant's screen")
		}
		if err == nil && f.Layer != screenLayer {
			err = errors.New("received the camera instead of the screen")
		}
		return err
	})
	m.waitForMedia(m.all(), m.all())
	m.do("stop", func(ctx context.Context) error { return from.Unpublish(ctx, bridge.Screen) })
	m.saw(to, driver.Sight{What: driver.ScreenOff, Who: from.Name})
	m.waitForMedia(m.all(), m.all())
	m.expectCount(to, driver.Sight{What: driver.Left, Who: from.Name}, 0)
}

// screenLayer marks the frames of synthetic screens.
const screenLayer = 3

// leave checks that the other participants are notified of a leave exactly once.
func leave(m *meeting) {
	c := m.enter(m.pair[1], "Hugo")
	people := []driver.Member{m.a, m.b, c}
	m.waitForMedia(people, people)
	m.do("leave", m.a.Leave)
	for _, p := range people[1:] {
		m.saw(p, driver.Sight{What: driver.Left, Who: "Anna"})
	}
	m.flushEvents(m.b, c)
	m.flushEvents(c, m.b)
	for _, p := range people[1:] {
		m.expectCount(p, driver.Sight{What: driver.Left, Who: "Anna"}, 1)
		m.expectCount(p, driver.Sight{What: driver.Left, Who: m.b.Name}, 0)
	}
	m.waitForMedia(people[1:], people[1:])
	m.a = driver.Member{}
}

// late checks that a late joiner receives audio and video from all participants.
func late(m *meeting) {
	m.waitForMedia(m.all(), m.all())
	begin := time.Now()
	c := m.enter(m.pair[0], "David")
	m.waitForMedia([]driver.Member{c}, m.all())
	m.Logf("%s joins %s and %s late: audio and video of both after %s", c.Dialect, m.a.Dialect, m.b.Dialect, time.Since(begin).Round(time.Millisecond))
	m.waitForMedia(m.all(), []driver.Member{c})
	m.leaveAndClose(c)
}
