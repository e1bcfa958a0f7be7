package forward

import "testing"

// screen is a source with two simulcast layers whose last frames arrived at 1 s.
type screen struct {
	*testing.T
	up        *sink
	track     *Track
	source    *Source
	low, high *Layer
	seq       uint16
}

func newScreen(t *testing.T) *screen {
	s := &screen{T: t, up: newSink(), track: NewTrack()}
	s.source = NewSource(s.up, &Clock{})
	s.track.Feed(s.source, ms)
	s.low, s.high = video(s.source, "low"), video(s.source, "high")
	s.key(s.low, 1000*ms)
	s.key(s.high, 1000*ms)
	return s
}

func (s *screen) key(l *Layer, at int64) {
	s.seq++
	f := vp8Frame{begins: true, key: true, body: l.RID}
	l.Push(rtp{seq: s.seq, ts: ticks(at, 90000), marker: true, payload: f.payload()}.header(s), Arrival{At: at})
}

func TestStaticScreenReachesALateViewer(t *testing.T) {
	s := newScreen(t)
	for now := 1000 * ms; now < 60_000*ms; now += 200 * ms {
		s.track.Tick(now)
	}
	const now = 60_000 * ms
	if all := s.source.ActiveLayers(now); len(all) != 2 || all[1].Bitrate() == 0 {
		t.Errorf("%d layers are offered to other nodes; the bitrate is %d", len(all), s.high.Bitrate())
	}
	var out record
	d := subscribed(s.track, &out, now)
	s.key(s.low, now+10*ms)
	s.track.Tick(now + 20*ms) // between the key frames of the two layers
	if all := s.track.Choices(nil, now+20*ms); all[0].Last != all[1].Last {
		t.Errorf("the first key frame stalls the other layer: %+v", all)
	}
	s.key(s.high, now+50*ms)
	if rid, _ := d.Current(); rid != "high" || len(out.packets) != 1 || s.up.keys["high"] != 1 || s.up.keys["low"] != 0 {
		t.Errorf("%d packets of layer %q after the requests %v", len(out.packets), rid, s.up.keys)
	}
}

func TestLayerThatDoesNotResumeStalls(t *testing.T) {
	s := newScreen(t)
	s.key(s.low, 9000*ms)
	if all := s.source.ActiveLayers(9000*ms + resumeTime); len(all) != 1 || all[0] != s.low {
		t.Errorf("%d layers are active", len(all))
	}
}
