//go:build long

package livekit

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// stage holds a test's context and its helpers for LiveKit servers, nodes and participants.
type stage struct {
	*testing.T
	ctx context.Context
}

func newStage(t *testing.T) *stage {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*testkit.Timeout)
	t.Cleanup(cancel)
	return &stage{T: t, ctx: ctx}
}

// peering returns settings that federate all rooms of a node with the rooms of the same name on a server.
func peering(s *livekittest.Server, name string, edit ...func(*livekit.Settings)) livekit.Settings {
	p := livekit.DefaultSettings()
	p.Name, p.URL, p.Key, p.Secret, p.Rooms = name, s.URL(), livekittest.Key, bridge.Secret(s.Secret()), []string{"*"}
	for _, f := range edit {
		f(&p)
	}
	return p
}

// peered returns a config edit that applies the settings.
func peered(all ...livekit.Settings) func(*config.Config) {
	return func(c *config.Config) { c.LiveKit = all }
}

// enter joins a participant of a dialect at a node's address.
func (s *stage) enter(addr string, dialect, room, name string, edit ...func(*driver.Options)) driver.Member {
	s.Helper()
	d, ok := driver.Lookup(dialect)
	if !ok {
		s.Fatalf("no dialect %s", dialect)
	}
	o := driver.Options{Addr: addr, Path: "/" + dialect, Name: name}
	for _, f := range edit {
		f(&o)
	}
	o.Media = cheap(o.Media)
	return s.join(driver.Member{Driver: d.New(o), Name: name, Dialect: dialect}, room)
}

// cheap reduces the devices' output, unless the test needs layers or audio levels.
func cheap(c synth.Config) synth.Config {
	c.FewCodecs = true
	if !c.Simulcast && c.Level == 0 {
		c.Sparse, c.FPS = true, 8
	}
	return c
}

// enterAt is like enter, for an in-process node.
func (s *stage) enterAt(n *node.Node, dialect, room, name string, edit ...func(*driver.Options)) driver.Member {
	s.Helper()
	addr, _ := n.Place(dialect)
	return s.enter(addr, dialect, room, name, edit...)
}

// guest joins a participant at a LiveKit server.
func (s *stage) guest(lk *livekittest.Server, room, name string, o livekittest.JoinOptions) (driver.Member, *livekittest.Client) {
	s.Helper()
	if !o.NoLevels {
		o.Media = cheap(o.Media)
	}
	g := New(lk, name, o)
	m := s.join(driver.Member{Driver: g, Name: name, Dialect: Dialect}, room)
	return m, g.Client()
}

func (s *stage) join(m driver.Member, room string) driver.Member {
	s.Helper()
	s.Cleanup(m.Close)
	s.do(m.Name+" joins", func(ctx context.Context) error {
		if err := m.Join(ctx, room, bridge.NoRole); err != nil {
			return err
		}
		return m.Publish(ctx, bridge.Camera)
	})
	return m
}

func (s *stage) do(what string, f func(ctx context.Context) error) {
	s.Helper()
	s.within(testkit.Timeout, what, f)
}

// within is like do with a custom timeout, and returns the time taken.
func (s *stage) within(most time.Duration, what string, f func(ctx context.Context) error) time.Duration {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, most)
	defer cancel()
	begin := time.Now()
	if err := f(ctx); err != nil {
		s.Fatalf("%s: %v", what, err)
	}
	return time.Since(begin)
}

// until polls met until it returns nil.
func (s *stage) until(most time.Duration, what string, met func() error) time.Duration {
	s.Helper()
	return s.within(most, what, func(ctx context.Context) error {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for {
			err := met()
			if err == nil {
				return nil
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return errors.Join(ctx.Err(), err)
			}
		}
	})
}

// waitForMedia waits until all listeners receive audio and video from all speakers.
func (s *stage) waitForMedia(listeners, speakers []driver.Member) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, testkit.Timeout)
	defer cancel()
	m := driver.Look(ctx, listeners, speakers)
	s.Logf("\n%s", m)
	if err := m.Err(); err != nil {
		s.Fatal(err)
	}
}

// saw waits until a participant has received an event.
func (s *stage) saw(m driver.Member, what driver.Sight) {
	s.Helper()
	s.do(fmt.Sprintf("%s waits for event: %s", m.Name, what), func(ctx context.Context) error { return m.Saw(ctx, what) })
}

// expectCount checks how many matching events a participant has received.
func (s *stage) expectCount(m driver.Member, what driver.Sight, want int) {
	s.Helper()
	s.do("count", func(ctx context.Context) error {
		got, err := m.Times(ctx, what)
		if err == nil && got != want {
			s.Errorf("%s received %d events \"%s\", want %d", m.Name, got, what, want)
		}
		return err
	})
}

// people returns the sorted names of a room's participants, as a node reports them.
func (s *stage) people(root, room string) ([]string, error) {
	var r admin.Room
	err := node.Operator(root).Do(s.ctx, http.MethodGet, "/api/v1/rooms/"+room, nil, &r)
	var names []string
	for _, p := range r.Participants {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return names, err
}

// waitForRoster waits until the nodes report exactly these participants in a room.
func (s *stage) waitForRoster(most time.Duration, roots []string, room string, names ...string) time.Duration {
	s.Helper()
	slices.Sort(names)
	return s.until(most, "all nodes list the expected participants", func() error {
		for _, root := range roots {
			seen, err := s.people(root, room)
			if err != nil {
				return err
			}
			if !slices.Equal(seen, names) {
				return fmt.Errorf("%s lists %q, want %q", root, seen, names)
			}
		}
		return nil
	})
}

// peeringStatus returns the status of a room's peering on the node at root.
func (s *stage) peeringStatus(root, room, server string) (p admin.Peering, err error) {
	var of struct{ Nodes []admin.Node }
	var out struct{ Peerings []admin.Peering }
	err = errors.Join(node.Operator(root).Do(s.ctx, http.MethodGet, "/api/v1/nodes", nil, &of), node.Operator(root).Do(s.ctx, http.MethodGet, "/api/v1/peerings", nil, &out))
	self := func(node string) bool { // outside a cluster, a peering names no node
		return node == "" || slices.ContainsFunc(of.Nodes, func(n admin.Node) bool { return n.Self && (n.Name == node || n.ID == node) })
	}
	for _, p := range out.Peerings {
		if p.Room == room && p.Server == server && self(p.Node) {
			return p, err
		}
	}
	return p, errors.Join(err, fmt.Errorf("no peering of %s with %s in %+v", room, server, out.Peerings))
}

// rate measures for one second how fast a byte count grows.
func (s *stage) rate(count func() uint64) uint64 {
	s.Helper()
	begin, before := time.Now(), count()
	timer := time.NewTimer(time.Second)
	defer timer.Stop()
	<-timer.C
	return uint64(float64(count()-before) / time.Since(begin).Seconds())
}

// waitRateBelow waits until a count grows by less than limit bytes per second.
func (s *stage) waitRateBelow(most time.Duration, what string, limit uint64, count func() uint64) {
	s.Helper()
	s.waitRateBetween(most, what, 0, limit, count)
}

// waitRateAbove waits until a count grows by at least least bytes per second.
func (s *stage) waitRateAbove(what string, least uint64, count func() uint64) {
	s.Helper()
	s.waitRateBetween(testkit.Timeout, what, least, math.MaxUint64, count)
}

// waitRateBetween waits for a rate within bounds. It retries, because any one second may include a stall or the
// burst after one.
func (s *stage) waitRateBetween(most time.Duration, what string, least, limit uint64, count func() uint64) {
	s.Helper()
	var last uint64
	took := s.until(most, what, func() error {
		if last = s.rate(count); last < least || last >= limit {
			return fmt.Errorf("%d bytes a second", last)
		}
		return nil
	})
	s.Logf("%s: %d bytes a second after %s", what, last, took.Round(100*time.Millisecond))
}
