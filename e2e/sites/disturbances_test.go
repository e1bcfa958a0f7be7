//go:build long && !race && linux

package sites

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/e2e/netline"
	"dragoman/e2e/testkit/measure"
)

// disturbance is a row with one meeting and one event. With the servers "viewer", west is only the far viewer's router.
type disturbance struct {
	name    string // SERVERS/DIRECTION/EVENT
	cameras int
	bitrate float64 // of each camera
	screen  *screen
	delay   time.Duration // of the link

	kbps           int // the line narrows to this rate
	queue          time.Duration
	udpKbps        int // other traffic on the narrow line
	dropout, pause time.Duration

	moving   int           // cameras that must move on the narrow line
	maxQueue time.Duration // of the mean; 0: any
}

const ms = time.Millisecond

var disturbances = []disturbance{
	{name: "viewer/out/slide", cameras: 3, bitrate: 400_000, screen: &screen{190_000, 60, 60}, delay: 40 * ms, kbps: 1000, queue: 1000 * ms, moving: 2},
	{name: "viewer/out/udp", cameras: 1, bitrate: 850_000, delay: 40 * ms, kbps: 4000, queue: 600 * ms, udpKbps: 3500, moving: 1, maxQueue: 150 * ms},
	{name: "viewer/out/film", cameras: 1, bitrate: 400_000, screen: &screen{70_000, 6400, 70_000}, delay: 40 * ms, kbps: 700, queue: 300 * ms, moving: 1},
	{name: "dragoman/out/dropout-500", cameras: 2, bitrate: cameraBitrate, delay: 15 * ms, dropout: 500 * ms},
	// The viewer is a Pion client, whose SRTP replay window of 64 packets must cover the gap.
	{name: "dragoman/out/dropout-1000", cameras: 2, bitrate: 400_000, delay: 15 * ms, dropout: 1000 * ms},
	{name: "livekit/out/dropout-1000", cameras: 2, bitrate: cameraBitrate, delay: 15 * ms, dropout: 1000 * ms},
	{name: "livekit/in/pause", cameras: 2, bitrate: cameraBitrate, delay: 5 * ms, pause: 1000 * ms},
}

// TestDisturbances runs its rows concurrently, and logs one table.
func TestDisturbances(t *testing.T) {
	createClientNetwork(t)
	pattern := regexp.MustCompile(*rowPattern)
	var lines series[string]
	var rows sync.WaitGroup
	for i, d := range disturbances {
		if pattern.MatchString(d.name) {
			rows.Go(func() {
				t.Run(d.name, func(t *testing.T) {
					measure.Row(t, func(run *measure.Run) { lines.add(d.measure(run, d.startMeeting(run, 100+i))) })
				})
			})
		}
	}
	rows.Wait()
	if len(lines.all()) == 0 && len(selectRows(pattern)) == 0 {
		t.Fatalf("no row that matches %q was measured", pattern)
	}
	header := "row\t" + figuresHeader + "\tworst standstill s\tscreen fps\tscreen latency s\tmissed"
	t.Log("\n" + formatTable(header, slices.Sorted(slices.Values(lines.all()))))
}

func (d disturbance) wideShape() netline.Shape {
	return netline.Shape{Kbps: 50_000, Queue: wideLink.Queue, Delay: d.delay}
}

func (d disturbance) startMeeting(run *measure.Run, subnet int) *meetings {
	const room = "first"
	parts := strings.Split(d.name, "/")
	r := row{parts[0], parts[1], parts[2], subnet}
	m := startSites(run, r, nil)
	m.line.Set(d.wideShape())
	local, far := m.selectDirection(r)
	local.startViewer(room, "local", &m.local)
	switch {
	case r.servers == "viewer":
		m.routeAcrossLine(local.startViewer(room, "far", &m.far))
	case r.servers == "livekit" && d.dropout > 0:
		viewer := far.startViewer(room, "far", &m.far)
		enlargeReceiveBuffer(m.t, findViewerPort(m.t, viewer))
		m.far.nackSender.Store(viewer.LocalParticipant.GetSubscriberPeerConnection())
	default:
		far.startViewer(room, "far", &m.far)
	}
	for source := d.cameras; source > 0; source-- {
		level := uint8(silentLevel)
		if source == 1 {
			level = speechLevel
		}
		m.publishers = append(m.publishers, local.startPublisher(room, uint32(source), level, d.bitrate, false))
	}
	slices.Reverse(m.publishers)
	if d.screen != nil {
		local.startPresenter(room, *d.screen)
	}
	return m
}

// routeAcrossLine sends east's media for one client through west. Feedback stays direct, so the line's delay is the round trip.
func (m *meetings) routeAcrossLine(client *lksdk.Room) {
	port := findViewerPort(m.t, client)
	m.west.do(m.t, func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0) })
	check(m.t, os.WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", []byte("0"), 0))
	check(m.t, os.WriteFile("/proc/sys/net/ipv4/conf/"+m.west.namespace+"/rp_filter", []byte("0"), 0))
	runIP(m.t, "-n %s route add %s via %s table 1", m.east.namespace, clientAddress, m.west.address)
	runIP(m.t, "-n %s rule add ipproto udp dport %d table 1", m.east.namespace, port)
}

// startUDP sends a constant stream from east to the discard port of west.
func (m *meetings) startUDP(kbps int) {
	const frameSize, headerSize = 1250, 42
	var conn net.PacketConn
	m.east.do(m.t, func() (err error) {
		conn, err = net.ListenPacket("udp", m.east.address+":0")
		return err
	})
	go func() {
		defer conn.Close()
		payload, to := make([]byte, frameSize-headerSize), &net.UDPAddr{IP: net.ParseIP(m.west.address), Port: 9}
		for due := time.Now(); m.t.Context().Err() == nil; due = due.Add(8 * frameSize * ms / time.Duration(kbps)) {
			<-time.After(time.Until(due))
			conn.WriteTo(payload, to)
		}
	}()
}

// disturb starts the row's event, and returns the phase that measures it.
func (d disturbance) disturb(m *meetings) phase {
	switch {
	case d.dropout > 0:
		m.line.Set(netline.Shape{Cut: true})
		time.AfterFunc(d.dropout, func() { m.line.Set(d.wideShape()) })
		return phase{name: "dropout", seconds: 10}
	case d.pause > 0:
		check(m.t, m.east.process.Signal(syscall.SIGSTOP))
		time.AfterFunc(d.pause, func() { m.east.process.Signal(syscall.SIGCONT) })
		return phase{name: "pause", seconds: 15}
	case d.udpKbps > 0:
		m.startUDP(d.udpKbps)
	}
	m.media.Set(netline.Shape{Kbps: d.kbps, Queue: d.queue, Delay: d.delay})
	return phase{name: "narrow", seconds: 32, settle: 12}
}

// measure returns the row's line of the table.
func (d disturbance) measure(run *measure.Run, m *meetings) string {
	clean := recording{phase: phase{name: "clean", seconds: 12, settle: 9}}
	clean.samples = m.sampleLink(clean.seconds)
	before := m.measure(clean.samples[clean.settle], clean.samples[clean.seconds])
	rec := recording{phase: d.disturb(m)}
	rec.samples = m.sampleLink(rec.seconds)
	<-time.After(lostAudio)
	if *traceDir != "" {
		m.writeTrace([]recording{clean, rec})
	}
	m.countOutages(rec.name) // saves the metrics
	f := m.measure(rec.samples[rec.settle], rec.samples[rec.seconds])
	speaker := m.publishers[0] // a server may withhold the silent microphones
	audio := m.far.audio.measureLatencies(speaker.source, speaker.audio.all(), f.interval)
	f.audio = percentWithin(audio, lostAudio)
	f.late = f.audio - percentWithin(audio, lateAudio)
	d.checkLimits(run, before, f)
	missed := strings.Join(run.Missed(""), ",")
	shared := m.far.measureVideo(screenSource, f.interval)
	return fmt.Sprintf("%s\t%s\t%.1f\t%.1f\t%.2f\t%s", d.name+run.Attempt.Suffix(), f, f.worstStandstill(), shared.fps, shared.latency, cmp.Or(missed, "-"))
}

func (f figures) worstStandstill() (seconds float64) {
	for _, v := range f.far {
		seconds = max(seconds, v.standstill)
	}
	return seconds
}

func (d disturbance) checkLimits(run *measure.Run, before, f figures) {
	kbps := d.bitrate / 1000
	for _, v := range before.far {
		run.AtLeast("start", v.kbps, 0.8*kbps)
	}
	run.AtLeast("start-link", before.linkKbps(), kbps/2)
	run.Control("video has its bitrate before the event", run.Missed("start") == nil)
	f.checkHost(run)
	if gap := d.dropout + d.pause; gap > 0 {
		for _, v := range f.local {
			run.AtLeast("local", v.kbps, 0.8*kbps)
		}
		run.AtMost("standstill", f.worstStandstill(), gap.Seconds()+1)
		return
	}
	stands := func(v videoFigures) bool { return v.fps < 10 || v.standstill > f.seconds()/10 }
	run.AtLeast("audio", f.audio, 98)
	run.AtLeast("fps", f.far[0].fps, 10)
	run.AtMost("standstill", f.far[0].standstill, f.seconds()/10)
	run.AtLeast("cameras", float64(len(slices.DeleteFunc(slices.Clone(f.far), stands))), float64(d.moving))
	if d.maxQueue > 0 {
		run.AtMost("queue", f.link.MeanQueue().Seconds(), d.maxQueue.Seconds())
	}
}
