//go:build long

package guards

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	realnode "dragoman/e2e/node"
)

func TestFederationWithLiveKit(t *testing.T) {
	testFederation(t, site{door: livekittest.Start(t, livekittest.Options{}).Door()})
}

func TestTranscriptionChatWithLiveKit(t *testing.T) {
	testTranscriptionChat(t, site{door: livekittest.Start(t, livekittest.Options{}).Door()})
}

func TestFederationThroughLiveKit(t *testing.T) {
	testThreeServers(t, site{door: livekittest.Start(t, livekittest.Options{}).Door()})
}

func TestFederationWithPreviousRelease(t *testing.T) {
	testFederation(t, startRelease(t, ""))
}

// The previous release connects to the current one. It passes on the captions of visible agents.
func TestCaptionsFromPreviousRelease(t *testing.T) {
	current := startSite(t)
	previous := startRelease(t, fmt.Sprintf(`livekit: [{name: a, url: %q, key: %s, secret: %s, rooms: ["*"]}]`, current.door.URL, siteKey, siteSecret))
	t.Run("there", func(t *testing.T) { testCaptions(newMeeting(t), previous, current, false) })
	t.Run("here", func(t *testing.T) { testCaptions(newMeeting(t), current, previous, false) })
}

// startRelease starts the previous release, with further lines of configuration.
func startRelease(t *testing.T, more string) site {
	m, dir := newMeeting(t), t.TempDir()
	file := filepath.Join(dir, "dragoman.yaml")
	m.must(os.WriteFile(file, fmt.Appendf(nil, `
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
media: {udp: "127.0.0.1:0", tcp: "127.0.0.1:0"}
sip: {listen: "127.0.0.1:0"}
dialects: [{name: livekit, listen: "127.0.0.1:0", keys: [{key: %s, secret: %s}]}, {name: ahoy, listen: "127.0.0.1:0"}]
%s
`, siteKey, siteSecret, more), 0o600))
	cmd := exec.CommandContext(t.Context(), "../../bin/dragoman-f81e182b", "serve", "--dev", "-c", file)
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	ports := realnode.Serve(t, cmd).Ports
	return site{
		door: guest.Door{URL: "ws://" + ports.HTTP + "/livekit", Key: siteKey, Secret: siteSecret}, admin: "http://" + ports.Admin,
	}
}

// Two installations that list each other never show a person twice, whichever side is first, and however soon the other follows.
func TestFederationShowsNobodyTwice(t *testing.T) {
	a := startSite(t)
	sites := []site{a, startSite(t, a)}
	a.node.Reconfigure(t, func(c *config.Config) { c.LiveKit = listing(sites[1]) })
	for i := range 30 {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			m := newMeeting(t)
			var all [2]*guest.Client
			var errs [2]error
			var joins sync.WaitGroup
			for n := range all {
				joins.Go(func() {
					<-time.After(time.Duration(n*(i/2)*(i/2)) * 2 * time.Millisecond)
					all[n], errs[n] = sites[(i+n)%2].door.Dial(m.ctx, m.room, strconv.Itoa(n), guest.JoinOptions{})
				})
			}
			joins.Wait()
			m.must(errs[:]...)
			for _, c := range all {
				t.Cleanup(c.Leave)
			}
			m.listOnce(all[:]...)
		})
	}
}

// The second installation's peering is redundant on each of its nodes, also on one that joins the meeting later.
func TestFederationShowsNobodyTwiceInCluster(t *testing.T) {
	a := startSite(t)
	nodes := realnode.Cluster(t, 3, siteConfig(a))
	a.node.Reconfigure(t, func(c *config.Config) { c.LiveKit = listing(siteAt(nodes[0])) })
	m := newMeeting(t)
	all := []*guest.Client{m.join(a, "first")}
	<-time.After(3 * time.Second) // in a simultaneous start, either peering may yield
	for i, n := range nodes {
		all = append(all, m.join(siteAt(n), strconv.Itoa(i)))
		m.listOnce(all...)
		for _, identity := range all[0].People() {
			if !strings.HasPrefix(identity, "~") {
				t.Fatalf("the second installation has sent the puppet %s", identity)
			}
		}
	}
}

// listOnce waits until each client has listed the others for a second. It fails if a client ever lists more.
func (m meeting) listOnce(all ...*guest.Client) {
	m.Helper()
	for settled := time.Now(); time.Since(settled) < time.Second; <-time.After(time.Millisecond) {
		for _, c := range all {
			if people := c.People(); len(people) >= len(all) || m.ctx.Err() != nil {
				m.Fatalf("%s lists %v", c.Identity(), people)
			} else if len(people) < len(all)-1 {
				settled = time.Now()
			}
		}
	}
}

func TestEarlyAnswersWithPreviousRelease(t *testing.T) {
	t.Run("listed", func(t *testing.T) {
		previous := startRelease(t, "")
		testEarlyAnswers(t, startSite(t, previous), previous)
	})
	t.Run("listing", func(t *testing.T) {
		current := startSite(t)
		listing := fmt.Sprintf(`livekit: [{name: a, url: %q, key: %s, secret: %s, rooms: ["*"]}]`, current.door.URL, siteKey, siteSecret)
		testEarlyAnswers(t, startRelease(t, listing), current)
	})
}
