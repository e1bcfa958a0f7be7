//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"testing"
	"time"
)

// recoveryCall is a recorded meeting on its own installation behind nginx. The event happens to the guest, and the
// bystander uses the meeting view.
type recoveryCall struct {
	*cloudHost
	router           *namespace
	away             *laptop // the guest's
	guest, bystander *probedPage
	recording        string  // its ID; empty if the guest could not connect
	started, ended   float64 // the Unix times of the event
}

const recoveryRoom = "call"

// probedPage is a page that runs testdata/recovery.js.
type probedPage struct {
	*guest
	samples []playbackSample
}

// playbackSample describes what a page has played since the previous sample.
type playbackSample struct {
	At                      float64 // Unix time
	Audio, Video            bool
	Delay, Packets, Emitted float64 // the growth of jitterBufferDelay, packetsReceived and jitterBufferEmittedCount
	Transport               string
}

func hasAudio(s playbackSample) bool { return s.Audio }
func hasVideo(s playbackSample) bool { return s.Video }

func startRecoveryCall(t *testing.T, program, network, client string) *recoveryCall {
	in := newInternet(t)
	c := &recoveryCall{cloudHost: in.install(t, program, "nginx"), router: in.router}
	c.start("--recorder-dir", c.path("recordings"))
	c.run("room", "create", recoveryRoom, "--keep")
	c.bystander = c.joinLobby(in.addLaptop(t, access{ipv4: true}), "Bystander", "lobby")
	c.away = in.addLaptop(t, access{ipv4: true, firewall: recoveryNetworks[network]})
	if client == "livekit" {
		c.guest = c.joinLiveKit()
	} else {
		c.guest = c.joinLobby(c.away, "Guest", client)
	}
	return c
}

func (c *recoveryCall) joinLobby(on *laptop, name, dialect string) *probedPage {
	q := url.Values{"room": {recoveryRoom}, "name": {name}, "audio": {"0"}, "video": {"0"}}
	if dialect != "lobby" {
		q.Set("dialect", dialect)
	}
	p := probePage(openLink(c.t, &on.chromium, "https://"+siteDomain+"/?"+q.Encode(), name, dialect))
	p.run(`document.body.style.opacity = 0`)
	p.run(`["with-audio", "with-video"].forEach((id) => { document.getElementById(id).checked = true; })`)
	p.join()
	return p
}

func (c *recoveryCall) joinLiveKit() *probedPage {
	token := regexp.MustCompile(`eyJ\S+`).FindString(c.run("token", "livekit", "-c", "dragoman.yaml", "--room", recoveryRoom, "--identity", "Guest"))
	var page string
	c.away.do(func() { page = serve(c.t) })
	p := probePage(openLKClientIn(c.t, &c.away.chromium, page, "Guest").guest)
	p.run(fmt.Sprintf(`void window.client.join("wss://%s/livekit", %q, { width: 160, height: 120 })`, siteDomain, token))
	return p
}

func probePage(g *guest) *probedPage {
	script, err := os.ReadFile("testdata/recovery.js")
	check(g, err)
	g.run(cheapDevices)
	eval[any](g, string(script))
	return &probedPage{guest: g}
}

// minGap is the shortest time without media that counts, in seconds. Pages take four samples and send five frames a second.
const minGap = 0.8

// sumGaps returns the seconds without a kind of media in a period, and the end of the last gap, or from.
func (p *probedPage) sumGaps(has func(playbackSample) bool, from, to float64) (sum, end float64) {
	last, end := from, from
	for _, s := range p.samples {
		if s.At < from || s.At > to || !has(s) {
			continue
		}
		if s.At-last > minGap {
			sum, end = sum+s.At-last, s.At
		}
		last = s.At
	}
	if to-last > minGap {
		return sum + to - last, to
	}
	return sum, end
}

// measurePlayout returns the mean time that audio has spent in the jitter buffer in a period, and how much more audio has
// arrived than the period holds, in seconds. A busy host plays too slowly, which raises only the former.
func (p *probedPage) measurePlayout(from, to float64) (delay, late float64) {
	const packetTime = 0.02
	var emitted float64
	for i, s := range p.samples {
		if i > 0 && s.At >= from && s.At <= to {
			delay, emitted = delay+s.Delay, emitted+s.Emitted
			late += s.Packets*packetTime - (s.At - p.samples[i-1].At)
		}
	}
	return delay / max(emitted, 1), max(late, 0)
}

func (p *probedPage) transportAt(at float64) (transport string) {
	for _, s := range p.samples {
		if s.At <= at {
			transport = s.Transport
		}
	}
	return transport
}

func (c *recoveryCall) fetchSamples() {
	for _, p := range []*probedPage{c.guest, c.bystander} {
		p.samples = append(p.samples, eval[[]playbackSample](p.guest, "window.recovery.takeSamples()")...)
	}
}

// hasFlowed fetches the samples, and reports whether both pages have just played audio for some seconds, and play video.
func (c *recoveryCall) hasFlowed(seconds float64) bool {
	now, missing := unixSeconds(time.Now()), 0.0
	c.fetchSamples()
	for _, p := range []*probedPage{c.guest, c.bystander} {
		audio, _ := p.sumGaps(hasAudio, now-seconds, now)
		video, _ := p.sumGaps(hasVideo, now-1, now)
		missing += audio + video
	}
	return missing == 0
}
