package estimate

import (
	"math/rand/v2"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/layer"
)

// path simulates a bottleneck with a queue and a receiver that sends feedback, in virtual time.
type path struct {
	rate   float64       // bit/s
	queue  time.Duration // queue capacity
	delay  time.Duration // propagation delay
	jitter time.Duration // maximum extra delay; packets stay in order
	loss   float64       // fraction lost at random
	voices int           // audio streams in addition to the first
	beside float64       // fraction of the rate used by cross traffic
	down   bool          // packets and feedback are lost

	h       *History
	rnd     *rand.Rand
	free    time.Duration // when the line is free again
	last    time.Duration // arrival time of the last packet
	pending []fate
	dropped int
	said    int           // audio packets sent
	unheard int           // audio packets lost
	worst   time.Duration // highest delay of a delivered packet
}

type fate struct {
	seq     uint16
	arrives time.Duration
	lost    bool
}

func newPath(p path) *path {
	p.h = &History{}
	p.rnd = rand.New(rand.NewPCG(1, 2))
	if p.delay == 0 {
		p.delay = 20 * ms
	}
	return &p
}

// send sends a packet.
func (p *path) send(now time.Duration, size int) {
	f := fate{seq: p.h.Next(now, size)}
	begin := max(now, p.free)
	if p.down || begin-now >= p.queue {
		p.dropped++
		f.lost, f.arrives = true, p.last
		p.pending = append(p.pending, f)
		return
	}
	p.free = begin + time.Duration(float64(size)*8/(p.rate*(1-p.beside))*float64(s))
	f.arrives = p.free + p.delay
	if p.jitter > 0 {
		f.arrives += time.Duration(p.rnd.Int64N(int64(p.jitter)))
	}
	f.arrives = max(f.arrives, p.last)
	p.last = f.arrives
	f.lost = p.rnd.Float64() < p.loss
	if f.lost {
		p.dropped++
	} else {
		p.worst = max(p.worst, f.arrives-now)
	}
	p.pending = append(p.pending, f)
}

// speak sends an audio packet, which has no transport-wide number.
func (p *path) speak(now time.Duration) {
	const size = 120
	begin := max(now, p.free)
	if p.said++; begin-now >= p.queue {
		p.unheard++
		return
	}
	p.free = begin + time.Duration(size*8/p.rate*float64(s))
}

// feedback reports all packets that have arrived or are lost. The receiver's clock has an offset.
func (p *path) feedback(now time.Duration) *rtcp.TransportLayerCC {
	n := 0
	for n < len(p.pending) && p.pending[n].arrives <= now {
		n++
	}
	if n == 0 || p.down {
		return nil
	}
	report := p.pending[:n]
	p.pending = p.pending[n:]
	const ahead = 1 << 30 * 64 * ms % (1 << 24 * 64 * ms)
	at := (report[0].arrives + ahead).Truncate(64 * ms)
	cc := &rtcp.TransportLayerCC{
		BaseSequenceNumber: report[0].seq, PacketStatusCount: uint16(n), ReferenceTime: uint32(at/(64*ms)) & (1<<24 - 1),
	}
	vector := &rtcp.StatusVectorChunk{SymbolSize: rtcp.TypeTCCSymbolSizeTwoBit}
	for _, f := range report {
		symbol := rtcp.TypeTCCPacketNotReceived
		if !f.lost {
			symbol = rtcp.TypeTCCPacketReceivedLargeDelta
			remote := (f.arrives + ahead).Truncate(250 * time.Microsecond)
			cc.RecvDeltas = append(cc.RecvDeltas, &rtcp.RecvDelta{Type: symbol, Delta: (remote - at).Microseconds()})
			at = remote
		}
		vector.SymbolList = append(vector.SymbolList, symbol)
	}
	for list := vector.SymbolList; len(list) > 0; list = list[min(7, len(list)):] {
		chunk := *vector
		chunk.SymbolList = append(append([]uint16(nil), list[:min(7, len(list))]...), make([]uint16, 7-min(7, len(list)))...)
		cc.PacketChunks = append(cc.PacketChunks, &chunk)
	}
	return cc
}

// marshal writes feedback, nil if that is impossible.
func marshal(cc *rtcp.TransportLayerCC) []byte {
	cc.Header = rtcp.Header{Count: rtcp.FormatTCC, Type: rtcp.TypeTransportSpecificFeedback, Length: uint16(cc.MarshalSize()/4 - 1)}
	raw, err := cc.Marshal()
	if err != nil {
		return nil
	}
	return raw
}

// viewer is a subscriber of one simulcast track at the end of a path.
type viewer struct {
	path   *path
	b      single
	video  *layer.Subscription
	layers []layer.Layer
	now    time.Duration
	keys   int // frames that were key frames
	shown  int // layer of the last frame, -1: none
	frames int
	pauses bool          // video may be paused
	gap    time.Duration // between frames

	at      [3]time.Duration // how long each layer was sent
	changes int
	padding int // bytes
}

func newViewer(p *path) *viewer {
	v := &viewer{path: p, b: newSingle(), now: start, shown: -1, gap: 40 * ms}
	v.layers = []layer.Layer{{RID: "q", Bitrate: 150_000}, {RID: "h", Bitrate: 500_000}, {RID: "f", Bitrate: 1_500_000}}
	v.video = &layer.Subscription{Layers: v.layers}
	return v
}

// forget resets the counters.
func (v *viewer) forget() {
	v.at, v.changes, v.padding, v.path.dropped, v.path.worst = [3]time.Duration{}, 0, 0, 0, 0
}

// watch runs the simulation for d.
func (v *viewer) watch(d time.Duration) {
	const step = 20 * ms
	for end := v.now + d; v.now < end; v.now += step {
		for range 1 + v.path.voices {
			v.path.speak(v.now)
		}
		if v.now%(100*ms) == 0 {
			if cc := v.path.feedback(v.now); cc != nil {
				v.b.TWCC(v.now, v.path.h, marshal(cc))
			}
		}
		if v.now%(200*ms) == 0 {
			v.choose()
		}
		for n := v.b.Padding(v.now); n > 0; n -= 240 {
			v.path.send(v.now, 240)
			v.padding += 240
		}
		if v.now%v.gap == 0 {
			v.frame()
		}
	}
}

func (v *viewer) choose() {
	for i := range v.layers {
		v.layers[i].Last = v.now
	}
	audio := (1 + v.path.voices) * 48_000
	v.b.SetSound(audio)
	budget := layer.Budget{Confirmed: v.pauses, Overflowing: v.b.State(v.now).Overflowing}
	budget.Estimate, _ = v.b.Estimate()
	subs := []*layer.Subscription{v.video, {Audio: true, Layers: []layer.Layer{{Bitrate: audio}}}}
	before := v.video.Target()
	layer.Allocate(v.now, budget, subs)
	if v.video.Target() != before {
		v.changes++
	}
	if want := layer.Wanted(budget, subs); want > 0 {
		v.b.Probe(v.now, want)
	}
}

// frame sends a frame, 25 times a second as a rule. One in a hundred is a key frame, six times
// as large, and so is the first of a layer.
func (v *viewer) frame() {
	target := v.video.Target()
	if target < 0 {
		return
	}
	v.at[target] += v.gap
	size := int(float64(v.layers[target].Bitrate) / 8 * v.gap.Seconds())
	if v.frames++; v.shown != target || v.frames%100 == 0 {
		size *= 6
		v.keys++
	}
	v.shown = target
	for ; size > 0; size -= 1100 {
		v.path.send(v.now, min(size, 1100))
		v.b.Sent(v.now, min(size, 1100))
	}
}
