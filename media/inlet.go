package media

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// Inlet feeds a publication with RTP that comes from neither a client nor another node:
// a program hands it in. What is lost is not asked for, because whoever receives it for
// the program does that. All methods may be called from any goroutine, but not by what
// NewInlet was given.
type Inlet struct {
	flow flow

	e       *shared
	onClose func(*Inlet)
	done    chan struct{} // closed after Close
	key     func(rid string)
	feed    *feed
	shut    atomic.Uint64 // packets behind a closed gate

	mu      sync.Mutex // guards what follows; taken before the flow's arriving
	closed  bool
	next    uint32 // SSRC that was given last
	streams map[uint32]*InletStream
}

// InletStream is one layer that is handed in.
type InletStream struct {
	in    *Inlet
	track bridge.Track
	rid   string
	pt    uint8 // of its format

	// Guarded by the flow's arriving.
	sink   sink
	closed bool
}

func newInlet(e *shared, id bridge.PublicationID, key func(rid string), onClose func(*Inlet)) (*Inlet, error) {
	in := &Inlet{e: e, key: key, onClose: onClose, done: make(chan struct{}), streams: map[uint32]*InletStream{}}
	e.initServerFlow(&in.flow, in)
	var err error
	if in.feed, err = newFeed(&in.flow, &e.pubs, id, (*publication).fed); err != nil {
		return nil, err
	}
	in.flow.setTracks(in.feed.ins[:], nil)
	in.flow.connected.Store(true)
	return in, nil
}

// start makes the inlet the source of its publication.
func (in *Inlet) start() {
	for _, t := range in.feed.ins {
		t.attach(in.feed.pub, in.e.now())
	}
	in.e.demand.signal()
}

// requestKeyFrame implements flowOwner.
func (in *Inlet) requestKeyFrame(_ *receiver, l *forward.Layer) { in.key(l.RID) }

// The rest of flowOwner is empty: an inlet has no network and sends nothing.
func (*Inlet) sendRTCP([]rtcp.Packet) {}
func (*Inlet) checkTimeout(int64)     {}
func (*Inlet) allocateLayers(int64)   {}

// SetAvailability says what can be had, lowest layer first, and which gates are open: what comes to
// a closed one goes nowhere. Before the first call both are closed.
func (in *Inlet) SetAvailability(o Availability) {
	in.mu.Lock()
	if in.closed {
		in.mu.Unlock()
		return
	}
	in.flow.arriving.Lock()
	for i, was := range in.feed.open {
		if was && !o.Open[i] {
			in.clear(bridge.Track(i)) //nolint:gosec // one of two
		}
	}
	in.feed.setAvailability(o)
	in.flow.arriving.Unlock()
	in.mu.Unlock()
	in.e.demand.signal()
}

// clear ends all layers of a track, which begin anew with their next packet. Both locks
// are held.
func (in *Inlet) clear(track bridge.Track) {
	for _, s := range in.streams {
		if s.track == track {
			s.sink.stream = nil
		}
	}
	to, now := in.feed.ins[track], in.e.now()
	for _, l := range *to.layers.Load() {
		to.drop(l.RID, now)
	}
}

// open reports whether a gate is open.
func (in *Inlet) open(track bridge.Track) bool {
	in.flow.arriving.Lock()
	defer in.flow.arriving.Unlock()
	return in.feed.open[track]
}

// AddStream makes place for a layer, of a codec by its name, "VP8", with its format parameters
// behind a semicolon if they matter: "H264;packetization-mode=1;profile-level-id=42e01f".
// It takes the place of the stream that had the layer. NotSupported: the engine does not
// have the codec.
func (in *Inlet) AddStream(track bridge.Track, rid, format string) (*InletStream, error) {
	if track > bridge.Video {
		return nil, bridge.Errorf(bridge.BadRequest, "there is no such track")
	}
	n, err := codec.ByName(kindOf(track), format)
	if err != nil {
		return nil, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed {
		return nil, errInlet()
	}
	for ssrc, s := range in.streams {
		if s.track == track && s.rid == rid {
			s.end()
			delete(in.streams, ssrc)
		}
	}
	in.next++
	to := in.feed.route(track, rid, in.next)
	to.in.route.Store(to)
	s := &InletStream{in: in, track: track, rid: rid, pt: codec.Formats[n].PT, sink: sink{flow: &in.flow, ssrc: in.next}}
	s.sink.setRoute(to, rid)
	in.streams[in.next] = s
	return s, nil
}

func errInlet() error { return bridge.Errorf(bridge.Closed, "the inlet is closed") }

// Write takes one packet as it came, of which nothing is kept: early or late, twice, or
// with gaps before it. Its payload type and SSRC, and header extensions, do not matter;
// level is that of sound (RFC 6464). Exists: a client or a relay has taken the publication
// over.
func (s *InletStream) Write(rtp []byte, level uint8, hasLevel bool) error {
	f := &s.in.flow
	var h forward.Header
	if err := h.Parse(rtp); err != nil {
		f.malformed.Add(1)
		return err
	}
	f.arriving.Lock()
	defer f.arriving.Unlock()
	switch {
	case s.closed:
		return errInlet()
	case !s.in.feed.ins[s.track].source.Feeding():
		return bridge.Errorf(bridge.Exists, "somebody else feeds the stream")
	case !s.in.feed.open[s.track]:
		s.in.shut.Add(1)
		return nil
	}
	h.PT, h.SSRC = s.pt, s.sink.ssrc
	s.sink.deliver(&h, forward.Arrival{At: s.in.e.now(), Level: level, HasLevel: hasLevel}, len(rtp))
	return nil
}

// SenderReport takes what a sender report (RFC 3550, 6.4.1) says, so that sound and picture
// stay together. All streams of an inlet share the clock that ntp is of.
func (s *InletStream) SenderReport(ntp uint64, rtp uint32) {
	f := &s.in.flow
	f.arriving.Lock()
	defer f.arriving.Unlock()
	if l := s.sink.stream; l != nil && !s.closed {
		l.SenderReport(ntp, rtp, s.in.e.now())
	}
}

// end stops the stream; what it fed stays. It returns when no packet is being handled any
// more.
func (s *InletStream) end() {
	f := &s.in.flow
	f.arriving.Lock()
	defer f.arriving.Unlock()
	s.closed, s.sink.stream = true, nil
}

// Close ends the layer. It is idempotent.
func (s *InletStream) Close() {
	in := s.in
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.streams[s.sink.ssrc] != s {
		return
	}
	delete(in.streams, s.sink.ssrc)
	s.end()
	in.flow.arriving.Lock()
	defer in.flow.arriving.Unlock()
	in.feed.ins[s.track].drop(s.rid, in.e.now())
}

// Close ends the inlet and all its streams. It is idempotent.
func (in *Inlet) Close() {
	in.mu.Lock()
	if in.closed {
		in.mu.Unlock()
		<-in.done
		return
	}
	in.closed = true
	for ssrc, s := range in.streams {
		s.end()
		delete(in.streams, ssrc)
	}
	in.mu.Unlock()
	in.flow.connected.Store(false)
	now := in.e.now()
	for _, t := range in.feed.ins {
		t.detach(in.feed.pub, now)
	}
	in.e.pubs.release(in.feed.pub)
	in.flow.close()
	in.onClose(in)
	in.e.demand.signal()
	close(in.done)
}

// InletStats is what an operator sees of an inlet. Bytes are with headers.
type InletStats struct {
	PacketsIn, BytesIn uint64
	Shut               uint64 // packets that came to a closed gate
	Malformed          uint64 // not RTP
	Feeds              bool   // nobody has taken the publication over
	Talking            bool   // as its level says
	Takes              []RelayStream
}

// Stats returns what was counted.
func (in *Inlet) Stats() InletStats {
	in.mu.Lock()
	defer in.mu.Unlock()
	f := &in.flow
	sound, picture := in.feed.ins[bridge.Audio], in.feed.ins[bridge.Video]
	s := InletStats{
		PacketsIn: f.packetsIn.Load(), BytesIn: f.bytesIn.Load(), Shut: in.shut.Load(), Malformed: f.malformed.Load(),
		Feeds: !in.closed && sound.source.Feeding() && picture.source.Feeding(), Talking: sound.talking(),
	}
	for _, ssrc := range slices.Sorted(maps.Keys(in.streams)) {
		o := in.streams[ssrc]
		s.Takes = append(s.Takes, receivedLayer{of: in.feed.pub.id, track: o.track, rid: o.rid, in: in.feed.ins[o.track]}.stats(ssrc))
	}
	return s
}
