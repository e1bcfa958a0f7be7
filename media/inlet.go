package media

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/mix"
)

// Inlet feeds a publication with RTP from in-process code, such as another SFU's client library. Its methods are
// safe for concurrent use, but its callbacks must not call them.
type Inlet struct {
	flow flow

	engine  *shared
	onClose func(*Inlet)
	done    chan struct{} // closed after Close
	key     func(rid string)
	feed    *feed
	origin  atomic.Bool   // see SetOrigin
	shut    atomic.Uint64 // packets dropped at a closed gate
	nacks   sync.Map      // the callbacks of AddRepairedStream, by SSRC

	mu      sync.Mutex // guards the fields below; taken before the flow's recvMu
	closed  bool
	next    uint32 // last assigned SSRC
	streams map[uint32]*InletStream
}

// InletStream is one layer of an Inlet.
type InletStream struct {
	in    *Inlet
	track bridge.Track
	rid   string
	pt    uint8 // payload type of its format

	// Guarded by the flow's recvMu.
	sink      sink
	closed    bool
	sampler   mix.LevelSampler
	contested bool  // the microphone competes for a slot among the loudest
	recheckAt int64 // when to update contested
}

func newInlet(e *shared, id bridge.PublicationID, key func(rid string), onClose func(*Inlet)) (*Inlet, error) {
	in := &Inlet{engine: e, key: key, onClose: onClose, done: make(chan struct{}), streams: map[uint32]*InletStream{}}
	e.initServerFlow(&in.flow, in)
	in.flow.rateWarning = newRateWarning(e.log.With("publication", id))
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
		t.attach(in.feed.pub, in.engine.now())
	}
	in.engine.demand.signal()
}

// requestKeyFrame implements flowOwner.
func (in *Inlet) requestKeyFrame(_ *receiver, l *forward.Layer) { in.key(l.RID) }

// sendRTCP implements flowOwner. Only NACKs reach the caller.
func (in *Inlet) sendRTCP(packets []rtcp.Packet) {
	for _, p := range packets {
		nack, ok := p.(*rtcp.TransportLayerNack)
		if !ok {
			continue
		}
		value, _ := in.nacks.Load(nack.MediaSSRC)
		if request, ok := value.(func([]uint16)); ok {
			request(expandNACK(nack.Nacks))
		}
	}
}

// The rest of flowOwner is empty: an inlet has no network and sends no media.
func (*Inlet) checkTimeout(int64) {}
func (*Inlet) tickTracks(int64)   {}

// SetOrigin declares that the media originates on this node. Like a client's, it then is not part of Engine.Demands.
func (in *Inlet) SetOrigin() { in.origin.Store(true) }

// WantedLayers returns the RIDs of the video that subscribers want. An empty one stands for the best layer.
func (in *Inlet) WantedLayers() []string { return in.feed.pub.tracks[bridge.Video].Targets() }

// SetAvailability sets the available layers, lowest first, and the gate states. Packets written to a closed gate
// are dropped. Both gates start closed.
func (in *Inlet) SetAvailability(a Availability) {
	in.mu.Lock()
	if in.closed {
		in.mu.Unlock()
		return
	}
	in.flow.recvMu.Lock()
	for i, was := range in.feed.open {
		if was && !a.Open[i] {
			in.clear(bridge.Track(i))
		}
	}
	in.feed.setAvailability(a)
	in.flow.recvMu.Unlock()
	in.mu.Unlock()
	in.engine.demand.signal()
}

// clear removes all layers of a track; each restarts with its next packet. Both locks are held.
func (in *Inlet) clear(track bridge.Track) {
	for _, s := range in.streams {
		if s.track == track {
			s.sink.stream = nil
		}
	}
	to, now := in.feed.ins[track], in.engine.now()
	for _, l := range *to.layers.Load() {
		to.drop(l.RID, now)
	}
}

// open reports whether a gate is open.
func (in *Inlet) open(track bridge.Track) bool {
	in.flow.recvMu.Lock()
	defer in.flow.recvMu.Unlock()
	return in.feed.open[track]
}

// AddStream adds a layer, replacing any stream with the same track and rid. format is a codec name such as "VP8",
// optionally with format parameters: "H264;packetization-mode=1;profile-level-id=42e01f". It returns NotSupported
// for an unknown codec.
func (in *Inlet) AddStream(track bridge.Track, rid, format string) (*InletStream, error) {
	return in.AddRepairedStream(track, rid, format, nil)
}

// AddRepairedStream is AddStream for a source that retransmits. request, unless it is nil, is called repeatedly with
// the sequence numbers of missing packets, and must not block.
func (in *Inlet) AddRepairedStream(track bridge.Track, rid, format string, request func(seqs []uint16)) (*InletStream, error) {
	if track > bridge.Video {
		return nil, bridge.Errorf(bridge.BadRequest, "invalid track; expected audio or video")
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
	to.addSprop(n, format)
	if request != nil {
		to.nack[n] = true
		in.nacks.Store(in.next, request)
	}
	to.in.route.Store(to)
	s := &InletStream{in: in, track: track, rid: rid, pt: codec.Formats[n].PT, sink: sink{flow: &in.flow, ssrc: in.next}}
	s.sink.setRoute(to, rid)
	in.streams[in.next] = s
	return s, nil
}

func errInlet() error { return bridge.Errorf(bridge.Closed, "the inlet is closed") }

// Write forwards one RTP packet and does not retain it. Packets may be reordered, duplicated or missing. The
// payload type, SSRC and header extensions are ignored; level is the audio level (RFC 6464). It returns Exists if
// a client or a relay has taken over the publication.
func (s *InletStream) Write(rtp []byte, level uint8, hasLevel bool) error {
	f := &s.in.flow
	var h forward.Header
	if err := h.Parse(rtp); err != nil {
		f.malformed.Add(1)
		return err
	}
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	switch {
	case s.closed:
		return errInlet()
	case !s.in.feed.ins[s.track].source.Feeding():
		return bridge.Errorf(bridge.Exists, "another source has taken over the stream")
	case !s.in.feed.open[s.track]:
		s.in.shut.Add(1)
		return nil
	}
	h.PT, h.SSRC = s.pt, s.sink.ssrc
	a := forward.Arrival{At: s.in.engine.now(), Level: level, HasLevel: hasLevel}
	if !hasLevel && s.pt == codec.Formats[codec.Opus].PT {
		s.measureLevel(h.Payload, &a)
	}
	s.sink.deliver(&h, a, len(rtp))
	return nil
}

// measureLevel sets the audio level of an Opus packet, without which Config.MaxSpeakers would not apply. Decoding is
// expensive, so it does nothing in a room with few microphones. The flow's recvMu is held.
func (s *InletStream) measureLevel(payload []byte, a *forward.Arrival) {
	if a.At >= s.recheckAt {
		s.contested, s.recheckAt = s.in.engine.pubs.isContested(s.in.feed.pub), a.At+int64(time.Second)
	}
	if s.contested && len(payload) > 0 {
		a.Level, a.HasLevel = s.sampler.Level(payload, time.Duration(a.At)), true
	}
}

// SenderReport passes on the times of a sender report (RFC 3550, 6.4.1) for lip sync. All streams of an inlet must
// use the same NTP clock.
func (s *InletStream) SenderReport(ntp uint64, rtp uint32) {
	f := &s.in.flow
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	if l := s.sink.stream; l != nil && !s.closed {
		l.SenderReport(ntp, rtp, s.in.engine.now())
	}
}

// BasePart returns the temporal base layer's fraction of the bitrate, or 0 without temporal layers.
func (s *InletStream) BasePart() float64 {
	f := &s.in.flow
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	if l := s.sink.stream; l != nil && l.Bitrate() > 0 {
		return float64(l.BaseBitrate()) / float64(l.Bitrate())
	}
	return 0
}

// LastKeyFrame returns when the latest key frame started to arrive, or a time before the stream's start.
func (s *InletStream) LastKeyFrame() time.Time {
	f := &s.in.flow
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	if l := s.sink.stream; l != nil {
		return f.begin.Add(time.Duration(l.LastKeyFrame()))
	}
	return time.Time{}
}

// end stops the stream but keeps its layer. When it returns, no packet is being handled.
func (s *InletStream) end() {
	f := &s.in.flow
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	s.closed, s.sink.stream = true, nil
	s.in.nacks.Delete(s.sink.ssrc)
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
	in.flow.recvMu.Lock()
	defer in.flow.recvMu.Unlock()
	in.feed.ins[s.track].drop(s.rid, in.engine.now())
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
	now := in.engine.now()
	for _, t := range in.feed.ins {
		t.detach(in.feed.pub, now)
	}
	in.engine.pubs.release(in.feed.pub)
	in.flow.close()
	in.onClose(in)
	in.engine.demand.signal()
	close(in.done)
}

// InletStats holds the counters of an inlet. Byte counts include headers.
type InletStats struct {
	PacketsIn, BytesIn uint64
	Shut               uint64 // packets dropped at a closed gate
	Malformed          uint64 // not RTP
	Feeds              bool   // the inlet is still the publication's source
	Talking            bool   // according to the audio level
	Takes              []RelayStream
}

// Stats returns the inlet's counters.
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
