//go:build long && !race

package browser

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/netline"
	"dragoman/e2e/testkit/measure"
)

// wanRow describes a viewer's line that has a round trip. Only the sender publishes.
type wanRow struct {
	roundTrip time.Duration
	glide     time.Duration // of the downlink's delay
	downloads int
	pages     bool // web pages load on the line
	slides    bool // they replace the sender's camera
	sibling   bool // a second viewer shares the line

	minKept    float64 // percent of the bystander's earlier bitrate
	everySlide bool    // the line is wide enough for all slides
}

var (
	twoDownloads = &wanRow{roundTrip: 40 * time.Millisecond, downloads: 2, minKept: 80}
	glidingDelay = &wanRow{roundTrip: 60 * time.Millisecond, glide: 100 * time.Millisecond, minKept: 90}
	allSlides    = &wanRow{roundTrip: 40 * time.Millisecond, slides: true, minKept: 80, everySlide: true}
	someSlides   = &wanRow{roundTrip: 40 * time.Millisecond, slides: true, minKept: 80}
	twoViewers   = &wanRow{roundTrip: 40 * time.Millisecond, sibling: true}
	webPages     = &wanRow{roundTrip: 40 * time.Millisecond, pages: true, minKept: 80}
	scrolling    = &wanRow{roundTrip: 40 * time.Millisecond, slides: true}
	departure    = &wanRow{}
	// speakerUplink puts the sender on the line, instead of the viewer.
	speakerUplink = &wanRow{roundTrip: 60 * time.Millisecond}
)

// isNarrow reports whether the call itself exceeds the line. Other lines are wide, and disturbed for a time.
func (w *wanRow) isNarrow() bool { return w.slides || w.sibling }

const (
	wanBaselineTime = playback.SlidePeriod
	wanMeasureTime  = 30 * time.Second
	// wanSlides omits the last slide, which may still be on its way.
	wanSlides = int(wanMeasureTime/playback.SlidePeriod) - 1
)

// wanResult holds the measurements of a meeting with a wanRow. A figure that does not apply to the row is 0.
type wanResult struct {
	viewer       playback.Result
	standstill   time.Duration // longest time without a frame, or without a new slide
	restored     time.Duration
	slides       int
	slideLatency time.Duration
	imbalance    float64 // ratio of the two viewers' bitrates
	kept         float64 // percent of the bystander's earlier bitrate
	keyFrames    float64 // at the bystander
	downloads    float64 // percent of the line
	line         netline.Counters
	busy         float64
}

const wanColumns = "viewer: " + playback.Columns + "\tstandstill s\trestored s\tslides\tlatency s\timbalance\t" +
	"bystander: kept %\tkey frames\tline: downloads %\tqueue ms\tdropped %\thost busy %"

func (r wanResult) String() string {
	optional := func(value float64) string {
		if value == 0 {
			return "-"
		}
		return fmt.Sprintf("%.3g", value)
	}
	return fmt.Sprintf("%s\t%.1f\t%s\t%s\t%s\t%s\t%.0f\t%.0f\t%s\t%d\t%.1f\t%.0f", r.viewer, r.standstill.Seconds(),
		formatRestoreTime(r.restored), optional(float64(r.slides)), optional(r.slideLatency.Seconds()), optional(r.imbalance),
		r.kept, r.keyFrames, optional(r.downloads), r.line.MeanQueue().Milliseconds(), r.line.DroppedPercent(), r.busy)
}

func (r wanResult) checkLimits(run *measure.Run, row lineRow) {
	w := row.wan
	run.AtLeast("percent of the bystander's bitrate", r.kept, w.minKept)
	if w.isNarrow() { // otherwise the line itself delays and drops audio
		run.AtMost("percent of concealed audio", r.viewer.Concealed, 2)
	} else if !w.pages {
		run.AtMost("seconds of standstill", r.standstill.Seconds(), 1)
		run.AtMost("seconds until the quality is restored", r.restored.Seconds(), 5)
	}
	run.AtLeast("the downloads' percent of the line", r.downloads, 100*float64(w.downloads)/float64(w.downloads+1))
	if w.slides {
		run.AtMost("seconds without a new slide", r.standstill.Seconds(), 10)
		run.AtMost("the bystander's key frames", r.keyFrames, float64(wanSlides+1))
	}
	if w.everySlide {
		run.AtLeast("slides", float64(r.slides), float64(wanSlides))
		run.AtMost("a slide's latency in seconds", r.slideLatency.Seconds(), 5)
	}
	if w.sibling {
		run.AtMost("mean queue in ms", float64(r.line.MeanQueue().Milliseconds()), 150)
		run.AtMost("ratio of the viewers' bitrates", r.imbalance, 3)
	}
}

// measureWAN holds the meeting of a wanRow.
func (m *lineMeeting) measureWAN() wanResult {
	m.shapeLine(0)
	m.join(m.sender)
	m.join(m.bystander)
	if m.wan.slides {
		m.sender.run("window.lobby.share(playbackProbe.createSlides())")
	}
	if m.wan.isNarrow() {
		return m.measureNarrowLine()
	}
	return m.measureDisturbedLine()
}

func (m *lineMeeting) measureNarrowLine() wanResult {
	m.observe(playback.AdaptTime)
	baseline := m.evaluate(m.bystander, wanBaselineTime)
	m.join(m.viewer)
	if m.wan.sibling {
		m.join(m.sibling)
	}
	m.observe(10 * time.Second)
	return m.measurePeriod(baseline)
}

func (m *lineMeeting) measureDisturbedLine() wanResult {
	m.join(m.viewer)
	m.observe(playback.AdaptTime)
	before := m.evaluate(m.viewer, wanBaselineTime)
	m.shapeLine(m.wan.glide)
	var downloads []*download
	for range m.wan.downloads {
		downloads = append(downloads, m.startDownload())
	}
	if m.wan.pages {
		m.scheduleWebPages()
	}
	r := m.measurePeriod(m.evaluate(m.bystander, wanBaselineTime))
	for _, d := range downloads {
		d.stop()
		r.downloads += 100 * d.kbps / float64(m.down)
	}
	m.shapeLine(0)
	if !m.wan.pages { // the period includes the recovery from each page
		r.restored = m.waitForQuality(m.viewer, before)
	}
	return r
}

// measurePeriod observes the meeting for wanMeasureTime. baseline is the bystander's earlier media.
func (m *lineMeeting) measurePeriod(baseline playback.Result) wanResult {
	if baseline.Video[0].FPS == 0 {
		m.t.Fatal("the bystander had no video before the measurement")
	}
	fmt.Fprintln(&m.trace, "the measurement starts")
	keyFrames := m.evaluate(m.bystander, wanBaselineTime).Video[0].KeyFramesDecoded
	counters := m.line.Down.Counters()
	busy := m.measureHostLoad()
	from := time.Now()
	to := from.Add(wanMeasureTime)
	m.observe(wanMeasureTime)
	fmt.Fprintln(&m.trace, "the measurement ends")
	bystander := m.evaluate(m.bystander, wanMeasureTime).Video[0]
	r := wanResult{
		viewer:     m.evaluate(m.viewer, wanMeasureTime),
		standstill: m.viewer.frames.LongestGap(from, to),
		kept:       100 * bystander.Kbps / baseline.Video[0].Kbps,
		keyFrames:  bystander.KeyFramesDecoded - keyFrames,
		line:       m.line.Down.Counters().Since(counters),
		busy:       busy(),
	}
	if m.wan.slides {
		r.standstill = m.viewer.frames.NewSlides().LongestGap(from, to)
		r.slides, r.slideLatency = m.viewer.frames.CountSlides(from, to.Add(-playback.SlidePeriod))
	}
	if m.wan.sibling {
		sibling := m.evaluate(m.sibling, wanMeasureTime)
		r.imbalance = max(sibling.Kbps/r.viewer.Kbps, r.viewer.Kbps/sibling.Kbps)
		r.standstill = max(r.standstill, m.sibling.frames.LongestGap(from, to))
		r.viewer.Concealed = max(r.viewer.Concealed, sibling.Concealed)
	}
	m.saveSDP()
	return r
}

func (m *lineMeeting) shapeLine(glide time.Duration) {
	m.line.Up.Set(netline.Shape{Delay: m.wan.roundTrip / 2})
	m.line.Down.Set(netline.Shape{Delay: m.wan.roundTrip / 2, Kbps: m.down, Queue: 300 * time.Millisecond, Glide: glide})
}

// observeLine collects the last second's frames behind the line, and traces the line.
func (m *lineMeeting) observeLine() {
	for _, p := range m.joined {
		isReference := m.wan == scrolling && p == m.bystander
		if p.laptop != m.viewer.laptop && !isReference {
			continue
		}
		known := len(p.frames.NewSlides())
		p.frames = append(p.frames, eval[playback.Frames](p.guest, playback.ReadFrames)...)
		for _, f := range p.frames.NewSlides()[known:] {
			fmt.Fprintf(&m.trace, "%2d %-9s has a new slide after %d ms\n", m.seconds, p.name, f.At-f.Slide)
		}
	}
	total := m.line.Down.Counters()
	c := total.Since(m.traced)
	m.traced = total
	fmt.Fprintf(&m.trace, "%2d Line      %dk queue=%dms dropped=%d\n", m.seconds, 8*c.Bytes/1000, c.MeanQueue().Milliseconds(), c.Dropped)
}

// download is a TCP flow with CUBIC from the server's host to the viewer's.
type download struct {
	stop func()
	kbps float64 // set by stop
}

// connectAcrossLine returns the ends of a TCP connection from the server's host to the viewer's.
func (m *lineMeeting) connectAcrossLine() (sender, receiver net.Conn) {
	var (
		listener net.Listener
		err      error
	)
	m.viewer.laptop.do(func() { listener, err = net.Listen("tcp", fmt.Sprintf("10.0.%d.2:0", m.viewer.laptop.link)) })
	check(m.t, err)
	defer listener.Close()
	dialer := net.Dialer{Control: selectCubic}
	m.host.do(func() { sender, err = dialer.DialContext(timeoutContext(m.t), "tcp", listener.Addr().String()) })
	check(m.t, err)
	receiver, err = listener.Accept()
	check(m.t, err, sender.(*net.TCPConn).SetLinger(0)) // closing discards the unsent data
	return sender, receiver
}

func (m *lineMeeting) startDownload() *download {
	sender, receiver := m.connectAcrossLine()
	d := &download{}
	var ends sync.WaitGroup
	ends.Go(func() { io.CopyN(sender, rand.Reader, 1<<30) })
	ends.Go(func() {
		began := time.Now()
		received, _ := io.Copy(io.Discard, receiver)
		d.kbps = 8 * float64(received) / 1000 / time.Since(began).Seconds()
	})
	d.stop = func() {
		sender.Close()
		receiver.Close()
		ends.Wait()
	}
	m.t.Cleanup(d.stop)
	return d
}

// scheduleWebPages loads two pages during wanMeasureTime. A page has 30 connections of 30 to 50 kB, which start together.
func (m *lineMeeting) scheduleWebPages() {
	const connections = 30
	var senders []net.Conn
	for range 2 * connections {
		sender, receiver := m.connectAcrossLine()
		m.t.Cleanup(func() {
			sender.Close()
			receiver.Close()
		})
		go io.Copy(io.Discard, receiver)
		senders = append(senders, sender)
	}
	for i, sender := range senders {
		start := time.Second + time.Duration(i/connections)*wanMeasureTime/2
		time.AfterFunc(start, func() { sender.Write(make([]byte, 30_000+i%3*10_000)) })
	}
}

// selectCubic overrides the host's default, because BBR does not fill a queue.
func selectCubic(_, _ string, socket syscall.RawConn) error {
	var optionErr error
	err := socket.Control(func(fd uintptr) {
		optionErr = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "cubic")
	})
	return errors.Join(err, optionErr)
}
