//go:build long && !race

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/pion/transport/v5/stdnet"

	"dragoman/e2e/driver"
	"dragoman/e2e/testkit/measure"
	"dragoman/media/synth"
)

// smallNode is the CPU quota of the nodes that get too many clients, in cores.
const smallNode = 0.2

// confinedNode is a node with a CPU quota.
type confinedNode struct {
	*node
	quotaFile string
}

func (n confinedNode) setQuota(cores float64) {
	const period = 100_000 // the default, in µs
	n.t.check(os.WriteFile(n.quotaFile, fmt.Append(nil, int(cores*period)), 0))
}

// addConfined starts a node, and then gives it a CPU quota in a new cgroup. That needs root.
func (c *testCluster) addConfined(name string, cores float64, extra ...string) confinedNode {
	c.Helper()
	root, file, weight := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "cpu.shares"
	if _, err := os.Stat(filepath.Join(root, file)); err != nil { // cgroup v2
		root, file, weight = "/sys/fs/cgroup", "cpu.max", "cpu.weight"
	}
	group, err := os.MkdirTemp(root, "dragoman-test-")
	c.check(err)
	c.Cleanup(func() { c.check(os.Remove(group)) }) // after the node has exited
	env := []string{fmt.Sprint("DRAGOMAN_LOAD_CORES=", cores), "DRAGOMAN_LOG_LEVEL=warn", "DRAGOMAN_TRANSCRIPTS_LIVE=false"}
	n := confinedNode{c.add(name, append(env, extra...)...), filepath.Join(group, file)}
	c.check(os.WriteFile(filepath.Join(group, weight), []byte("10000"), 0)) // the clients must not starve the node
	n.setQuota(cores)
	c.check(os.WriteFile(filepath.Join(group, "cgroup.procs"), fmt.Append(nil, n.cmd.Process.Pid), 0))
	return n
}

// timedCall is a call of two that counts the audio packets that arrive within 300 ms.
type timedCall struct {
	people []*person
	timely atomic.Int64
}

func (c *testCluster) startTimedCall(n *node) *timedCall {
	call := &timedCall{}
	media := synth.Config{Bitrate: 1_000_000, Follow: true, Departures: &synth.Departures{}, OnDelay: func(kind string, d time.Duration) {
		if kind == "audio" && d <= 300*time.Millisecond {
			call.timely.Add(1)
		}
	}}
	for _, name := range []string{"Ann", "Ben"} {
		p := c.newCaller(n, "call-"+n.name, "ahoy", driver.Options{Name: name, Media: media})
		c.do(name+" joins", p.joinAndPublish)
		call.people = append(call.people, p)
	}
	c.waitForMedia(call.people)
	return call
}

// minTimelyAudio is the percentage of each call's audio that must arrive in time.
const minTimelyAudio = 98

// expectTimelyAudio checks the calls' audio during the next 40 s.
func (c *testCluster) expectTimelyAudio(run *measure.Run, calls ...*timedCall) {
	run.AtLeast("percent of timely audio", c.measureTimelyAudio(40*time.Second, calls...), minTimelyAudio)
}

// measureTimelyAudio returns the percentage of the worst call during the next period.
func (c *testCluster) measureTimelyAudio(period time.Duration, calls ...*timedCall) float64 {
	worst := 100.0
	start := time.Now()
	for _, call := range calls {
		call.timely.Store(0)
	}
	<-time.After(period)
	for _, call := range calls {
		percent := 100 * float64(call.timely.Load()) / float64(2*time.Since(start)/synth.SoundGap)
		c.Logf("%s: %.1f %% of the audio arrived in time", call.people[0].room, percent)
		worst = min(worst, percent)
	}
	return worst
}

// newCrowdMember returns the ith client of meetings of four. It discards its incoming media, to spare the host.
// With a bitrate of 0, it also sends little.
func (c *testCluster) newCrowdMember(n *node, i, bitrate int) *person {
	network, err := stdnet.NewNet()
	c.check(err)
	feedback := regexp.MustCompile(`(?m)^a=.*transport-(wide-)?cc.*\n`)
	media := synth.Config{
		Bitrate: bitrate, Sparse: bitrate == 0, Follow: true,
		Net: withoutRTP{network}, Munge: func(sdp string) string { return feedback.ReplaceAllString(sdp, "") },
	}
	dialects := []string{"ahoy", "nkmedia", "k3k", "livekit", "asn"}
	return c.newCaller(n, fmt.Sprint("meeting-", i/4), dialects[i/4%len(dialects)], driver.Options{Name: fmt.Sprint("Participant ", i), Media: media})
}

// The clients of a large node arrive at two small ones within 5 s.
func TestClientsOfACrashedNodeSpareRunningCalls(t *testing.T) { measure.Row(t, measureCrashedNode) }

func measureCrashedNode(run *measure.Run) {
	const clients = 112
	c := newTestCluster(run.T)
	c.binary = run.Previous
	small := []*node{c.addConfined("n0", smallNode).node, c.addConfined("n1", smallNode).node}
	c.waitForCluster()
	calls := []*timedCall{c.startTimedCall(small[0]), c.startTimedCall(small[1])}
	large := c.addConfined("n2", 1, "DRAGOMAN_LOAD_CORES=-1").node
	c.waitForCluster()
	var crowd []*person
	for i := range clients {
		crowd = append(crowd, c.newCrowdMember(large, i, 0))
		c.do("a client joins the large node", crowd[i].joinAndPublish)
	}
	// Meanwhile, the joins leave the load's mean.
	run.Control("audio is timely before the crash", c.measureTimelyAudio(10*time.Second, calls...) >= minTimelyAudio)
	large.signal(syscall.SIGKILL)

	var joins sync.WaitGroup
	var admitted, refused atomic.Int64
	for i, was := range crowd {
		p := c.newCrowdMember(small[i/4%2], i, 1_000_000)
		joins.Go(func() {
			was.Close()
			<-time.After(time.Duration(i) * 5 * time.Second / clients)
			ctx, cancel := context.WithTimeout(c.Context(), 30*time.Second)
			defer cancel()
			err := p.joinAndPublish(ctx)
			if err == nil {
				admitted.Add(1)
			} else if _, ok := errors.AsType[*driver.Refused](err); ok {
				refused.Add(1)
			} else {
				c.Errorf("%s of %s is neither admitted nor refused: %v", p.Name, p.Dialect, err)
			}
		})
	}
	c.expectTimelyAudio(run, calls...)
	joins.Wait()
	c.Logf("%d clients were admitted and %d refused", admitted.Load(), refused.Load())
	percent := c.measureCPU(small)
	<-time.After(3 * time.Second)
	load := percent() / 100 / smallNode
	c.Logf("the nodes' load is %.2f", load)
	run.AtLeast("admitted clients", float64(admitted.Load()), 8)
	run.AtLeast("the nodes' load", load, 0.4)
	if refused.Load() == 0 {
		c.Error("the nodes should refuse the clients that do not fit")
	}
}

// The node loses CPU time that its participants need, and does not know that: load.cores stays the same.
func TestOverloadedNodeKeepsAudioAndRecovers(t *testing.T) { measure.Row(t, measureOverload) }

func measureOverload(run *measure.Run) {
	const limit = "load_video_limit_bytes_per_second"
	c := newTestCluster(run.T)
	c.binary = run.Previous
	n := c.addConfined("n0", 1)
	call := c.startTimedCall(n.node)
	for i := range 24 {
		p := c.newCrowdMember(n.node, i, 2_200_000)
		p.room = fmt.Sprint("meeting-", i/8)
		c.do("a client joins", p.joinAndPublish)
	}
	<-time.After(5 * time.Second) // for the remaining handshakes
	percent := c.measureCPU([]*node{n.node})
	run.Control("audio is timely before the overload", c.measureTimelyAudio(3*time.Second, call) >= minTimelyAudio)
	needed := percent() / 100
	c.Logf("the meetings need %.2f cores", needed)
	n.setQuota(needed / 2)
	var audio sync.WaitGroup
	defer audio.Wait()
	audio.Go(func() { c.expectTimelyAudio(run, call) })
	c.within(40*time.Second, "the metric shows the overload", func() bool { // the node lifts the limit from time to time
		<-time.After(3 * time.Second)
		return n.metric(limit) > 0
	})
	audio.Wait()
	n.setQuota(1)
	c.Logf("the limit ended after %s", c.within(80*time.Second, "the limit ends", func() bool {
		<-time.After(time.Second) // reading the metrics costs CPU time
		return n.metric(limit) == 0
	}))
	longestGap := c.measureVideoGaps(call.people)
	<-time.After(3 * time.Second)
	run.AtMost("seconds of the longest gap in video", longestGap().Seconds(), 1)
}
