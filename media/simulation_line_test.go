package media

import (
	"cmp"
	"math"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	simHeaders   = 68   // bytes of IP, UDP and SRTP
	simSegment   = 1500 // bytes of a TCP packet
	simGlideTime = 500 * time.Millisecond
	simEventGap  = 7 * time.Second // the mean time between stalls, and between bursts of loss
)

// simLine is a viewer's network and client.
type simLine struct {
	rate      float64       // bit/s; 0: unlimited
	queue     time.Duration // default 300 ms
	roundTrip time.Duration // default 20 ms, all of it towards the client
	jitter    time.Duration // the maximum of a delay that is drawn for each packet
	glide     time.Duration // the maximum of a delay that moves to a new value every simGlideTime
	stall     time.Duration // how long packets are occasionally held, as by a busy client
	burst     time.Duration // how long all packets are occasionally lost
	loss      float64       // fraction lost at random
	lossRun   float64       // the mean number of those losses in a row; 0: they are independent

	policed bool // the line drops what exceeds its rate and a burst of the queue's length, and delays nothing

	noRTX, noTWCC bool
	sendsREMB     bool
	bundles       bool // the client has one connection for all tracks
	kind          bridge.Kind
	namesTiles    bool
	remoteNode    string
}

// simLink is a drop-tail queue that viewers and downloads share. Packets stay in order.
type simLink struct {
	simLine
	sim                *simulation
	free               int64     // when the queue is empty
	arrived            int64     // when the latest packet arrives
	glides             []float64 // a random fraction of glide for each simGlideTime
	stallEnd, burstEnd int64
	longerRoute        time.Duration // added to the delay towards the client
	isInLossRun        bool
	dropoutEnd         int64 // unlike a burst, a dropout also loses the feedback

	downloads  []*simDownload
	acks       []simACK
	downloaded int // bytes

	constant, constantDue float64 // a UDP stream that does not yield, in bit/s; its unsent bytes
}

func (s *simulation) addLink(line simLine) *simLink {
	l := &simLink{simLine: line, sim: s}
	s.links = append(s.links, l)
	return l
}

// enqueue returns when a packet leaves the queue, or false if the queue is full.
func (l *simLink) enqueue(size int, now int64) (left int64, ok bool) {
	l.free = max(l.free, now)
	if time.Duration(l.free-now) > cmp.Or(l.queue, 300*time.Millisecond) {
		return l.free, false
	}
	if l.rate > 0 {
		l.free += int64(float64(size) * 8e9 / l.rate)
	}
	if l.policed {
		return now, true
	}
	return l.free, true
}

// sendConstant sends the packets of the UDP stream that are due.
func (l *simLink) sendConstant(now int64) {
	for ; l.constantDue >= simSegment; l.constantDue -= simSegment {
		l.enqueue(simSegment, now)
	}
}

// propagate returns when a packet that has left the queue arrives.
func (l *simLink) propagate(left int64) int64 {
	arrives := left + int64(cmp.Or(l.roundTrip/2, 20*time.Millisecond)+l.longerRoute)
	if l.jitter > 0 {
		arrives += int64(min(math.Abs(l.sim.random.NormFloat64())/3, 1) * float64(l.jitter))
	}
	if l.glide > 0 {
		whole, part := math.Modf(float64(left) / float64(simGlideTime))
		i := int(whole)
		for len(l.glides) < i+2 {
			l.glides = append(l.glides, l.sim.random.Float64())
		}
		arrives += int64(((1-part)*l.glides[i] + part*l.glides[i+1]) * float64(l.glide))
	}
	l.arrived = max(l.arrived, arrives, l.stallEnd)
	return l.arrived
}

func (l *simLink) loses(now int64) bool {
	chance := l.loss
	if l.lossRun > 0 && l.isInLossRun { // the Gilbert model
		chance = 1 - 1/l.lossRun
	} else if l.lossRun > 0 {
		chance /= l.lossRun * (1 - l.loss)
	}
	l.isInLossRun = l.sim.random.Float64() < chance
	return l.isInLossRun || now < max(l.burstEnd, l.dropoutEnd)
}

func (l *simLink) isEventDue() bool { return l.sim.random.Int64N(int64(simEventGap/simStep)) == 0 }

func (l *simLink) step(now int64) {
	l.constantDue += l.constant / 8 * simStep.Seconds()
	if l.constant > 0 && l.sim.order.IntN(2) == 0 { // otherwise after the calls' packets
		l.sendConstant(now)
	}
	if l.stall > 0 && l.isEventDue() {
		l.stallEnd = now + int64(l.stall)
	}
	if l.burst > 0 && l.isEventDue() {
		l.burstEnd = now + int64(l.burst)
	}
	for ; len(l.acks) > 0 && l.acks[0].arrives <= now; l.acks = l.acks[1:] {
		ack := l.acks[0]
		ack.to.updateWindow(ack)
		l.fillWindow(ack.to, ack.arrives)
	}
	l.downloads = slices.DeleteFunc(l.downloads, func(d *simDownload) bool { return d.remaining <= 0 })
}

// simDownload is a TCP flow with CUBIC (RFC 9438). Its slow start ends only at a loss. Windows are in segments.
type simDownload struct {
	remaining          int // bytes
	inFlight           int
	window, peak, reno float64
	reducedAt          int64
}

// simACK reports a segment's arrival or loss.
type simACK struct {
	to            *simDownload
	sent, arrives int64
	lost          bool
}

func (l *simLink) startDownloads(n, bytes int) {
	for range n {
		d := &simDownload{remaining: bytes, window: 10}
		l.downloads = append(l.downloads, d)
		l.fillWindow(d, l.sim.engine.now())
	}
}

func (l *simLink) stopDownloads() {
	for _, d := range l.downloads {
		d.remaining = 0
	}
}

func (l *simLink) fillWindow(d *simDownload, now int64) {
	if d.inFlight+2 > int(d.window) { // receivers acknowledge every second segment
		return
	}
	for ; d.remaining > 0 && d.inFlight < int(d.window); d.inFlight++ {
		left, ok := l.enqueue(simSegment, now)
		lost := !ok || l.loses(now)
		l.acks = append(l.acks, simACK{to: d, sent: now, arrives: l.propagate(left) + int64(l.roundTrip/2), lost: lost})
		if !lost {
			d.remaining -= simSegment
			l.downloaded += simSegment
		}
	}
}

func (d *simDownload) updateWindow(ack simACK) {
	const c, beta = 0.4, 0.7
	d.inFlight--
	switch {
	case ack.sent < d.reducedAt: // one reduction per round trip
	case ack.lost:
		d.peak = d.window
		d.window = max(beta*d.window, 2)
		d.reno = d.window
		d.reducedAt = ack.arrives
	case d.peak == 0:
		d.window++
	default:
		t := time.Duration(ack.arrives-d.reducedAt).Seconds() - math.Cbrt(d.peak*(1-beta)/c)
		d.reno += 3 * (1 - beta) / (1 + beta) / d.window
		target := min(max(c*t*t*t+d.peak, d.reno, d.window), 1.5*d.window)
		d.window += (target - d.window) / d.window
	}
}
