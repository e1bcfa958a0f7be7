//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

// person is a client connected to a node.
type person struct {
	driver.Member
	d    driver.Dialect
	at   *node
	room string
}

// enter joins a participant to a room through a node.
func (c *testCluster) enter(n *node, d driver.Dialect, room, name string) *person {
	c.Helper()
	p := &person{d: d, at: n, room: room}
	p.Member = driver.Member{Name: name, Dialect: d.Name, Driver: d.New(driver.Options{Addr: n.ports.HTTP, Path: "/" + d.Name, Name: name})}
	c.Cleanup(p.Close)
	c.do(name+" joins", func(ctx context.Context) error { return p.joinAndPublish(ctx) })
	return p
}

func (p *person) joinAndPublish(ctx context.Context) error {
	err := p.Join(ctx, p.room, bridge.NoRole)
	if err == nil && (p.d.JoinsByMedia || !p.at.t.noMedia) {
		err = p.Publish(ctx, bridge.Camera)
	}
	return err
}

// spread joins one client of each dialect, using the nodes in turn.
func (c *testCluster) spread(room string) (all []*person) {
	c.Helper()
	for i, d := range driver.Dialects() {
		all = append(all, c.enter(c.nodes[i%len(c.nodes)], d, room, "Of "+d.Name))
	}
	return all
}

func names(people []*person) (all []string) {
	for _, p := range people {
		all = append(all, p.Name)
	}
	return all
}

func (c *testCluster) do(what string, f func(ctx context.Context) error) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), testkit.Timeout)
	defer cancel()
	if err := f(ctx); err != nil {
		c.Fatalf("%s: %v", what, err)
	}
}

// waitForEvent waits until every participant whose dialect supports an event has received it.
func (c *testCluster) waitForEvent(people []*person, s driver.Sight) {
	c.Helper()
	for _, p := range people {
		if p.Name != s.Who && p.Shows(s.What) {
			c.do(fmt.Sprintf("%s at %s waits for event: %s", p.Name, p.at.name, s), func(ctx context.Context) error { return p.Saw(ctx, s) })
		}
	}
}

// expectCount checks how often each participant whose dialect supports an event has received it.
func (c *testCluster) expectCount(people []*person, s driver.Sight, want int) {
	c.Helper()
	for _, p := range people {
		if p.Name == s.Who || !p.Shows(s.What) {
			continue
		}
		c.do("count", func(ctx context.Context) error {
			got, err := p.Times(ctx, s)
			if err == nil && got != want {
				c.Errorf("%s at %s received %d events \"%s\", want %d", p.Name, p.at.name, got, s, want)
			}
			return err
		})
	}
}

// waitForMedia waits until all participants receive each other's audio and video.
func (c *testCluster) waitForMedia(people []*person) {
	c.Helper()
	var all []driver.Member
	for _, p := range people {
		all = append(all, p.Member)
	}
	ctx, cancel := context.WithTimeout(c.Context(), testkit.Timeout)
	defer cancel()
	matrix := driver.Look(ctx, all, all)
	c.Logf("\n%s", matrix)
	if err := matrix.Err(); err != nil {
		c.Fatal(err)
	}
}

// measureVideoGaps starts measuring the gaps between video packets for all pairs of participants. The returned
// function stops and returns the longest gap.
func (c *testCluster) measureVideoGaps(people []*person) (longest func() time.Duration) {
	ctx, stop := context.WithCancel(c.Context())
	gaps := make([]time.Duration, len(people))
	var all sync.WaitGroup
	for i, p := range people {
		all.Go(func() { gaps[i] = p.longestGap(ctx, without(people, p)) })
	}
	return func() time.Duration {
		stop()
		all.Wait()
		return slices.Max(gaps)
	}
}

// longestGap returns the longest time without a video packet from one of the senders, until ctx is done.
func (p *person) longestGap(ctx context.Context, senders []*person) (longest time.Duration) {
	packets, at := make([]int, len(senders)), make([]time.Time, len(senders))
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		for i, s := range senders {
			_, video, err := p.Received(ctx, s.Name)
			if ctx.Err() != nil {
				return longest
			}
			now := time.Now()
			if at[i].IsZero() || err == nil && video.Packets != packets[i] {
				packets[i], at[i] = video.Packets, now
			}
			longest = max(longest, now.Sub(at[i]))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return longest
		}
	}
}

func (c *testCluster) say(p *person, text string) {
	c.Helper()
	c.do(p.Name+" says", func(ctx context.Context) error { return p.Say(ctx, "", text) })
}

// without returns all participants except one.
func without(people []*person, one *person) (rest []*person) {
	for _, p := range people {
		if p != one {
			rest = append(rest, p)
		}
	}
	return rest
}

// talkers returns the participants whose dialect has chat.
func talkers(people []*person) (all []*person) {
	for _, p := range people {
		if !p.d.NoChat {
			all = append(all, p)
		}
	}
	return all
}

func dialect(t testing.TB, name string) driver.Dialect {
	t.Helper()
	d, ok := driver.Lookup(name)
	if !ok {
		t.Fatalf("no dialect %s", name)
	}
	return d
}
