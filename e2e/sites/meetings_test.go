//go:build long && !race && linux

package sites

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/netline"
	"dragoman/e2e/testkit/measure"
)

var wideLink = netline.Shape{Kbps: 20_000, Queue: 100 * time.Millisecond, Delay: 50 * time.Millisecond}

// meetings is a running row: two sites, their link and their clients.
type meetings struct {
	t          *testing.T
	dir        string
	east, west *site
	line       *netline.Line
	media      *netline.Direction // from the publishers to the far site
	publishers []*publisher       // the speaker first
	local, far audience
}

func startSites(run *measure.Run, r row, postgres *pgtest.Server) *meetings {
	t := run.T
	m := &meetings{t: t, dir: t.TempDir()}
	if *traceDir != "" {
		m.dir = filepath.Join(*traceDir, strings.ReplaceAll(r.String(), "/", "-")+run.Attempt.Suffix())
		check(t, os.MkdirAll(m.dir, 0o755))
	}
	east, west, line := createHosts(t, r.subnet+30*int(run.Attempt)) // namespaces outlast an attempt
	m.line = line
	m.east = &site{host: east, t: t, previous: run.Previous, files: filepath.Join(m.dir, "east")}
	m.west = &site{host: west, t: t, previous: run.Previous, files: filepath.Join(m.dir, "west")}
	switch r.servers {
	case "viewer":
		m.east.startDragoman(*eastBinary, "")
	case "cluster":
		startCluster(t, m.east, m.west, postgres)
	case "dragoman":
		m.west.startDragoman(*westBinary, "cluster: {name: west}\n")
		m.east.startFederatedWith(m.west)
	case "livekit":
		m.west.startLiveKit()
		m.east.startFederatedWith(m.west)
	}
	line.Set(wideLink)
	return m
}

// selectDirection returns the site of the publishers, and the other one.
func (m *meetings) selectDirection(r row) (local, far *site) {
	local, far = m.east, m.west
	m.media = m.line.Down
	if r.direction == "in" {
		local, far = far, local
		m.media = m.line.Up
	}
	return local, far
}

func (m *meetings) startClients(r row) {
	local, far := m.selectDirection(r)
	rooms := []string{"first", "second", "second"} // of each camera
	if r.cameras == "alone" {
		rooms = rooms[:1]
	}
	for _, room := range slices.Compact(slices.Clone(rooms)) {
		local.startViewer(room, "local", &m.local)
		far.startViewer(room, "far", &m.far)
	}
	for i, room := range rooms {
		level := uint8(noiseLevel)
		if i == len(rooms)-1 { // the speaker joins last, so that the order of joins does not favour it
			level = speechLevel
		}
		m.publishers = append(m.publishers, local.startPublisher(room, uint32(i+1), level, cameraBitrate, r.cameras == "simulcast"))
	}
	slices.Reverse(m.publishers)
}

// recording is the course of one phase.
type recording struct {
	phase
	samples []sample // one a second, including the start and the end
	outages []string
}

// runPhases starts with the clean phase, whose traffic is the rate that the meetings need.
func (m *meetings) runPhases(phases []phase) (all []recording) {
	started := waitFor(func() bool { return m.hasFullQuality(time.Now().Add(-qualityWindow)) })
	if !started {
		m.t.Error("the far site did not reach full quality on a clean link")
	}
	before := m.countOutages("start")
	for _, p := range phases {
		shape := wideLink
		shape.Loss = p.loss
		if p.name == "narrow" {
			clean := m.measure(all[0].samples[0], all[0].samples[all[0].seconds])
			shape.Kbps = int(*narrowShare * clean.linkKbps())
		}
		m.line.Set(shape)
		r := recording{phase: p, samples: m.sampleLink(p.seconds)}
		after := m.countOutages(p.name)
		for name, n := range after {
			if n > before[name] {
				r.outages = append(r.outages, name)
			}
		}
		slices.Sort(r.outages)
		before = after
		all = append(all, r)
	}
	<-time.After(2 * lostAudio) // for the packets in flight
	return all
}

func (m *meetings) sampleLink(seconds int) []sample {
	samples := []sample{{time.Now(), m.media.Counters()}}
	tick := time.Tick(time.Second)
	for range seconds {
		<-tick
		samples = append(samples, sample{time.Now(), m.media.Counters()})
	}
	return samples
}

func (m *meetings) countOutages(phase string) map[string]int {
	counts := map[string]int{"participant": int(m.local.departures.Load() + m.far.departures.Load())}
	m.east.addOutages(counts, phase)
	m.west.addOutages(counts, phase)
	return counts
}

func (m *meetings) writeTrace(recordings []recording) {
	var lines []string
	for _, r := range recordings {
		for i := range r.seconds {
			f := m.measure(r.samples[i], r.samples[i+1])
			lines = append(lines, fmt.Sprintf("%s\t%s %d\t%s", f.from.Format(time.TimeOnly), r.name, i, f))
		}
	}
	check(m.t, os.WriteFile(filepath.Join(m.dir, "seconds.txt"), []byte(formatTable("time\tphase\t"+figuresHeader, lines)), 0o600))
}
