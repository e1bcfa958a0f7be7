package forward

import (
	"encoding/binary"
	"testing"
)

func lastTimestamp(r *record) uint32 { return binary.BigEndian.Uint32(r.packets[len(r.packets)-1][4:]) }

// G.711 and G.722 have a clock of 8 kHz, whatever rate the subscription was created with.
func TestPauseAdvancesAtTheRateOfTheCodec(t *testing.T) {
	track, src := NewTrack(), NewSource(newSink(), &Clock{})
	track.Feed(src, 0)
	l := src.Add(Spec{Codec: Sound, Rate: 8000})
	var out record
	d := NewDown(DownConfig{Rate: 48000, Sound: true, Writer: &out})
	d.SetFormats(Formats{})
	d.SetLive(true)
	track.Add(d, 0)
	l.Push(rtp{seq: 1, payload: []byte{1}}.header(t), Arrival{At: 1000 * ms})
	first := lastTimestamp(&out)
	track.Gate(false, 1000*ms)
	if ts, _, _, _ := d.Report(1500 * ms); ts-first != 4000 {
		t.Errorf("the report after half a second is %d ticks ahead", ts-first)
	}
	track.Gate(true, 2000*ms)
	l.Push(rtp{seq: 2, ts: 8000, payload: []byte{1}}.header(t), Arrival{At: 2000 * ms})
	if gap := lastTimestamp(&out) - first; gap != 8000 {
		t.Errorf("a pause of one second has %d ticks", gap)
	}
}

// A relay starts a layer with its cached key frame. A viewer of another layer waits for a current one.
func TestSwitchSkipsAnOutdatedKeyFrame(t *testing.T) {
	for name, tt := range map[string]struct {
		second int64  // capture time of the second key frame
		step   uint32 // of the timestamp at the switch
	}{
		"current key frame": {3100 * ms, 9000},
		"wrong reports":     {2100 * ms, 1},
	} {
		up, track := newSink(), NewTrack()
		src := NewSource(up, &Clock{})
		track.Feed(src, 0)
		low, high := video(src, "low"), video(src, "high")
		key := func(l *Layer, seq uint16, captured, at int64) {
			f := vp8Frame{begins: true, key: true}
			l.Push(rtp{seq: seq, ts: ticks(captured, 90000), marker: true, payload: f.payload()}.header(t), Arrival{At: at})
		}
		low.SenderReport(3<<32, 3*90000, 3000*ms)
		high.SenderReport(3<<32, 3*90000, 3000*ms)
		var out record
		d := subscribed(track, &out, 3000*ms)
		key(low, 1, 3000*ms, 3000*ms)
		first := lastTimestamp(&out)
		d.TakeRetimed()
		key(high, 1, 2000*ms, 3010*ms)
		if rid, _ := d.Current(); rid != "low" || !high.wanted.Load() {
			t.Errorf("%s: layer %q is sent; key frame wanted: %t", name, rid, high.wanted.Load())
		}
		key(high, 2, tt.second, 3100*ms)
		if rid, _ := d.Current(); rid != "high" || lastTimestamp(&out)-first != tt.step || !d.TakeRetimed() {
			t.Errorf("%s: layer %q, %d ticks later", name, rid, lastTimestamp(&out)-first)
		}
	}
}

func TestReportAheadAgreesWithThePackets(t *testing.T) {
	s := newScreen(t)
	s.high.SenderReport(1<<32, ticks(1200*ms, 90000), 1000*ms) // frames arrive 200 ms after their capture
	var out record
	d := NewDown(DownConfig{Rate: 90000, Exact: true, Writer: &out})
	d.SetFormats(Formats{})
	d.SetTarget("high", false)
	ts, ok := s.track.ReportAhead(d, 1500*ms)
	d.SetLive(true)
	s.track.Add(d, 1500*ms)
	if age := ts - lastTimestamp(&out); !ok || age != ticks(700*ms, 90000) {
		t.Errorf("by the report, the cached key frame is %d ticks old", age)
	}
}
