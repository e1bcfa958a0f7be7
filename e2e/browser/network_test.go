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

	"github.com/chromedp/chromedp"

	"dragoman/config"
	"dragoman/e2e/node"
)

// The network between the machine and a browser that walks about. Nothing else may use it here.
const (
	walkers = "dg-walk"
	subnet  = "10.213.3."
)

// walk makes the namespace in which that browser is.
func walk(t *testing.T) {
	t.Helper()
	_ = exec.Command("ip", "netns", "del", walkers).Run() // what a test left that was killed
	_ = exec.Command("ip", "link", "del", walkers).Run()
	node.IP(t, "netns add "+walkers)
	t.Cleanup(func() { node.IP(t, "netns del "+walkers) })
	node.IP(t, "link add "+walkers+" type veth peer name eth0 netns "+walkers)
	t.Cleanup(func() { node.IP(t, "link del "+walkers) })
	// Browsers take addresses that come by themselves for another network, too.
	node.IP(t, "link set "+walkers+" addrgenmode none")
	node.IP(t, "-n "+walkers+" link set eth0 addrgenmode none")
	node.IP(t, "addr add "+subnet+"1/24 dev "+walkers)
	node.IP(t, "link set "+walkers+" up")
	node.IP(t, "-n "+walkers+" link set lo up")
	node.IP(t, "-n "+walkers+" link set eth0 up")
	node.IP(t, "-n "+walkers+" addr add "+subnet+"2/24 dev eth0")
}

// TestAnotherNetwork: a laptop goes from one network to another in the middle of a meeting, and
// everybody sees and hears everybody again, whatever dialect its page speaks.
func TestAnotherNetwork(t *testing.T) {
	walk(t)
	at := subnet + "1:0"
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Insecure, c.HTTP.Listen, c.Media.UDP, c.Media.TCP = true, at, at, at
		c.TLS = certificate(t) // or else pages get no camera there
	}})
	laptop := shared{start: func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.Args = slices.Concat([]string{"ip", "netns", "exec", walkers, cmd.Path}, cmd.Args[1:])
			cmd.Path, cmd.Err = exec.LookPath("ip")
		}))
	}}
	t.Cleanup(func() {
		if laptop.browser != nil {
			laptop.browser.Close()
		}
	})
	host := 2
	outliveMove := func(t *testing.T, all []*guest) {
		more := func(g *guest) func(s stats) error { return goOn(g, all) }
		together(all, "sees and hears the others", more)
		node.IP(t, fmt.Sprintf("-n %s addr del %s%d/24 dev eth0", walkers, subnet, host))
		host++
		node.IP(t, fmt.Sprintf("-n %s addr add %s%d/24 dev eth0", walkers, subnet, host))
		together(all, "sees and hears the others again", more)
	}
	legacy := slices.Sorted(maps.Keys(dialects))
	// With a meeting of two the machine has time to spare: the log tells what a person would wait.
	for _, dialect := range append(legacy, "livekit") {
		t.Run(dialect, func(t *testing.T) {
			q := url.Values{"room": {dialect}, "height": {small}}
			both := []*guest{openIn(t, &laptop, n, "Anna", dialect, q), openIn(t, &chromium, n, "Ben", dialect, q)}
			for _, g := range both {
				g.run(humming)
				g.join()
			}
			outliveMove(t, both)
		})
	}
	t.Run("all", func(t *testing.T) {
		var all []*guest
		for _, dialect := range legacy {
			all = append(all, crowd(t, &laptop, n, dialects[dialect].name, dialect))
		}
		all = append(all, crowd(t, &chromium, n, "Ben", "ahoy")) // stays where he is
		for _, g := range all {
			g.run(frugal)
			g.join()
		}
		outliveMove(t, all)
	})
}

// humming makes a page send a tone without a pause: the fake microphone beeps once a second.
const humming = `(() => {
	const get = navigator.mediaDevices.getUserMedia;
	navigator.mediaDevices.getUserMedia = async ({ video }) => {
		const sound = new AudioContext(), tone = sound.createOscillator(), out = sound.createMediaStreamDestination();
		tone.connect(out);
		tone.start();
		return new MediaStream([...out.stream.getTracks(), ...(await get({ video })).getTracks()]);
	};
})()`
