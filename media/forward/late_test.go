package forward

import "testing"

// lateRig is an audio layer with a listener and a relay.
type lateRig struct {
	t               *testing.T
	layer           *Layer
	listener, relay *Down
	heard, relayed  record
}

func newLateRig(t *testing.T) *lateRig {
	track, src := NewTrack(), NewSource(newSink(), &Clock{})
	track.Feed(src, 0)
	r := &lateRig{t: t, layer: src.Add(Spec{Codec: Sound, Rate: 48000, Repair: true})}
	r.listener = NewDown(DownConfig{Sound: true, Writer: &r.heard})
	r.relay = NewDown(DownConfig{Sound: true, Writer: &r.relayed, Recordable: true})
	for _, d := range []*Down{r.listener, r.relay} {
		d.SetFormats(Formats{})
		d.SetLive(true)
		track.Add(d, 0)
	}
	return r
}

// push delivers the packets of 20 ms from from until before to.
func (r *lateRig) push(from, to uint16, now int64) {
	for seq := from; seq < to; seq++ {
		r.layer.Push(rtp{seq: seq, ts: uint32(seq) * 960, payload: []byte{1, byte(seq)}}.header(r.t), Arrival{At: now})
	}
}

func TestVeryLateAudioReachesOnlyRecordings(t *testing.T) {
	r := newLateRig(t)
	r.push(0, 10, 200*ms)
	r.push(160, 161, 3200*ms)
	if nack := r.layer.Tick(3220*ms, nil); len(nack) != 150 {
		t.Errorf("%d of 150 packets were requested", len(nack))
	}
	r.push(0, 160, 3300*ms) // the first ones are duplicates, and the last 25 are at most 0.6 s old
	if heard, relayed := len(r.heard.packets), len(r.relayed.packets); heard != 11+25 || relayed != 161 {
		t.Errorf("the listener got %d packets, and the relay %d", heard, relayed)
	}
	for d, want := range map[*Down]int{r.listener: 1, r.relay: 2} {
		if got := d.Repeat([]uint16{uint16(d.lastOut - 100), uint16(d.lastOut - 10)}, 3300*ms, nil); got != want {
			t.Errorf("recordable %t: %d retransmissions, want %d", d.recordable, got, want)
		}
	}
}

func TestReportFromBeforeABreakIsNotRelayed(t *testing.T) {
	r := newLateRig(t)
	want := func(now int64, relayed bool) {
		t.Helper()
		_, _, _, toListener := r.listener.Report(now)
		if _, _, _, toRelay := r.relay.Report(now); toRelay != relayed || !toListener {
			t.Errorf("at %d ms: report to the relay %t, to the listener %t", now/ms, toRelay, toListener)
		}
	}
	r.push(0, 1, 1000*ms)
	r.layer.SenderReport(1<<32, 0, 1000*ms)
	r.push(50, 51, 2000*ms) // a loss is no break
	want(2000*ms, true)
	r.push(51, 52, 4990*ms)
	r.layer.SenderReport(5<<32, 4*48000, 5000*ms)
	want(5500*ms, false)
	r.layer.SenderReport(6<<32, 2*48000, 6000*ms)
	want(6000*ms, true)
	r.push(52, 53, 9000*ms)
	want(9000*ms, false)
	want(9000*ms+int64(MaxReportWait), true)
}
