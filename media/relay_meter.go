package media

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
)

const (
	// firstProbeSSRC starts the SSRCs of heartbeats and probes. Relay.Receive stays below it.
	firstProbeSSRC = port.ShardedSSRCs - port.LoopsMost
	// A tick's part of a probe is sent in at least probePackets packets, unless those would be below minProbeSize bytes.
	probePackets, minProbeSize = 4, 240
)

// probePayload is the content of the largest probe packet.
var probePayload [1100]byte

// relayMeter estimates the bandwidth towards the other node. While it is suspended, only heartbeats are numbered. They show a
// queue, and provide the delay without one, which the estimator could not learn on a full link.
type relayMeter struct {
	shards     []remoteShard // never changes
	heartbeats int           // guarded by the relay's mu, like the writers

	mu        sync.Mutex // guards estimator and its connections; taken last
	estimator *estimate.Bandwidth
}

// remoteShard is a shard of the other node. Each has its own sequence numbers, because a busy loop would look like loss in
// common feedback.
type remoteShard struct {
	history    estimate.History
	connection estimate.Connection
	writer     secure.Writer
	packet     forward.Packet // the latest heartbeat or probe
}

// newRelayMeter returns a suspended meter.
func newRelayMeter(link *secure.Link, shards int) *relayMeter {
	m := &relayMeter{shards: make([]remoteShard, shards), estimator: estimate.NewLink()}
	for i := range uint32(shards) {
		ssrc := firstProbeSSRC + i
		s := m.shardOf(ssrc)
		s.packet.SSRC = ssrc
		s.writer.Init(link, ssrc)
		s.writer.SetExtensions(forward.Extensions{Number: relayNumber}, &s.history)
		m.estimator.Add(&s.connection)
	}
	m.estimator.Suspend()
	return m
}

func (m *relayMeter) shardOf(ssrc uint32) *remoteShard { return &m.shards[ssrc%uint32(len(m.shards))] }

// handleTWCC handles transport-wide feedback, whose media SSRC identifies the shard.
func (r *Relay) handleTWCC(b []byte) {
	m := r.meter.Load()
	if m == nil {
		return
	}
	s := m.shardOf(binary.BigEndian.Uint32(b[8:]))
	m.mu.Lock()
	defer m.mu.Unlock()
	valid := s.connection.TWCC(time.Duration(r.engine.now()), &s.history, b)
	if !valid {
		r.flow.malformed.Add(1)
	}
}

func (m *relayMeter) resume(now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.shards {
		m.shards[i].history.Enlarge()
	}
	m.estimator.Resume(time.Duration(now))
}

func (m *relayMeter) suspend() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.shards {
		m.shards[i].history.Shrink()
	}
	m.estimator.Suspend()
}

// read returns the state of the link, and whether the heartbeats of a suspended meter show a queue.
func (m *relayMeter) read(now int64) (line estimate.State, queued bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.estimator.State(time.Duration(now)), m.estimator.HasLastingQueue()
}

// reportDemand sets the bitrate that feedback does not cover, and the bandwidth that would improve a video, in bit/s.
// It may start a probe.
func (m *relayMeter) reportDemand(unnumbered, wanted int, now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.estimator.SetSound(unnumbered)
	m.shards[0].connection.Probe(time.Duration(now), wanted)
}

// sendHeartbeats sends an empty packet to each of the next n shards.
func (m *relayMeter) sendHeartbeats(n int, now int64) {
	for range n {
		m.heartbeats++
		m.shards[m.heartbeats%len(m.shards)].sendPacket(0, now, nil)
	}
}

// sendProbe sends the packets of a probe that are due, and reports whether the probe continues.
func (m *relayMeter) sendProbe(now int64) bool {
	m.mu.Lock()
	bytes := m.estimator.Padding(time.Duration(now))
	probing := m.estimator.Probing(time.Duration(now))
	m.mu.Unlock()
	if bytes <= 0 {
		return probing
	}
	s := &m.shards[0]
	size := min(max(bytes/probePackets, minProbeSize), len(probePayload))
	packets := (bytes + size - 1) / size
	s.writer.Gather(func(out any) {
		for range packets {
			s.sendPacket(bytes/packets, now, out)
		}
	})
	return probing
}

func (s *remoteShard) sendPacket(size int, now int64, out any) {
	p := &s.packet
	*p = forward.Packet{SSRC: p.SSRC, Seq: p.Seq + 1, TS: p.TS + 1, At: now, Body: probePayload[:size], Out: out}
	_ = s.writer.Write(p) // the feedback reports a dropped packet
}

// arrivalsPerPacket keeps transport-wide feedback below the MTU. It also bounds the reordering that feedback covers.
const arrivalsPerPacket = 400

// reportRelayArrivals sends the feedback of a shard. It omits old numbers, such as those of retransmissions: the recorder
// would report all later packets again, or take a very old number for a new one.
func (f *flow) reportRelayArrivals(all []arrival) {
	list, previous := all[:0], f.reported
	for _, p := range all {
		if !p.late {
			previous = p.seq
		}
		isNear := min(p.seq-previous, previous-p.seq) < arrivalsPerPacket
		if isNear && f.reported-p.seq > 2*arrivalsPerPacket {
			list = append(list, p)
		}
	}
	// The other node's loops reorder packets, and a gap at the end of a chunk would count as loss.
	slices.SortFunc(list, func(a, b arrival) int { return int(int16(a.seq - b.seq)) })
	for chunk := range slices.Chunk(list, arrivalsPerPacket) {
		f.reportArrivals(f.ssrc^1, chunk) // feedback is read late, so it needs its own SRTCP replay window
		f.reported = chunk[len(chunk)-1].seq
	}
}
