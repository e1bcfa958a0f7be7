package link

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// clockSession is a session whose heartbeats have chosen arrival times.
type clockSession struct {
	heartbeat
	log bytes.Buffer
	now time.Time
}

func newClockSession() *clockSession {
	s := &clockSession{now: time.Unix(1_800_000_000, 0)}
	p := &peer{Peer: Peer{ID: "n2"}, direct: &session{}}
	p.direct.peer = p
	s.live = p.direct
	s.mesh = &Mesh{cfg: Config{Beat: time.Second, Log: slog.New(slog.NewTextHandler(&s.log, nil))}, peers: map[bridge.NodeID]*peer{"n2": p}}
	return s
}

// run receives n heartbeats on time, from a clock that is ahead by the given duration.
func (s *clockSession) run(n int, ahead time.Duration) {
	for range n {
		s.now = s.now.Add(time.Second)
		s.compareClocks(Beat{At: s.now.Add(ahead).UnixMilli()}, s.now)
	}
}

// freeze receives n heartbeats from the start of a pause at its end.
func (s *clockSession) freeze(pause time.Duration, n int, ahead time.Duration) {
	sent := s.now.Add(ahead)
	s.now = s.now.Add(pause)
	for range n {
		sent, s.now = sent.Add(time.Second), s.now.Add(time.Millisecond)
		s.compareClocks(Beat{At: sent.UnixMilli()}, s.now)
	}
}

func (s *clockSession) check(t *testing.T, step string, lines int, ahead time.Duration) {
	t.Helper()
	if n, got := strings.Count(s.log.String(), "remote_node=n2"), s.mesh.Stats().Skew; n != lines || got != ahead.Abs() {
		t.Errorf("%s: %d warnings and a skew of %s, want %d and %s\n%s", step, n, got, lines, ahead.Abs(), &s.log)
	}
}

// Clock skew in either direction is logged once, and again only after the clocks have agreed in between.
func TestClockSkewWarning(t *testing.T) {
	s := newClockSession()
	for _, c := range []struct {
		ahead time.Duration
		lines int
	}{{time.Second, 0}, {-10 * time.Minute, 1}, {-10 * time.Minute, 1}, {0, 1}, {time.Minute, 2}, {-MaxSkew, 2}, {-6 * time.Second, 3}} {
		s.run(2*skewSamples, c.ahead)
		s.check(t, c.ahead.String(), c.lines, c.ahead)
	}
	for range 2 * skewSamples {
		s.now = s.now.Add(time.Second)
		s.compareClocks(Beat{}, s.now)
	}
	s.check(t, "heartbeats without a timestamp", 3, -6*time.Second)
}

// A frozen receiver reads several old heartbeats, and a frozen sender may send one. Neither changes the skew.
func TestFreezeIsNoClockSkew(t *testing.T) {
	for ahead, lines := range map[time.Duration]int{0: 0, -4 * time.Second: 0, 10 * time.Second: 1, -time.Minute: 1} {
		for _, pause := range []time.Duration{10 * time.Second, time.Minute, 200 * time.Second} {
			for _, waiting := range []int{1, 4} {
				for phase := range skewSamples {
					s, step := newClockSession(), fmt.Sprintf("%s ahead, %d heartbeats wait for %s", ahead, waiting, pause)
					s.run(skewSamples+phase, ahead)
					s.freeze(pause, waiting, ahead)
					s.check(t, step, lines, ahead)
					for range 2 * skewSamples {
						s.run(1, ahead)
						s.check(t, step+", afterwards", lines, ahead)
					}
				}
			}
		}
	}
}

// A process that runs only briefly between freezes reads nothing but old heartbeats, each on a new session.
func TestRepeatedFreezesAreNoClockSkew(t *testing.T) {
	s := newClockSession()
	for range 2 * skewSamples {
		s.heartbeat = heartbeat{mesh: s.mesh, live: s.live}
		s.freeze(time.Minute, 3, 0)
	}
	s.check(t, "freezes", 0, 0)
}
