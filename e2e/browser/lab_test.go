//go:build long && !race

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/browser/playback"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/mediatest"
)

// BenchmarkPoorNetworks implements `make net-livekit`. It runs livekit-client in Chromium behind poor networks, against a
// node, the binaries of -net.against and a LiveKit server in turn, and prints a table with one figure per round.
func BenchmarkPoorNetworks(b *testing.B) {
	browser, err := startChromium(b.Context(), chromedp.Flag("audio-buffer-size", false)) // the buffer size affects audio gaps
	check(b, err)
	defer browser.Close()
	var labs []*lab
	page := serve(b)
	for _, program := range append([]string{node.Binary(b)}, strings.Fields(*netBinaries)...) {
		web, udp := startDevNode(b, program)
		labs = append(labs, &lab{TB: b, server: filepath.Base(program), browser: browser, page: page, door: liveKitEndpoint(web), udp: udp})
	}
	labs[0].server = thisBuild
	lk := livekittest.Start(b, livekittest.Options{})
	labs = append(labs, &lab{TB: b, server: "LiveKit", browser: browser, page: page, door: lk.Door(), udp: lk.UDP()})
	scenarios := map[string]func(*lab){
		"simulcast": (*lab).simulcast, "one-layer": (*lab).oneLayer, "slides": (*lab).slides, "uplink": (*lab).poorUplink, "changing": (*lab).changingLines,
		"bursts": (*lab).lossyUplink, "far": (*lab).longRoutes,
	}
	selected := regexp.MustCompile(*netRows)
	for round := 1; b.Loop(); round++ {
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			for _, l := range labs {
				if !selected.MatchString(name + "/" + l.server) {
					continue
				}
				fmt.Printf("round %d of %s/%s\n", round, name, l.server)
				l.door.Rooms = fmt.Sprint(round, "-")
				scenarios[name](l)
				l.clear()
			}
		}
	}
	printRow := func(name string, cell func(*lab) string) {
		fmt.Print("| ", name)
		for _, l := range labs {
			fmt.Print(" | ", cell(l))
		}
		fmt.Println(" |")
	}
	printRow("", func(l *lab) string { return l.server })
	printRow("---", func(*lab) string { return "---" })
	var names []string
	for _, l := range labs {
		for _, r := range l.rows {
			if !slices.Contains(names, r.name) {
				names = append(names, r.name)
			}
		}
	}
	for _, name := range names {
		printRow(name, func(l *lab) string { return strings.Join(l.findRow(name).figures, " · ") })
	}
}

// startDevNode runs a program in development mode on loopback, and returns its HTTP and media addresses.
func startDevNode(b *testing.B, program string) (web, udp string) {
	p := node.Serve(b, exec.Command(program, append(node.FreePortFlags(), "serve", "--dev")...))
	return p.Ports.HTTP, p.Ports.UDP
}

// Durations of a scenario's phases.
const (
	rampTime    = 10 * time.Second // for publishers to reach their bit rates
	adaptTime   = 8 * time.Second  // from degrading a network until measuring starts
	measureTime = 20 * time.Second
)

// simulcast measures a three-layer camera with one good viewer and six viewers with different network problems.
func (l *lab) simulcast() {
	const width, ms = 960, time.Millisecond
	l.publish("layers", device{Width: width, FPS: 15, Bitrate: 1_000_000, Simulcast: true})
	good := l.watch("layers", mediatest.Loss{})
	five := l.watch("layers", mediatest.Loss{Up: 0.05, Down: 0.05, Delay: 150 * ms})
	ten := l.watch("layers", mediatest.Loss{Up: 0.1, Down: 0.1, Delay: 150 * ms})
	lossy := l.watch("layers", mediatest.Loss{Up: 0.15, Down: 0.15, Delay: 20 * ms})
	jittery := l.watch("layers", mediatest.Loss{Delay: 200 * ms, Jitter: 60 * ms})
	narrow := l.watch("layers", mediatest.Loss{Rate: 400_000, Delay: 20 * ms})
	moving := l.watch("layers", mediatest.Loss{})
	l.worsen()
	l.note("300 ms round trip, 5 % loss: audio concealed, %", five.concealed())
	l.note("the same, 10 %", ten.concealed())
	l.note("15 % loss: video frozen, s", lossy.frozen())
	l.note("200 ms ± 60 ms: below the high layer, s", jittery.while(func(_, s sample) bool { return s.Width < width }))
	l.note("400 kbit/s: audio concealed, %", narrow.concealed())
	l.note("the good viewer's freezes meanwhile", good.gain(func(s sample) float64 { return s.Freezes }))
	l.note("and the key frames that it gets", good.keyFrames())
	narrow.proxy.Set(mediatest.Loss{Rate: 3_000_000, Delay: 20 * ms})
	moving.proxy.Move()
	l.record(measureTime)
	l.note("400 kbit/s become 3 Mbit/s: below the high layer, s", narrow.while(func(_, s sample) bool { return s.Width < width }))
	l.note("the viewer's router changes its port: video frozen, s", moving.frozen())
}

// longRoutes measures the lossy viewers of simulcast without the others, and for longer, since their audio is rarely concealed.
func (l *lab) longRoutes() {
	speaker := newSpeaker()
	speaker.Clock = true
	l.publish("far", speaker)
	percents := []float64{5, 10}
	for _, p := range percents {
		l.watch("far", mediatest.Loss{Up: p / 100, Down: p / 100, Delay: 150 * time.Millisecond})
	}
	l.degradeNetworks()
	l.record(adaptTime)
	for _, w := range l.watchers {
		l.startAges(w)
	}
	l.record(shortageTime)
	for i, w := range l.watchers {
		name, ages := fmt.Sprintf("far, 300 ms with %.0f %% loss: ", percents[i]), l.takeAges(w)
		l.noteWith(2, name+"audio concealed, %", w.concealed())
		l.note(name+"the audio's median age, ms", math.Round(1000*ages[len(ages)/2]))
		l.note(name+"playout delay, ms", w.playoutDelay())
		l.note(name+"fps", w.gain(func(s sample) float64 { return s.Frames })/w.seconds())
	}
}

// oneLayer measures rooms whose publishers do not use simulcast.
func (l *lab) oneLayer() {
	rooms := []struct {
		name    string
		devices []device
		good    bool // has a viewer with a good network, so the publisher does not lower its bitrate
		rate    int
		poor    *watcher
	}{
		{name: "one layer", devices: []device{{Width: 640, FPS: 15, Bitrate: 700_000}}, good: true, rate: 300_000},
		{name: "temporal layers", devices: []device{{Width: 640, FPS: 15, Bitrate: 700_000, Temporal: true}}, good: true, rate: 600_000},
		{name: "three small cameras", devices: slices.Repeat([]device{{Width: 320, FPS: 15, Bitrate: 140_000}}, 3), good: true, rate: 300_000},
		{name: "a screen", devices: []device{{Width: 1280, FPS: 5, Bitrate: 1_500_000, Screen: true}}, rate: 500_000},
	}
	for i, r := range rooms {
		for _, d := range r.devices {
			l.publish(r.name, d)
		}
		if r.good {
			l.watch(r.name, mediatest.Loss{})
		}
		rooms[i].poor = l.watch(r.name, mediatest.Loss{Rate: r.rate, Delay: 20 * time.Millisecond})
	}
	l.worsen()
	for _, r := range rooms {
		name := fmt.Sprintf("%s, %d kbit/s: ", r.name, r.rate/1000)
		l.note(name+"audio concealed, %", r.poor.concealed())
		l.note(name+"frames seen (more is better)", r.poor.gain(func(s sample) float64 { return s.Frames }))
	}
}

// lab is one server with its clients and measurements.
type lab struct {
	testing.TB
	server    string
	browser   *Browser
	page, udp string
	door      lkguest.Door
	tabs      []*Tab
	watchers  []*watcher
	proxies   []*mediatest.Proxy
	rows      []labRow
}

type labRow struct {
	name    string
	figures []string
}

func (l *lab) findRow(name string) *labRow {
	i := slices.IndexFunc(l.rows, func(r labRow) bool { return r.name == name })
	if i < 0 {
		i, l.rows = len(l.rows), append(l.rows, labRow{name: name})
	}
	return &l.rows[i]
}

func (l *lab) note(name string, figure float64) { l.noteWith(1, name, figure) }

func (l *lab) noteWith(decimals int, name string, figure float64) {
	r := l.findRow(name)
	r.figures = append(r.figures, strings.TrimSuffix(fmt.Sprintf("%.*f", decimals, figure), ".0"))
}

// join opens a tab, and calls a method of livekit/lab.js there.
func (l *lab) join(room, method string, argument any) *Tab {
	ctx, cancel := context.WithTimeout(l.Context(), testkit.Timeout)
	defer cancel()
	name := fmt.Sprint(method, len(l.tabs))
	tab, err := l.browser.Tab(ctx, name)
	check(l, err)
	l.tabs = append(l.tabs, tab)
	token, err := l.door.Token(room, name, lkguest.JoinOptions{})
	check(l, err, tab.Preload(playback.Probe), tab.Open(ctx, l.page), tab.Wait(ctx, "window.LivekitClient"))
	script, err := os.ReadFile("livekit/lab.js")
	check(l, err)
	arguments, err := json.Marshal([]any{l.door.URL, token, argument})
	check(l, err)
	_, err = Eval[any](ctx, tab, fmt.Sprintf("%s; window.lab.%s(...%s)", script, method, arguments))
	check(l, err)
	return tab
}

// device is a camera or screen that is published together with a microphone.
type device struct {
	Width, FPS, Bitrate         int
	Simulcast, Screen, Temporal bool
	Clock                       bool   // the tone's pitch shows when it was sent
	Slides                      int    // seconds for each page of text; 0: a moving picture
	Port                        uint16 // of the publisher's proxy; 0: none
}

func (l *lab) publish(room string, d device) { l.join(room, "publish", d) }

func (l *lab) addProxy() *mediatest.Proxy {
	proxy, err := mediatest.NewProxy()
	check(l, err)
	proxy.Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(l.udp)))
	l.proxies = append(l.proxies, proxy)
	return proxy
}

// watch adds a viewer, whose network is good until worsen.
func (l *lab) watch(room string, network mediatest.Loss) *watcher {
	proxy := l.addProxy()
	w := &watcher{tab: l.join(room, "watch", proxy.Addr().Port()), proxy: proxy, network: network}
	l.watchers = append(l.watchers, w)
	return w
}

// worsen degrades the viewers' networks and measures.
func (l *lab) worsen() {
	l.degradeNetworks()
	l.record(adaptTime)
	l.record(measureTime)
}

func (l *lab) degradeNetworks() {
	l.record(rampTime)
	for _, w := range l.watchers {
		if last := w.samples[len(w.samples)-1]; last.Frames == 0 || last.Sound == 0 {
			l.Fatalf("%s receives no media even over a good network: %+v", w.tab.name, last)
		}
		w.proxy.Set(w.network)
	}
}

// record waits for d and collects the viewers' samples.
func (l *lab) record(d time.Duration) {
	<-time.After(d)
	for _, w := range l.watchers {
		var err error
		w.samples, err = Eval[[]sample](l.Context(), w.tab, "window.lab.take()")
		check(l, err)
	}
}

func (l *lab) clear() {
	for _, tab := range l.tabs {
		tab.Close()
	}
	for _, proxy := range l.proxies {
		check(l, proxy.Close())
	}
	l.tabs, l.watchers, l.proxies = nil, nil, nil
}

// watcher is a viewer behind its own proxy.
type watcher struct {
	tab     *Tab
	proxy   *mediatest.Proxy
	network mediatest.Loss
	samples []sample // four a second
}

// sample holds a browser's counters at the time At, in seconds. Sound, Concealed and Played count audio samples, and Delay
// is the sum of their seconds in the jitter buffer.
type sample struct{ At, Frames, Width, Freezes, Keys, CameraBytes, Sound, Concealed, Played, Delay float64 }

// gain returns the total increase of a counter, which resets when a client reconnects.
func (w *watcher) gain(counter func(sample) float64) (sum float64) {
	for i, s := range w.samples[1:] {
		sum += max(0, counter(s)-counter(w.samples[i]))
	}
	return sum
}

// while returns the number of seconds for which a condition held.
func (w *watcher) while(so func(before, s sample) bool) (seconds float64) {
	for i, s := range w.samples[1:] {
		if so(w.samples[i], s) {
			seconds += s.At - w.samples[i].At
		}
	}
	return seconds
}

func (w *watcher) frozen() float64 {
	return w.while(func(before, s sample) bool { return s.Frames == before.Frames })
}

func (w *watcher) seconds() float64 { return w.samples[len(w.samples)-1].At - w.samples[0].At }

func (w *watcher) keyFrames() float64 { return w.gain(func(s sample) float64 { return s.Keys }) }

func (w *watcher) concealed() float64 {
	return 100 * w.gain(func(s sample) float64 { return s.Concealed }) / w.gain(func(s sample) float64 { return s.Sound })
}

// playoutDelay returns the audio's mean time in the jitter buffer, in ms.
func (w *watcher) playoutDelay() float64 {
	return math.Round(1000 * w.gain(func(s sample) float64 { return s.Delay }) / w.gain(func(s sample) float64 { return s.Played }))
}

// startAges makes a viewer measure the age of a clock tone.
func (l *lab) startAges(w *watcher) {
	_, err := Eval[any](l.Context(), w.tab, "window.lab.measureAges()")
	check(l, err)
}

// takeAges returns the ages since startAges, in seconds and ascending.
func (l *lab) takeAges(w *watcher) []float64 {
	ages, err := Eval[[]float64](l.Context(), w.tab, "window.lab.takeAges()")
	check(l, err)
	if len(ages) == 0 {
		l.Fatal("the listener did not recognize the speaker's tone")
	}
	slices.Sort(ages)
	return ages
}
