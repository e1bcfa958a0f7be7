package forward

import (
	"bytes"
	"slices"
	"testing"
)

// bursts holds layers with two subscriptions each, all of which have received packet 0.
type bursts struct {
	t      *testing.T
	layers []*Layer
	burst  Burst
	sent   []delivery
}

// delivery is a packet that was sent to a subscription.
type delivery struct {
	layer, to int
	n         uint32
}

// subscriber is a Writer that records each delivery.
type subscriber struct {
	b         *bursts
	layer, to int
}

// Write implements Writer.
func (s subscriber) Write(p *Packet) error {
	s.b.sent = append(s.b.sent, delivery{s.layer, s.to, p.TS / 3000})
	return nil
}

func newBursts(t *testing.T, layers int) *bursts {
	t.Helper()
	b := &bursts{t: t}
	for i := range layers {
		track, src := NewTrack(), NewSource(newSink(), &Clock{})
		track.Feed(src, 1)
		b.layers = append(b.layers, video(src, ""))
		for to := range 2 {
			subscribed(track, subscriber{b, i, to}, 1).lastTS = 0 // the first packet gets this timestamp
		}
		b.push(i, 0, nil)
	}
	b.sent = nil
	return b
}

// push pushes packet n of a layer.
func (b *bursts) push(layer, n int, burst *Burst) {
	push(b.layers[layer], n, Arrival{At: ms, Burst: burst})
}

// expect checks the packets sent to both subscriptions of a layer since the last call. turns is the expected
// number of runs of consecutive deliveries to one subscription; 0 accepts any.
func (b *bursts) expect(layer, turns int, want ...uint32) {
	b.t.Helper()
	var got [2][]uint32
	var rest []delivery
	n := 0
	for i, d := range b.sent {
		if i == 0 || d.layer != b.sent[i-1].layer || d.to != b.sent[i-1].to {
			n++
		}
		if d.layer == layer {
			got[d.to] = append(got[d.to], d.n)
		} else {
			rest = append(rest, d)
		}
	}
	if !slices.Equal(got[0], want) || !slices.Equal(got[1], want) || turns != 0 && n != turns {
		b.t.Errorf("sent %v in %d turns, not %v in %d", got, n, want, turns)
	}
	b.sent = rest
}

// The packets of one read are sent together, subscription by subscription.
func TestBurst(t *testing.T) {
	b := newBursts(t, 2)
	if !b.burst.Empty() {
		t.Error("a new burst is not empty")
	}
	for n := range 3 {
		b.push(0, n+1, &b.burst)
		b.push(1, n+1, &b.burst)
	}
	b.expect(0, 0)
	b.expect(1, 0)
	if b.burst.Empty() {
		t.Error("the burst is empty after Push")
	}
	b.burst.Forward(nil)
	b.expect(0, 4, 1, 2, 3)
	b.expect(1, 2, 1, 2, 3)
	if !b.burst.Empty() {
		t.Error("the burst is not empty after Forward")
	}
	b.burst.Forward(nil)
	b.expect(0, 0)
	b.push(0, 4, &b.burst)
	b.burst.Forward(nil)
	b.expect(0, 2, 4)
}

// No packet overtakes held packets, and only the next in sequence is added to them.
func TestBurstKeepsOrder(t *testing.T) {
	b := newBursts(t, 1)
	for _, n := range []int{1, 2, 4} {
		b.push(0, n, &b.burst)
	}
	b.expect(0, 2, 1, 2)
	b.push(0, 3, &b.burst) // late
	b.expect(0, 0, 4, 3)
	b.push(0, 5, &b.burst)
	b.push(0, 5, &b.burst) // came twice
	b.expect(0, 2, 5)
	b.push(0, 6, &b.burst)
	b.push(0, 7, nil) // over another path
	b.expect(0, 0, 6, 7)
	b.burst.Forward(nil)
	b.expect(0, 0)
	b.push(0, 8, &b.burst)
	b.burst.Drop()
	b.push(0, 9, &b.burst)
	b.burst.Forward(nil)
	b.expect(0, 2, 9)
}

// A burst holds a limited number of packets and layers.
func TestBurstIsBounded(t *testing.T) {
	b := newBursts(t, burstLayers+1)
	for n := range maxRun {
		b.push(0, n+1, &b.burst)
	}
	b.expect(0, 0)
	b.push(0, maxRun+1, &b.burst)
	if len(b.sent) != 2*maxRun {
		t.Errorf("%d are sent", len(b.sent))
	}
	b.burst.Drop()
	b.sent = nil
	for i := range b.layers {
		if i > 0 {
			b.push(i, 1, &b.burst)
		}
	}
	b.push(0, maxRun+2, &b.burst)
	b.expect(0, 2, maxRun+2)
	if len(b.sent) > 0 {
		t.Errorf("%v did not wait", b.sent)
	}
}

// Packets that arrive at a closed gate are not sent after it opens, and held packets are not sent after it closes.
func TestBurstBehindGate(t *testing.T) {
	b := newBursts(t, 1)
	track := b.layers[0].source.track.Load()
	b.push(0, 1, &b.burst)
	track.Gate(false, 2)
	b.burst.Forward(nil)
	b.expect(0, 0)
	l := b.layers[0]
	l.Push(&Header{Marker: true, PT: 96, Seq: 2, TS: 6000, Payload: vp8Frame{begins: true, key: true}.payload()}, Arrival{At: ms, Burst: &b.burst})
	track.Gate(true, 3)
	b.burst.Forward(nil)
	b.expect(0, 0)
}

// Each packet of a burst keeps its own send time, also when retransmitted, because it is encrypted with the same
// nonce.
func TestBurstKeepsTimes(t *testing.T) {
	track, src := NewTrack(), NewSource(newSink(), &Clock{})
	track.Feed(src, 1)
	l := video(src, "")
	var out record
	d := subscribed(track, &out, 1)
	var burst Burst
	for n := range 4 {
		push(l, n, Arrival{At: int64(n) * ms, Burst: &burst})
	}
	burst.Forward(nil)
	sent := out.packets
	out.packets = nil
	for _, b := range sent {
		var h Header
		if err := h.Parse(b); err != nil {
			t.Fatal(err)
		}
		d.Repeat([]uint16{h.Seq}, 100*ms, nil)
	}
	d.Tick(101 * ms)
	if len(sent) != 4 || !slices.EqualFunc(sent, out.packets, bytes.Equal) {
		t.Errorf("sent\n%x, and again\n%x", sent, out.packets)
	}
}

// Audio is never held in a burst.
func TestBurstDoesNotHoldAudio(t *testing.T) {
	track, src := NewTrack(), NewSource(newSink(), &Clock{})
	track.Feed(src, 1)
	l := src.Add(Spec{Codec: Sound, Format: 4, Rate: 48000, SSRC: 1})
	var out record
	d := NewDown(DownConfig{SSRC: 1, Rate: 48000, Sound: true, Writer: &out})
	f := d.formats
	f[4] = 100
	d.SetFormats(f)
	d.SetLive(true)
	track.Add(d, 1)
	var burst Burst
	l.Push(rtp{seq: 1, payload: []byte{1}}.header(t), Arrival{At: ms, Burst: &burst})
	if len(out.packets) != 1 || !burst.Empty() {
		t.Errorf("%d are sent", len(out.packets))
	}
}

// A subscription that starts while packets are held gets each of them once, however slowly it catches up.
func TestCatchUpDuringBurst(t *testing.T) {
	for _, n := range []int{3, maxPace - 2, maxPace, maxPace + 2} {
		track, l := longStart(n)
		var burst Burst
		hold := func(i int) { push(l, i, Arrival{At: int64(i + 1), Burst: &burst}) }
		for i := range 4 {
			hold(n + i)
		}
		r := &sent{}
		d := subscribed(track, r, 200)
		hold(n + 4)
		burst.Forward(nil)
		d.Tick(201)
		follows(t, r, n+5)
	}
}
