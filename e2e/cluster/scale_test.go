//go:build long && !race

package cluster

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

var (
	scaleNodes    = flag.Int("scale.nodes", 7, "processes in TestScale")
	scaleMeeting  = flag.Int("scale.meeting", 3, "nodes with a participant in TestScale")
	scaleDuration = flag.Duration("scale.duration", 10*time.Second, "length of the meeting in TestScale")
)

func (c *testCluster) sumMetric(name string) (sum int) {
	for _, n := range c.nodes {
		sum += n.metric(name)
	}
	return sum
}

// measureCPU returns a function that reports the nodes' mean CPU use since the call, in percent of a core.
func (c *testCluster) measureCPU(nodes []*node) func() float64 {
	ticks := func() (sum int) { // of 10 ms
		for _, n := range nodes {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.cmd.Process.Pid))
			if err != nil {
				c.Fatal(err)
			}
			for _, field := range strings.Fields(string(stat))[13:15] { // utime, stime
				used, _ := strconv.Atoi(field)
				sum += used
			}
		}
		return sum
	}
	before, began := ticks(), time.Now()
	return func() float64 { return float64(ticks()-before) / time.Since(began).Seconds() / float64(len(nodes)) }
}

// TestScale measures the CPU use of an idle cluster and of one with a meeting. It fails if a link breaks, a node
// becomes unready, or the meeting is disturbed.
func TestScale(t *testing.T) {
	size, used := *scaleNodes, *scaleMeeting
	if used < 2 || used >= size {
		t.Fatal("-scale.meeting must be at least 2 and less than -scale.nodes")
	}
	c, began := newTestCluster(t), time.Now()
	for i := range size {
		c.add(fmt.Sprint("n", i), "DRAGOMAN_MEDIA_MAX_SPEAKERS=0", "DRAGOMAN_RELAY_MAX_SPEAKERS=0") // all participants talk
	}
	for _, n := range c.nodes {
		c.until(n.name+" has all links", func() bool {
			return n.metric("cluster_members") == size && n.metric("cluster_links_down")+n.metric("cluster_links_detoured") == 0
		})
	}
	t.Logf("%d nodes formed a cluster in %s", size, time.Since(began).Round(time.Second))
	failed := c.sumMetric("cluster_links_failed_total")
	<-time.After(min(*scaleDuration, 20*time.Second)) // gossip spreads the link counts
	idle := c.measureCPU(c.nodes)
	<-time.After(min(*scaleDuration, time.Minute))
	t.Logf("idle: %.2f %% of a core per node", idle())

	c.nodes[0].do(http.MethodPost, "rooms", map[string]any{"id": "meeting"})
	var people []*person
	for _, n := range c.nodes[:used] {
		p := &person{d: dialect(t, "livekit"), at: n, room: "meeting"}
		o := driver.Options{Addr: n.ports.HTTP, Path: "/livekit", Name: "At " + n.name, Media: synth.Config{Sparse: true, FewCodecs: true}}
		p.Member = driver.Member{Name: o.Name, Dialect: p.d.Name, Driver: p.d.New(o)}
		c.Cleanup(p.Close)
		c.do(p.Name+" joins", p.joinAndPublish)
		people = append(people, p)
	}
	c.waitForMedia(people)
	with, others := c.measureCPU(c.nodes[:used]), c.measureCPU(c.nodes[used:])
	for i, end := 0, time.Now().Add(*scaleDuration); time.Now().Before(end); i++ {
		p, text := people[i%used], fmt.Sprint("message ", i)
		c.say(p, text)
		c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: text})
		c.expectHealthy()
		<-time.After(5 * time.Second)
	}
	t.Logf("meeting: %.2f %% per node with a participant, %.2f %% per other node", with(), others())
	c.waitForMedia(people)
	for _, p := range people {
		c.expectCount(people, driver.Sight{What: driver.Left, Who: p.Name}, 0)
	}
	if n := c.sumMetric("cluster_links_failed_total") - failed; n > 0 {
		t.Errorf("%v links failed", n)
	}
}

// expectHealthy checks that all nodes are ready and not degraded.
func (c *testCluster) expectHealthy() {
	for _, n := range c.nodes {
		r, err := http.Get("http://" + n.ports.Admin + "/readyz")
		if err != nil {
			c.Fatal(err)
		}
		if text, _ := io.ReadAll(r.Body); string(text) != "ok\n" {
			c.Errorf("%s: %s", n.name, text)
		}
		r.Body.Close()
	}
}
