//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// listener is a participant that counts the audio packets of each sender, on all its peer connections.
type listener struct {
	*person
	mu    sync.Mutex
	heard map[uint32]int
}

func (l *listener) count(source uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heard[source]++
}

func (l *listener) counts() map[uint32]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.heard)
}

// joinTwelve joins two clients of each dialect, one on each node. The second has the quirks of another real client.
// k3k's are both Mustang, because the web client changes rooms by itself.
func (c *testCluster) joinTwelve(room string, nodes ...*node) (all []*listener) {
	for _, d := range driver.Dialects() {
		for i, n := range nodes {
			l := &listener{person: &person{d: d, at: n, room: room}, heard: map[uint32]int{}}
			o := driver.Options{
				Addr: n.ports.HTTP, Path: "/" + d.Name, Name: fmt.Sprint(d.Name, i),
				Media: synth.Config{Sparse: true, FewCodecs: true, FPS: 4, OnAudio: l.count},
			}
			if (i > 0 || d.Name == "k3k") && len(d.Habits) > 0 && !d.Habits[0].WaitsToBeCalled {
				o.Habit = d.Habits[0].Name
			}
			l.Member = driver.Member{Name: o.Name, Dialect: d.Name, Driver: d.New(o)}
			c.Cleanup(l.Close)
			c.do(l.Name+" joins", func(ctx context.Context) error { return l.joinAndPublish(ctx) })
			all = append(all, l)
		}
	}
	return all
}

// split opens three breakout rooms, each with four dialects and both nodes, and returns their members.
func (c *testCluster) split(at *node, room string, all []*listener) (groups [][]*listener) {
	open := admin.OpenBreakouts{Groups: make([]admin.GroupSpec, 3)}
	groups = make([][]*listener, len(open.Groups))
	for i, l := range all {
		var id bridge.ParticipantID
		if err := id.UnmarshalText([]byte(at.id(room, l.Name))); err != nil {
			c.Fatal(err)
		}
		g := i % len(groups)
		open.Groups[g].Participants, groups[g] = append(open.Groups[g].Participants, id), append(groups[g], l)
	}
	at.do(http.MethodPost, "rooms/"+room+"/breakouts", open)
	c.waitForGroups(at, room, 0, 4, 4, 4)
	return groups
}

// waitForGroups waits until the main room and the groups have the given numbers of participants.
func (c *testCluster) waitForGroups(at *node, room string, want ...int) {
	c.Helper()
	c.until(fmt.Sprint("the rooms have ", want), func() bool {
		var b admin.Breakouts
		err := at.call(http.MethodGet, "rooms/"+room+"/breakouts", nil, &b)
		have := []int{len(b.Main)}
		for _, g := range b.Groups {
			have = append(have, len(g.Participants))
		}
		return err == nil && slices.Equal(have, want)
	})
}

// waitForAudio waits until every participant has received more packets from each other member of its group. It returns
// the number of packets that each received meanwhile from any other participant.
func (c *testCluster) waitForAudio(groups [][]*listener, packets int) (foreign map[string]int) {
	c.Helper()
	before := map[*listener]map[uint32]int{}
	for _, l := range slices.Concat(groups...) {
		before[l] = l.counts()
	}
	var missing []string
	defer func() {
		if len(missing) > 0 {
			c.Logf("no audio for: %v", missing)
		}
	}()
	c.within(30*time.Second, "all hear their group", func() bool {
		missing, foreign = nil, map[string]int{}
		for _, group := range groups {
			for _, l := range group {
				now := l.counts()
				for _, mate := range group {
					if s := mate.Source(); mate != l && now[s] < before[l][s]+packets {
						missing = append(missing, l.Name+" from "+mate.Name)
					}
					delete(now, mate.Source())
				}
				for s, n := range now {
					if n > before[l][s] {
						foreign[l.Name] += n - before[l][s]
					}
				}
			}
		}
		return len(missing) == 0
	})
	return foreign
}

// expectGroups checks that every participant hears and sees its group, and hears no other participant.
func (c *testCluster) expectGroups(groups ...[]*listener) {
	c.Helper()
	start := time.Now()
	c.waitForAudio(groups, 5)
	c.Logf("all hear their group after %s", time.Since(start).Round(time.Millisecond))
	if foreign := c.waitForAudio(groups, 30); len(foreign) > 0 {
		c.Errorf("audio packets from other rooms: %v", foreign)
	}
	for _, group := range groups {
		var people []*person
		for _, l := range group {
			people = append(people, l.person)
		}
		c.waitForMedia(people)
	}
}

// TestBreakouts splits twelve clients of all dialects on two nodes into three groups, and recalls them. Each audio
// packet carries its sender's id. A third node owns the room, and is killed while the groups meet for the second time.
func TestBreakouts(t *testing.T) {
	const room = "class"
	c := newTestCluster(t)
	for i := range 3 { // by default only the loudest microphones are forwarded
		c.add(fmt.Sprint("n", i), "DRAGOMAN_MEDIA_MAX_SPEAKERS=0", "DRAGOMAN_RELAY_MAX_SPEAKERS=0")
	}
	c.waitForCluster()
	c.nodes[0].do(http.MethodPost, "rooms", admin.Spec{ID: room})
	owner := c.owner(room)
	edges := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == owner })
	all := c.joinTwelve(room, edges...)
	recall := func() {
		edges[0].do(http.MethodDelete, "rooms/"+room+"/breakouts", nil)
		c.waitForGroups(edges[0], room, len(all))
		c.expectGroups(all)
	}
	c.expectGroups(all)
	c.expectGroups(c.split(edges[0], room, all)...)
	recall()

	slices.Reverse(all[:7])
	groups := c.split(owner, room, all) // the groups then run on that node too
	c.expectGroups(groups...)
	owner.signal(syscall.SIGKILL)
	c.until("the room has another owner", func() bool { return len(edges[0].list()) == 2 && len(edges[1].list()) == 2 })
	c.waitForGroups(edges[1], room, 0, 4, 4, 4)
	c.expectGroups(groups...)
	recall()
	for _, l := range all {
		c.expectCount([]*person{l.person}, driver.Sight{What: driver.Gone}, 0)
	}
}
