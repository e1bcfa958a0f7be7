//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/netline"
	"dragoman/e2e/node"
)

const lineRoom = "call"

// lineMeeting is a row of TestSlowLines on one server. Each page but the sibling has its own host and its own Chromium.
type lineMeeting struct {
	lineRow
	t                         *testing.T
	host                      *cloudHost
	origin                    string // of the first node
	router                    *namespace
	sender, bystander, viewer *linePage
	joined                    []*linePage
	seconds                   int     // observed so far
	hostBusy                  float64 // percent of the CPU time while the figures were measured
	trace                     strings.Builder

	// Only with a wanRow:
	sibling *linePage
	line    *netline.Line
	traced  netline.Counters
}

type linePage struct {
	*guest
	laptop    *laptop
	snapshots []playback.Snapshot // one a second
	frames    playback.Frames
}

func startLineMeeting(t *testing.T, row lineRow, server lineServer, devices playback.Devices) *lineMeeting {
	in := newInternet(t)
	reachable := access{ipv4: true, server: true} // for direct calls
	m := &lineMeeting{lineRow: row, t: t, router: in.router, host: &cloudHost{newNamespace(t), server.program, t.TempDir(), "none"}}
	t.Cleanup(func() { m.saveTrace("streams.txt", m.trace.String()) })
	in.connect(m.host.namespace, reachable)
	m.host.ip("link set eth1 gso_max_segs 1") // the router must queue and drop single packets
	m.host.writeCertificate()
	first := m.startNode(0, server)
	last := first
	if row.secondNode {
		last = m.startNode(1, server)
	}
	m.origin = first
	m.callAdmin("room", "create", lineRoom, "--keep")
	sending := reachable
	sending.emulated = row.wan == speakerUplink
	m.sender = m.addPage("Sender", row.client, first, in.addLaptop(t, sending, devices.Noisy...))
	if !row.pair {
		m.bystander = m.addPage("Bystander", row.client, first, in.addLaptop(t, reachable, devices.Noisy...))
	}
	camera := devices.Plain
	if row.up > 0 || row.loss > 0 {
		camera = devices.Noisy
	}
	reachable.emulated = row.wan != nil && !sending.emulated
	client := row.client
	if row.wan == departure {
		client = "ahoy"
	}
	m.viewer = m.addPage("Viewer", client, last, in.addLaptop(t, reachable, camera...))
	m.line = in.line
	if row.wan != nil && row.wan.sibling {
		m.sibling = m.addPage("Sibling", row.client, last, m.viewer.laptop)
	}
	return m
}

func (m *lineMeeting) addPage(name, client, origin string, l *laptop) *linePage {
	p := &linePage{guest: &guest{T: m.t, name: name, dialect: client}, laptop: l}
	if m.firefox && name == "Viewer" { // it opens no devices, so the probe may start after the page
		p.Tab = l.firefox.tab(m.t, name)
		m.load(p, origin)
		p.run("(() => {" + playback.Probe + "})()")
		p.run("document.documentElement.style.opacity = 0")
		return p
	}
	p.Tab = l.chromium.tab(m.t, name)
	check(m.t, p.Preload(playback.Probe), p.Preload(transparentPage))
	m.load(p, origin)
	return p
}

// transparentPage saves the CPU time for drawing, and keeps the layout from which the meeting view selects layers.
const transparentPage = `addEventListener("DOMContentLoaded", () => {
	const sheet = new CSSStyleSheet();
	sheet.replaceSync("html { opacity: 0 } *, ::before, ::after { animation: none !important; transition: none !important }");
	document.adoptedStyleSheets.push(sheet);
})`

// startNode starts a node in development mode, and returns its origin.
func (m *lineMeeting) startNode(number int, server lineServer) string {
	public := func(port int) string { return fmt.Sprint("10.0.1.2:", port+number) }
	local := func(port int) string { return fmt.Sprint("127.0.0.1:", port+number) }
	name, pem := fmt.Sprint("node", number), m.host.path("site.pem")
	args := []string{
		"env", "DRAGOMAN_STORE_URL=sqlite:" + m.host.path("store.db"), "DRAGOMAN_STORE_KEY=a key that both nodes share",
		server.program, "serve", "--dev", "--insecure", "--tls-mode=files", "--tls-cert-file", pem, "--tls-key-file", pem,
	}
	args = append(args, node.FreePortFlags()...)
	args = append(args, "--http-listen", public(8080), "--media-udp", public(7000), "--media-tcp", public(7000), "--admin-listen", local(9090),
		"--dialects-spreed-assets="+*netSpreed, "--recorder-dir", m.host.path("recordings"))
	if server.name == directCalls {
		args = append(args, "--dialects-spreed-peers=relay")
	}
	if m.secondNode {
		args = append(args, "--cluster-node", name, "--cluster-bind", local(7940), "--cluster-link-listen", local(7950),
			"--cluster-seeds=127.0.0.1:7940,127.0.0.1:7941")
	}
	m.host.startServer(name+".log", fmt.Sprint(9090+number), args...)
	m.t.Cleanup(func() { m.saveTrace(name+".log", m.host.read(name+".log")) })
	return "https://" + public(8080)
}

func (m *lineMeeting) callAdmin(args ...string) {
	if out, err := m.host.command(append([]string{m.host.program}, args...)...).CombinedOutput(); err != nil {
		m.t.Fatalf("dragoman %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// usesSpreedPage reports whether the pages are Spreed's own, which share a screen only with a browser extension.
func (m *lineMeeting) usesSpreedPage() bool {
	return m.client == "spreed" && *netSpreed != "" && !m.screen && m.wan == nil
}

// load opens a page without joining the room.
func (m *lineMeeting) load(p *linePage, origin string) {
	q := url.Values{"room": {lineRoom}, "name": {p.name}, "dialect": {p.dialect}}
	if p.dialect == "lobby" {
		q.Del("dialect")
		q.Set("view", "meeting")
	}
	if m.wan != nil && p.name != "Sender" {
		q.Set("audio", "0")
		q.Set("video", "0")
	}
	if m.wan != nil && m.wan.slides {
		q.Set("video", "0")
	}
	if strings.HasPrefix(p.name, "Camera") {
		q.Del("video")
	}
	path, loaded := "/?"+q.Encode(), `document.querySelector("[name=dialect]:checked")`
	if m.usesSpreedPage() {
		path, loaded = "/spreed/"+p.name, `document.querySelector("body[class*=roomType]")` // alone in a room
	}
	ctx := timeoutContext(m.t)
	check(m.t, p.Open(ctx, origin+path), p.Wait(ctx, loaded))
}

func (m *lineMeeting) join(p *linePage) {
	if m.usesSpreedPage() {
		p.run(fmt.Sprintf(`void angular.element(document.body).injector().get("rooms").joinByName(%q)`, lineRoom))
	} else {
		p.join()
	}
	m.joined = append(m.joined, p)
}

// degradeLine gives all of the viewer's connections one queue in each direction.
func (m *lineMeeting) degradeLine() {
	fmt.Fprintln(&m.trace, "the line is poor")
	if m.down > 0 {
		m.setQdisc(m.router, playback.Qdisc(m.down))
	}
	if m.up > 0 {
		m.setQdisc(m.viewer.laptop.namespace, playback.Qdisc(m.up))
	}
	if m.loss > 0 {
		for _, chain := range []string{"sent", "received"} {
			m.router.nft("add rule inet link%d %s meta l4proto udp numgen random mod 100 < %d drop\n", m.viewer.laptop.link, chain, m.loss)
		}
	}
}

func (m *lineMeeting) setQdisc(end *namespace, qdisc string) {
	node.IP(m.t, fmt.Sprintf("netns exec %s tc qdisc replace dev eth%d root %s", end.name, m.viewer.laptop.link, qdisc))
}

// removeSlowLine widens the viewer's line, or makes the viewer leave.
func (m *lineMeeting) removeSlowLine() {
	fmt.Fprintln(&m.trace, "the poor line is gone")
	if m.narrows {
		m.setQdisc(m.router, "pfifo")
		return
	}
	m.joined = slices.DeleteFunc(m.joined, func(p *linePage) bool { return p == m.viewer })
	if m.usesSpreedPage() {
		m.viewer.run(`void angular.element(document.body).injector().get("rooms").joinByName("Viewer")`)
	} else {
		m.viewer.run("window.lobby.leave()")
	}
}

// observe takes a snapshot of each page every second.
func (m *lineMeeting) observe(d time.Duration) {
	tick := time.Tick(time.Second)
	deadline := time.Now().Add(d + 10*time.Second)
	for range d / time.Second {
		<-tick
		if m.wan != nil && time.Now().After(deadline) { // these rows compare snapshots with wall time
			m.t.Fatal("the host is too busy for a snapshot every second")
		}
		m.seconds++
		for _, p := range m.joined {
			now := eval[playback.Snapshot](p.guest, playback.ReadStats)
			if n := len(p.snapshots); n > 0 {
				fmt.Fprintf(&m.trace, "%2d %-9s %s\n", m.seconds, p.name, now.Trace(p.snapshots[n-1]))
			}
			p.snapshots = append(p.snapshots, now)
		}
		if m.wan != nil {
			m.observeLine()
		}
	}
}

// evaluate returns the media that a page has played in the period that was last observed.
func (m *lineMeeting) evaluate(p *linePage, period time.Duration) playback.Result {
	last, audio := len(p.snapshots)-1, len(m.joined)-1
	if m.wan != nil {
		audio = 1
	}
	video := audio
	if m.screen {
		video++
	}
	if m.wan == scrolling {
		video += scrollCameras
	}
	return p.snapshots[last].Measure(p.snapshots[last-int(period/time.Second)], audio, video)
}

func (m *lineMeeting) saveSDP() {
	for _, p := range m.joined {
		m.saveTrace(p.name+".sdp", eval[string](p.guest, "playbackProbe.readSDP()"))
	}
}

func (m *lineMeeting) saveTrace(name, text string) {
	if *netTrace != "" {
		dir := filepath.Join(*netTrace, strings.TrimPrefix(m.t.Name(), "TestSlowLines"))
		check(m.t, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}
