package inbound

import (
	"slices"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	rateWindow = time.Second
	settleTime = 1500 * time.Millisecond // how long the server may take to follow a Choice
	rateMemory = time.Minute             // how long the bitrate of a layer that is not received stays valid
	headers    = 44                      // bytes of IP, UDP and SRTP, which the estimator adds only for audio
)

// Track is the changing description of a stream.
type Track struct {
	Layers    []forward.Offer // lowest first, up to the wanted one; none while the track is muted
	BasePart  float64         // the temporal base layer's fraction of the received bitrate; 0: no temporal layers
	Priority  layer.Priority
	RoundTrip time.Duration // 0: not known
}

// Choice is the video to request from the server. The zero value is the wanted layer in full.
type Choice struct {
	RID      string // a lower layer
	BaseOnly bool   // only the temporal base layer
	Paused   bool
}

// allocation is a stream's part in the budget. The link's mu guards it.
type allocation struct {
	connection estimate.Connection
	sub        layer.Subscription
	rates      rates
	probe      probe
	spare      []estimate.Result // the buffer for the next tick's results
	packetAt   time.Duration     // when a packet last arrived
	frameAt    time.Duration     // when a frame last ended
	stillAt    time.Duration     // when the latest still started
	starved    bool              // the stream gets only stills
}

// rates measures the bitrates of a stream's layers.
type rates struct {
	from     time.Duration // the start of the window; in the future while a Choice settles
	bytes    int
	current  int // bit/s in the last window
	basePart float64
	byRID    map[string]measurement
}

type measurement struct {
	bitrate int
	at      time.Duration
}

// collect passes the stream's arrivals to the estimator. Stills are left out: their mean rate is far below that at
// which they lose packets.
func (s *Stream) collect(now time.Duration) {
	s.mu.Lock()
	got, track, choice := s.pending, s.track, s.choice
	s.pending = arrivals{results: s.spare[:0]}
	s.mu.Unlock()
	s.spare = got.results
	if got.strained {
		s.link.enforceUntil = now + enforceTime
	}
	if got.packets > 0 {
		s.packetAt = now
	}
	if got.frames > 0 {
		s.frameAt = now
	}
	if s.starved {
		got.results = slices.DeleteFunc(got.results, func(r estimate.Result) bool { return r.Left < s.probe.from || r.Left > s.probe.from+probeTime })
	}
	s.connection.AddResults(now, got.results)
	if s.cfg.Audio {
		got.bytes += headers * got.packets
	}
	s.rates.add(now, got.bytes, track, choice)
}

// add records the bytes of one tick.
func (r *rates) add(now time.Duration, bytes int, track Track, choice Choice) {
	if now <= r.from {
		return
	}
	r.bytes += bytes
	if now-r.from < rateWindow {
		return
	}
	r.current = int(8 * float64(r.bytes) / (now - r.from).Seconds())
	r.from, r.bytes = now, 0
	if choice.Paused || len(track.Layers) == 0 {
		return
	}
	rid, bitrate := choice.RID, r.current
	if rid == "" {
		rid = track.Layers[len(track.Layers)-1].RID
	}
	if !choice.BaseOnly {
		r.basePart = track.BasePart
	} else if r.basePart > 0 {
		bitrate = int(float64(bitrate) / r.basePart)
	}
	if r.isMeasured(now, rid) {
		bitrate = (bitrate + 2*r.byRID[rid].bitrate) / 3
	}
	if r.byRID == nil {
		r.byRID = map[string]measurement{}
	}
	r.byRID[rid] = measurement{max(bitrate, 1), now}
}

func (r *rates) isMeasured(now time.Duration, rid string) bool {
	return now-r.byRID[rid].at < rateMemory
}

// updateSubscription prepares the stream for an allocation.
func (s *Stream) updateSubscription(now time.Duration) {
	s.mu.Lock()
	track := s.track
	s.mu.Unlock()
	sub := &s.sub
	sub.Audio, sub.Priority, sub.Layers = s.cfg.Audio, track.Priority, sub.Layers[:0]
	if sub.Audio {
		sub.Layers = append(sub.Layers, layer.Layer{Bitrate: s.rates.current})
		return
	}
	for i, o := range track.Layers {
		if m, ok := s.rates.byRID[o.RID]; ok && (i == 0 || s.rates.isMeasured(now, o.RID)) {
			o.Bitrate = m.bitrate
		}
		sub.Layers = append(sub.Layers, layer.Layer{RID: o.RID, Bitrate: o.Bitrate, Base: int(s.rates.basePart * float64(o.Bitrate))})
	}
}

// allocatedChoice returns the result of the last allocation.
func (s *Stream) allocatedChoice() Choice {
	sub := &s.sub
	c := Choice{Paused: sub.Starved()}
	if sub.Audio || len(sub.Layers) == 0 {
		return Choice{}
	}
	c.BaseOnly = sub.TemporalLayers() > 0 && sub.Layers[0].Base > 0
	if at := max(sub.Target(), 0); at < len(sub.Layers)-1 {
		c.RID = sub.Layers[at].RID
	}
	return c
}

func (s *Stream) setChoice(now time.Duration, c Choice) {
	s.starved = s.sub.Starved()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.choice == c {
		return
	}
	s.choice = c
	s.rates.from, s.rates.bytes = now+settleTime, 0
	s.cfg.Changed()
}
