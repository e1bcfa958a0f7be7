//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dragoman/config"
	"dragoman/e2e/node"
)

// The network between the host and the roaming browser. Nothing else on the host may use it.
const (
	roamingNS = "dg-walk"
	subnet    = "10.213.3."
)

// createRoamingNetwork creates the roaming browser's namespace.
func createRoamingNetwork(t *testing.T) {
	t.Helper()
	_ = exec.Command("ip", "netns", "del", roamingNS).Run() // left over from a killed test
	_ = exec.Command("ip", "link", "del", roamingNS).Run()
	node.IP(t, "netns add "+roamingNS)
	t.Cleanup(func() { node.IP(t, "netns del "+roamingNS) })
	node.IP(t, "link add "+roamingNS+" type veth peer name eth0 netns "+roamingNS)
	t.Cleanup(func() { node.IP(t, "link del "+roamingNS) })
	// Browsers would treat automatically generated addresses as another network change.
	node.IP(t, "link set "+roamingNS+" addrgenmode none")
	node.IP(t, "-n "+roamingNS+" link set eth0 addrgenmode none")
	node.IP(t, "addr add "+subnet+"1/24 dev "+roamingNS)
	node.IP(t, "link set "+roamingNS+" up")
	node.IP(t, "-n "+roamingNS+" link set lo up")
	node.IP(t, "-n "+roamingNS+" link set eth0 up")
	node.IP(t, "-n "+roamingNS+" addr add "+subnet+"2/24 dev eth0")
}

// startRoaming returns a node, and a browser in its own namespace.
func startRoaming(t *testing.T) (*node.Node, *shared) {
	createRoamingNetwork(t)
	at := subnet + "1:0"
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Insecure, c.HTTP.Listen, c.Media.UDP, c.Media.TCP = true, at, at, at
		c.Rooms = []config.Room{{Name: "lobby"}}
		c.TLS = certificate(t) // getUserMedia needs a secure context
	}})
	laptop := &shared{start: func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.Args = slices.Concat([]string{"ip", "netns", "exec", roamingNS, cmd.Path}, cmd.Args[1:])
			cmd.Path, cmd.Err = exec.LookPath("ip")
		}))
	}}
	t.Cleanup(func() {
		if laptop.browser != nil {
			laptop.browser.Close()
		}
	})
	return n, laptop
}

// TestSecondNetworkTakesOver ends one of a browser's two links. ICE moves to the other one, and the WebSocket is dead.
func TestSecondNetworkTakesOver(t *testing.T) {
	const mobile, mobileNet, inside = "dg-mobile", "10.213.4.", "-n " + roamingNS + " "
	n, laptop := startRoaming(t)
	for _, command := range []string{
		"link add " + mobile + " type veth peer name eth1 netns " + roamingNS,
		"addr add " + mobileNet + "1/24 dev " + mobile,
		"link set " + mobile + " up",
		inside + "link set eth1 addrgenmode none",
		inside + "link set eth1 up",
		inside + "addr add " + mobileNet + "2/24 dev eth1",
		inside + "route add default via " + mobileNet + "1",
		inside + "route add default via " + mobileNet + "1 table 7",
		inside + "rule add from " + mobileNet + "2 table 7",
	} {
		node.IP(t, command)
	}
	t.Cleanup(func() { node.IP(t, "link del "+mobile) })
	q := url.Values{"room": {"lobby"}, "video": {"0"}}
	anna := openIn(t, laptop, n, "Anna", "lobby", q).join()
	ben, cleo := open(t, n, "Ben", "lobby", q).join(), open(t, n, "Cleo", "lobby", q)
	waitForAudio([]*guest{anna}, ben)
	node.IP(t, inside+"link set eth0 down")
	start := time.Now()
	waitForAudio([]*guest{anna}, cleo.join())
	took := time.Since(start)
	if t.Log("the newcomer was heard after", took); took > 12*time.Second {
		t.Error("the page did not notice its dead WebSocket in time")
	}
}

// TestAnotherNetwork changes a browser's IP address during a meeting, and checks for each dialect that all media
// resumes.
func TestAnotherNetwork(t *testing.T) {
	n, laptop := startRoaming(t)
	host := 2
	outliveMove := func(t *testing.T, all []*guest) {
		more := func(g *guest) func(s stats) error { return allMediaFlows(g, all) }
		together(all, "sees and hears the others", more)
		node.IP(t, fmt.Sprintf("-n %s addr del %s%d/24 dev eth0", roamingNS, subnet, host))
		host++
		node.IP(t, fmt.Sprintf("-n %s addr add %s%d/24 dev eth0", roamingNS, subnet, host))
		together(all, "sees and hears the others again", more)
	}
	legacy := slices.Sorted(maps.Keys(dialects))
	// A meeting of two does not saturate the host, so the logged times are those a user would see.
	for _, dialect := range append(legacy, "livekit", "lobby") {
		t.Run(dialect, func(t *testing.T) {
			q := url.Values{"room": {dialect}, "height": {small}}
			both := []*guest{openIn(t, laptop, n, "Anna", dialect, q), openIn(t, &chromium, n, "Ben", dialect, q)}
			for _, g := range both {
				g.run(continuousTone)
				g.join()
			}
			outliveMove(t, both)
		})
	}
	t.Run("all", func(t *testing.T) {
		var all []*guest
		for _, dialect := range legacy {
			all = append(all, openForCrowd(t, laptop, n, dialects[dialect].name, dialect))
		}
		all = append(all, openForCrowd(t, &chromium, n, "Ben", "ahoy")) // does not move
		for _, g := range all {
			g.run(lowRateVideo)
			g.join()
		}
		outliveMove(t, all)
	})
}

// continuousTone makes a page send a continuous tone. The fake microphone only beeps once a second.
const continuousTone = `(() => {
	const get = navigator.mediaDevices.getUserMedia;
	navigator.mediaDevices.getUserMedia = async ({ video }) => {
		const sound = new AudioContext(), tone = sound.createOscillator(), out = sound.createMediaStreamDestination();
		tone.connect(out);
		tone.start();
		return new MediaStream([...out.stream.getTracks(), ...(await get({ video })).getTracks()]);
	};
})()`
