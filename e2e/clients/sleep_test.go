//go:build clients

package clients

import (
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k"
	"dragoman/e2e/browser"
	"dragoman/e2e/node"
)

// The default outlasts the two minutes of an admission. Only the pages' clocks advance, so the nodes' limits pass in real time.
var sleepTime = flag.Duration("sleep", 130*time.Second, "time for which the pages stay frozen after the node has removed them")

// advanceClock makes a page's clock jump by 14 hours, at a time when its browser is frozen.
const advanceClock = `{
	const real = Date.now, jumpAt = real() + 20e3;
	const now = (Date.now = () => real() + (real() >= jumpAt ? 14 * 3600e3 : 0));
	globalThis.Date = new Proxy(Date, { construct: (date, args, target) => Reflect.construct(date, args.length ? args : [now()], target) });
}`

// presence is a page's state in the room, and the media that another participant plays of it.
type presence struct{ Joined, Waiting, Audio, Camera, Screen bool }

// night has a page of each client that reconnects by itself.
type night struct {
	*site
	sleepers []*page
	browsers []*exec.Cmd
}

// TestSleep checks what a page sends to the room's next meeting when its computer wakes.
func TestSleep(t *testing.T) {
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return !c.returns })
	if len(clients) == 0 || *recordDir != "" {
		t.Skip("NOT TESTED: needs a client that reconnects, and no -record")
	}
	setUpNetwork(t)
	t.Setenv("DRAGOMAN_LOAD_CORES", "-1")
	for i := range clients {
		clients[i].prepare = nil // keeps the operator's room: that of an OpenTalk event has no links
	}
	for _, scenario := range []string{"leave", "end for all", "waiting room"} {
		t.Run(scenario, func(t *testing.T) {
			n := &night{site: startSite(t, clients)}
			n.values["invite"] = k3k.InviteUUID(bridge.RoomID(n.room))
			first := n.meet(clients)
			n.sleep(func() {
				if scenario == "end for all" {
					first.call("click", "#end-meeting")
					first.call("click", "dialog[open] .danger")
				} else {
					_, err := eval[any](first, "window.lobby.leave()")
					n.must(err)
				}
			})
			next := n.joinModerator()
			if scenario == "waiting room" {
				next.call("setWaits", "everyone")
			}
			n.wake()
			n.savePages("awake")
			for _, p := range n.sleepers {
				want := presence{Joined: true, Audio: !p.resetsDevices(), Camera: !p.resetsDevices(), Screen: p.kind == "livekit-client"}
				switch scenario {
				case "end for all":
					want = presence{}
				case "waiting room":
					want = presence{Waiting: true}
				}
				if got := n.observe(next, p); got != want {
					t.Errorf("%s: got %+v, want %+v", p.label, got, want)
				}
			}
		})
	}
}

func (n *night) joinModerator() *page {
	link, err := node.Operator("http://"+loopback(adminPort)).Link(n.Context(), n.room, admin.LinkRequest{Moderator: true})
	n.must(err)
	p := n.addPage(lobbyClient(link.Key))
	n.must(p.tab.Show(n.Context(), browser.Screen{Width: 1500, Height: 1000})) // the page receives only its visible tiles
	p.join()
	return p
}

// meet joins the sleepers with microphone, camera and screen, and returns their moderator.
func (n *night) meet(clients []client) *page {
	n.devices = []chromedp.ExecAllocatorOption{chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
		n.browsers = append(n.browsers, cmd)
	})}
	for _, c := range clients {
		n.sleepers = append(n.sleepers, n.addPage(c))
	}
	n.devices = nil
	moderator := n.joinModerator()
	for _, p := range n.sleepers {
		p.join()
		n.await("devices of "+p.name, func() bool { return n.observe(moderator, p) == presence{Joined: true, Audio: true, Camera: true} })
	}
	for _, p := range n.sleepers {
		if p.can("startScreen") {
			p.call("startScreen", true)
		} else {
			p.call("share", true)
		}
		n.await("screen of "+p.name, func() bool { return n.observe(moderator, p).Screen })
	}
	return moderator
}

func (n *night) signalBrowsers(signal syscall.Signal) {
	for _, cmd := range n.browsers {
		n.must(syscall.Kill(-cmd.Process.Pid, signal))
	}
}

// sleep freezes the browsers, calls endMeeting, and returns when the sleepers have been out of the room for sleepTime.
func (n *night) sleep(endMeeting func()) {
	for _, p := range n.sleepers {
		_, err := eval[any](p, advanceClock+"; true")
		n.must(err)
	}
	n.signalBrowsers(syscall.SIGSTOP)
	n.Cleanup(func() { n.signalBrowsers(syscall.SIGCONT) })
	for _, p := range n.sleepers {
		p.upstream.stall() // otherwise the kernel would store the node's last messages for the page
	}
	endMeeting()
	start := time.Now()
	for _, p := range n.sleepers {
		for n.findParticipant(p).ID != "" {
			if time.Since(start) > 4*time.Minute {
				n.Fatalf("the node has not removed %s", p.label)
			}
			<-time.After(time.Second) // polls
		}
	}
	n.Logf("the node has removed the pages after %.0f s", time.Since(start).Seconds())
	<-time.After(*sleepTime)
}

func (n *night) wake() {
	for _, p := range n.sleepers {
		p.upstream.restore()
	}
	n.signalBrowsers(syscall.SIGCONT)
	<-time.After(time.Minute) // no event reports that a page has published all that it will, or has given up
}

// findParticipant returns a page as the admin API shows it, or the zero value.
func (n *night) findParticipant(p *page) admin.Participant {
	room, _ := node.Operator("http://"+loopback(adminPort)).Room(n.Context(), n.room) // an empty room may have stopped
	for _, found := range room.Participants {
		if found.Dialect == p.dialect {
			return found
		}
	}
	return admin.Participant{}
}

// observe does not run a sleeper's adapter, which would turn on the devices of OpenTalk.
func (n *night) observe(viewer, p *page) presence {
	got, err := eval[presence](viewer, fmt.Sprintf(`(async () => {
		const seen = {};
		for (let i = 0; i < 6; i++) {
			const { tones, tiles } = await probe.observe();
			seen.audio ||= tones.includes(%d);
			for (const t of tiles) if (t.number === %[1]d && t.still < 2000) seen[t.screen ? "screen" : "camera"] = true;
			await new Promise((resolve) => setTimeout(resolve, 500));
		}
		return seen;
	})()`, p.number))
	n.must(err)
	found := n.findParticipant(p)
	got.Joined, got.Waiting = found.ID != "" && !found.Waiting, found.Waiting
	return got
}
