//go:build clients

package clients

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/browser"
	"dragoman/e2e/node"
)

// countMedia makes probe.received return the audio packets and video frames that a page has received in all.
const countMedia = `{
	const peers = [], counts = new Map();
	globalThis.RTCPeerConnection = class extends RTCPeerConnection {
		constructor(config) { super(config); peers.push(this); }
	};
	probe.received = async () => {
		for (const pc of peers) (await pc.getStats()).forEach((s) => s.type === "inbound-rtp" && counts.set(s.ssrc, s));
		const sum = (kind, field) => [...counts.values()].reduce((n, s) => n + (s.kind === kind && s[field] || 0), 0);
		return [sum("audio", "packetsReceived"), sum("video", "framesReceived")];
	};
	setInterval(probe.received, 100); // the statistics of a track end with it
}`

// outage is a loss of all packets of the pupil's page.
type outage struct {
	name     string
	duration time.Duration
	end      func(*lesson) // runs before the packets flow again; nil: the WebSocket survives
}

// lesson has a teacher in the meeting view, and a pupil on the other node.
type lesson struct {
	*site
	teacher, pupil *page
}

// TestDecisionsInOutage checks at a viewer that a moderator's decisions hold for a page that was offline.
func TestDecisionsInOutage(t *testing.T) {
	if *recordDir != "" {
		t.Skip("NOT TESTED: needs no -record")
	}
	setUpNetwork(t)
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.kind != "spreed" && c.kind != "livekit-client" })
	outages := []outage{
		{"recovery", 4 * time.Second, nil},
		{"reset", 4 * time.Second, func(l *lesson) { l.pupil.upstream.reset() }},
		{"stall", 13 * time.Second, func(*lesson) {}},
		{"crash", 4 * time.Second, func(l *lesson) { l.nodes[1].stop(syscall.SIGKILL) }},
	}
	for _, c := range append([]client{lobbyClient("")}, clients...) {
		t.Run(c.kind, func(t *testing.T) {
			l := startLesson(t, clients, c)
			l.interrupt(outages[2], func() {})
			if c.kind == "spreed" { // the page ends its share with its calls
				<-time.After(quietTime) // the old calls may recover before the page reconnects and replaces them
				l.pupil.call("startScreen", true)
			}
			l.await("untouched devices return", l.receivesAll)
			for _, o := range outages {
				l.missDecisions(o)
			}
		})
	}
}

func startLesson(t *testing.T, clients []client, c client) *lesson {
	t.Setenv("DRAGOMAN_LOAD_CORES", "-1")
	l := &lesson{site: startSite(t, clients)}
	view := func(moderator bool) client {
		link, err := node.Operator("http://"+loopback(adminPort)).Link(t.Context(), l.room, admin.LinkRequest{Moderator: moderator})
		l.must(err)
		return lobbyClient(link.Key)
	}
	if c.kind == "lobby" {
		c = view(false)
	}
	l.teacher = l.addPage(view(true))
	l.pupil = l.addPage(c)
	l.must(l.teacher.tab.Preload(countMedia))
	for _, p := range l.pages {
		l.must(p.tab.Show(t.Context(), browser.Screen{Width: 1000, Height: 640}))
		p.join()
	}
	l.teacher.waitUntil(`probe.findTones().includes(1)`)
	l.pupil.call("startScreen", true)
	l.await("join", l.receivesAll)
	return l
}

// receivesAll reports whether the teacher plays the pupil's microphone, camera and screen.
func (l *lesson) receivesAll() bool {
	ok, err := eval[bool](l.teacher, `probe.observe().then(({ tones, tiles }) =>
		tones.includes(1) && tiles.filter((t) => t.number === 1 && Date.now() - t.drawn < 2000).length === 2)`)
	l.must(err)
	return ok
}

// interrupt calls during at the start of an outage, and returns when the pupil hears and sees the teacher again.
func (l *lesson) interrupt(o outage, during func()) {
	func() {
		for _, port := range []int{mediaPort + 1, originPort + 1} {
			for _, side := range []string{"sport", "dport"} {
				node.IP(l.T, fmt.Sprintf("rule add pref 2 %s %d lookup 7", side, port))
				defer node.IP(l.T, "rule del pref 2")
			}
		}
		if o.end != nil {
			l.pupil.upstream.stall() // otherwise the proxy would deliver the decisions afterwards
			defer l.pupil.upstream.restore()
			defer o.end(l)
		}
		over := time.After(o.duration) // times the fault
		during()
		<-over
	}()
	l.pupil.waitUntil(fmt.Sprintf(`await probe.observe().then(({ tones, tiles }) =>
		tones.includes(0) && tiles.some((t) => t.number === 0 && t.drawn > %d))`, time.Now().UnixMilli()))
}

func (l *lesson) countReceived() [2]int {
	counts, err := eval[[2]int](l.teacher, "probe.received()")
	l.must(err)
	return counts
}

func (l *lesson) missDecisions(o outage) {
	showsLine := fmt.Sprintf(`probe.adapter.chat().join().includes("before the %s")`, o.name)
	l.teacher.call("say", "before the "+o.name)
	l.pupil.waitUntil(showsLine)
	var before [2]int
	l.interrupt(o, func() {
		for _, action := range []string{"muteOther", "stopCamera", "stopScreen", "clearChat"} {
			l.teacher.call(action, l.pupil.name)
		}
		l.teacher.waitUntil("!" + showsLine)
		<-time.After(time.Second) // the last packets are in the statistics
		before = l.countReceived()
	})
	<-time.After(quietTime) // no event reports that the page has published all that it will
	l.savePages(o.name + " returned")
	if after := l.countReceived(); after != before {
		l.Fatalf("%s: the teacher has received %d audio packets and %d video frames", o.name, after[0]-before[0], after[1]-before[1])
	}
	if l.pupil.kind == "lobby" { // the other protocols cannot clear a chat
		l.pupil.waitUntil("!" + showsLine)
	}
	for _, action := range []string{"resumeMicrophone", "resumeCamera", "startScreen"} {
		l.pupil.call(action, true)
	}
	l.await(o.name+" undone by the user", l.receivesAll)
}
