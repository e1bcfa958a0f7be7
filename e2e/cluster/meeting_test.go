//go:build long && !race

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
)

// TestMeeting spreads one client of each dialect over three nodes. All see each other join, receive each other's
// chat messages, and see a kick and a leave exactly once.
func TestMeeting(t *testing.T) {
	c := startThreeNodes(t)
	people := c.spread("meeting")
	c.waitForRoster(testkit.Timeout, "meeting", names(people)...)
	for _, p := range people {
		c.waitForEvent(people, driver.Sight{What: driver.Came, Who: p.Name})
	}
	c.waitForMedia(people)
	for _, p := range talkers(people) {
		c.say(p, "words of "+p.Name)
	}
	for _, p := range talkers(people) {
		s := driver.Sight{What: driver.Said, Who: p.Name, Text: "words of " + p.Name}
		c.waitForEvent(people, s)
		c.expectCount(people, s, 1)
	}
	c.checkLock(people)

	out := people[len(people)-1]
	c.nodes[1].do(http.MethodPost, "rooms/meeting/kick", map[string]any{"participant": c.nodes[2].id("meeting", out.Name)})
	c.do("kicked", func(ctx context.Context) error { return out.Saw(ctx, driver.Sight{What: driver.ThrownOut}) })
	out.Close()
	people = without(people, out)
	gone := people[0]
	c.waitForEvent(people, driver.Sight{What: driver.Left, Who: out.Name})
	c.do("leave", gone.Leave)
	people = people[1:]
	c.waitForEvent(people, driver.Sight{What: driver.Left, Who: gone.Name})
	c.waitForRoster(testkit.Timeout, "meeting", names(people)...)
	c.expectCount(people, driver.Sight{What: driver.Left, Who: out.Name}, 1)
	c.expectCount(people, driver.Sight{What: driver.Left, Who: gone.Name}, 1)
	c.expectCount(people, driver.Sight{What: driver.Left, Who: people[0].Name}, 0)
}

// checkLock checks that a room locked on one node is locked on all nodes.
func (c *testCluster) checkLock(people []*person) {
	c.Helper()
	c.nodes[0].do(http.MethodPost, "rooms/meeting/lock", map[string]any{"on": true})
	for i, p := range people {
		n := c.nodes[(i+1)%len(c.nodes)]
		x := p.d.New(driver.Options{Addr: n.ports.HTTP, Path: "/" + p.d.Name, Name: "Late"})
		ctx, cancel := context.WithTimeout(c.Context(), testkit.Timeout)
		err := x.Join(ctx, "meeting", bridge.NoRole)
		if err == nil && p.d.JoinsByMedia {
			err = x.Publish(ctx, bridge.Camera)
		}
		if _, ok := errors.AsType[*driver.Refused](err); !ok {
			c.Errorf("%s was not refused by a locked room on %s: %v", p.d.Name, n.name, err)
		}
		cancel()
		x.Close()
	}
	c.nodes[2].do(http.MethodPost, "rooms/meeting/lock", map[string]any{"on": false})
}

// joinNine joins three participants on each node.
func (c *testCluster) joinNine(room string) (people []*person) {
	c.Helper()
	all := driver.Dialects()
	for i := range 9 {
		d := all[i%len(all)]
		people = append(people, c.enter(c.nodes[i/3], d, room, fmt.Sprintf("P%d %s", i, d.Name)))
	}
	c.waitForRoster(testkit.Timeout, room, names(people)...)
	return people
}

// TestOwnerDies kills the node that owns a room of nine. The participants on the other nodes keep receiving each
// other's media, and the room recovers within ten seconds with no duplicate participants and no lost chat
// messages.
func TestOwnerDies(t *testing.T) {
	c := startThreeNodes(t)
	people := c.joinNine("meeting")
	owner := c.owner("meeting")
	var before []string
	for round := range 5 {
		for _, p := range talkers(people) {
			if p.at != owner {
				text := fmt.Sprintf("line %d of %s", round, p.Name)
				c.say(p, text)
				before = append(before, text)
			}
		}
	}
	c.waitForMedia(people)
	everybody := people
	people = slices.DeleteFunc(slices.Clone(people), func(p *person) bool { return p.at == owner })
	longest := c.measureVideoGaps(people)
	owner.signal(syscall.SIGKILL)
	took := c.waitForRoster(10*time.Second, "meeting", names(people)...)
	t.Logf("the room recovered after %s", took.Round(time.Millisecond))
	gap := longest()
	t.Logf("the longest video gap was %s", gap.Round(time.Millisecond))
	if gap >= took {
		t.Error("media was interrupted until the room recovered")
	}
	c.waitForMedia(people)
	for _, p := range talkers(people) {
		c.say(p, "afterwards, "+p.Name)
		c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: "afterwards, " + p.Name})
	}
	for _, text := range before {
		for _, p := range people { // a sender does not receive its own messages
			if own := text[len("line 0 of "):]; p.Name != own {
				c.waitForEvent([]*person{p}, driver.Sight{What: driver.Said, Text: text})
				c.expectCount([]*person{p}, driver.Sight{What: driver.Said, Text: text}, 1)
			}
		}
	}
	for _, p := range everybody {
		left := 0
		if p.at == owner {
			left = 1
		}
		c.expectCount(people, driver.Sight{What: driver.Left, Who: p.Name}, left)
		c.expectCount(people, driver.Sight{What: driver.Came, Who: p.Name}, 1)
	}
	late := c.enter(people[0].at, dialect(t, "ahoy"), "meeting", "Late")
	c.waitForEvent(people, driver.Sight{What: driver.Came, Who: "Late"})
	c.waitForRoster(testkit.Timeout, "meeting", append(names(people), late.Name)...)
}

// TestRollingDrain drains and restarts all nodes, one after another. Each disconnected client rejoins on another
// node, and no participant is lost.
func TestRollingDrain(t *testing.T) {
	c := startThreeNodes(t)
	people := c.spread("meeting")
	c.waitForRoster(testkit.Timeout, "meeting", names(people)...)
	for i, n := range c.nodes {
		n.signal(syscall.SIGTERM)
		next := c.nodes[(i+1)%len(c.nodes)]
		for j, p := range people {
			if p.at == n {
				if p.Shows(driver.Gone) {
					c.do(p.Name+" is disconnected", func(ctx context.Context) error { return p.Saw(ctx, driver.Sight{What: driver.Gone}) })
				}
				p.Close()
				people[j] = c.enter(next, p.d, "meeting", fmt.Sprint("Of ", p.Dialect, " again ", i))
			}
		}
		c.within(testkit.Timeout, n.name+" ends", func() bool {
			select {
			case <-n.cmd.Exited:
				return true
			default:
				return false
			}
		})
		if code := n.cmd.ProcessState.ExitCode(); code != 0 {
			t.Errorf("%s exited with code %d", n.name, code)
		}
		c.waitForRoster(testkit.Timeout, "meeting", names(people)...)
		for _, p := range people { // no participant still in the room was reported as having left
			c.expectCount(people, driver.Sight{What: driver.Left, Who: p.Name}, 0)
		}
		n.extra = []string{"DRAGOMAN_CLUSTER_SEEDS=" + next.ports.Gossip}
		n.start()
		c.waitForCluster()
	}
	for _, p := range talkers(people) {
		c.say(p, "still here, "+p.Name)
		c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: "still here, " + p.Name})
	}
	c.waitForMedia(people)
}

// TestSecondSignal checks that a second SIGTERM skips the rest of the drain.
func TestSecondSignal(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	a, b := c.add("a"), c.add("b", "DRAGOMAN_DRAIN_TIMEOUT=1h")
	c.waitForCluster()
	ann := c.enter(a, dialect(t, "ahoy"), "meeting", "Ann")
	c.enter(b, dialect(t, "k3k"), "meeting", "Ben")
	b.signal(syscall.SIGTERM)
	c.until("it drains", func() bool { return c.owner("meeting") == a && len(a.list()) == 2 && a.list()[1].State == "draining" })
	b.signal(syscall.SIGTERM)
	took := c.within(10*time.Second, "it ends", func() bool { return len(c.live()) == 1 })
	t.Logf("ended after %s", took.Round(time.Millisecond))
	c.waitForEvent([]*person{ann}, driver.Sight{What: driver.Left, Who: "Ben"})
	c.waitForRoster(testkit.Timeout, "meeting", "Ann")
}
