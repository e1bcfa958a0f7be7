package media

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/oneway"
	"dragoman/media/level"
)

// receiver is one incoming track with its simulcast layers. It implements forward.Upstream.
type receiver struct {
	flow      *flow
	kind      webrtc.RTPCodecType
	source    *forward.Source
	route     atomic.Pointer[route] // nil while the client does not send on this m-line
	layers    atomic.Pointer[[]*stream]
	announced atomic.Bool // PeerTrack was emitted for the current claim
	encrypted atomic.Bool // the publication is end-to-end encrypted
	fir       atomic.Uint32

	spareBitrate atomic.Int64 // the limit while the source is a spare, in bit/s
	spares       spareControl
	gateDue      int64 // the end of gateDelay; only the ticker uses it

	mu     sync.Mutex // guards the fields below; taken last
	pub    bridge.PublicationID
	meter  *level.Meter
	codec  bridge.Codec // as last reported for pub
	silent bool         // silence has been reported

	uplink oneway.Uplink // guarded by the mutex of the flow's audioWatch
}

// stream is an incoming layer with its RTX SSRC.
type stream struct {
	*forward.Layer
	repair   uint32         // SSRC of its retransmissions; 0: none seen
	replaced bool           // another SSRC or format has taken the layer; guarded by the flow's recvMu
	reported reportedCounts // guarded by the mutex of the flow's relayLoss
}

func newReceiver(f *flow, kind webrtc.RTPCodecType) *receiver {
	in := &receiver{flow: f, kind: kind}
	in.source = forward.NewSource(in, &f.clock)
	in.layers.Store(&[]*stream{})
	return in
}

// attach makes the receiver the source of a publication's track.
func (in *receiver) attach(pub *publication, now int64) {
	track := pub.tracks[trackOf(in.kind)]
	in.encrypted.Store(pub.id.Encrypted())
	in.mu.Lock()
	again := in.pub == pub.id
	if in.pub = pub.id; !again {
		in.codec = bridge.Codec{}
	}
	if !again && in.kind == audio {
		in.meter, in.silent = level.New(level.Config{}), false
	}
	in.mu.Unlock()
	if again && track.Source() == in.source {
		return
	}
	in.announced.Store(false)
	track.Feed(in.source, now)
	in.announce()
}

// detach undoes attach.
func (in *receiver) detach(pub *publication, now int64) {
	in.stopMeter()
	in.announceEnd(pub.id)
	pub.tracks[trackOf(in.kind)].RemoveSource(in.source, now)
}

// stopMeter clears the publication and its audio level meter. The caller flushes the events.
func (in *receiver) stopMeter() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.meter != nil && in.meter.Talking() {
		in.flow.events.enqueue(bridge.PeerHeard{Pub: in.pub})
	}
	in.pub, in.meter = bridge.PublicationID{}, nil
}

// announceEnd queues the event that an announced track has ended.
func (in *receiver) announceEnd(pub bridge.PublicationID) {
	if in.announced.Swap(false) {
		in.flow.events.enqueue(bridge.PeerCodec{Pub: pub, Track: trackOf(in.kind)})
		in.flow.events.enqueue(bridge.PeerTrack{Peer: in.flow.peerID, Pub: pub, Track: trackOf(in.kind)})
	}
}

// claimed returns the publication that the receiver feeds, or the zero ID.
func (in *receiver) claimed() bridge.PublicationID {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.pub
}

// Began implements forward.Upstream.
func (in *receiver) Began(*forward.Source, *forward.Layer) {
	in.announce()
	in.flow.events.flush()
}

// announce queues PeerTrack, once, when an attached track has packets. The caller flushes
// the events.
func (in *receiver) announce() {
	pub, layers := in.claimed(), in.source.Layers()
	if pub.IsZero() || len(layers) == 0 {
		return
	}
	if in.announceCodec(layers[0].Format); in.announced.Swap(true) {
		return
	}
	in.flow.events.enqueue(bridge.PeerTrack{
		Peer: in.flow.peerID, Pub: pub, Track: trackOf(in.kind), Live: true, Layers: in.describe(),
	})
}

// announceCodec queues PeerCodec if the codec has changed.
func (in *receiver) announceCodec(format int) {
	c := bridge.Codec{Name: codec.Formats[format].Name}
	if r := in.route.Load(); r != nil && format == codec.Opus {
		c.Stereo = r.stereo
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.codec != c && !in.pub.IsZero() {
		in.codec = c
		in.flow.events.enqueue(bridge.PeerCodec{Pub: in.pub, Track: trackOf(in.kind), Codec: c})
	}
}

// describe returns the known simulcast layers, lowest first, or nil without simulcast.
func (in *receiver) describe() (all []bridge.Layer) {
	r := in.route.Load()
	if r == nil || !r.simulcast {
		return nil
	}
	for _, l := range in.source.Layers() {
		w, h := l.Size()
		all = append(all, bridge.Layer{RID: l.RID, Width: w, Height: h})
	}
	for _, rid := range r.rids {
		if !slices.ContainsFunc(all, func(l bridge.Layer) bool { return l.RID == rid }) {
			all = append(all, bridge.Layer{RID: rid})
		}
	}
	return all
}

// RequestKey implements forward.Upstream.
func (in *receiver) RequestKey(l *forward.Layer) {
	if in.route.Load() != nil {
		in.flow.owner.requestKeyFrame(in, l)
	}
}

// sendKeyRequest asks for a key frame by PLI, or by FIR if only that was negotiated.
func (in *receiver) sendKeyRequest(l *forward.Layer) {
	r := in.route.Load()
	if r == nil {
		return
	}
	if r.pli || !r.fir {
		in.flow.writeRTCP(&rtcp.PictureLossIndication{SenderSSRC: in.flow.ssrc, MediaSSRC: l.SSRC})
		return
	}
	in.flow.writeRTCP(&rtcp.FullIntraRequest{
		SenderSSRC: in.flow.ssrc, MediaSSRC: l.SSRC,
		FIR: []rtcp.FIREntry{{SSRC: l.SSRC, SequenceNumber: uint8(in.fir.Add(1))}},
	})
}

// layer returns the layer that an SSRC belongs to, creating it if needed. It returns nil if another SSRC still
// occupies the layer. Only the decrypting goroutine calls it.
func (in *receiver) layer(r *route, rid string, ssrc uint32, format int, now int64) *stream {
	list := *in.layers.Load()
	i := slices.IndexFunc(list, func(s *stream) bool { return s.RID == rid })
	if i >= 0 {
		s := list[i]
		if s.SSRC == ssrc && s.Format == format {
			return s
		}
		// Another SSRC takes over when it has been declared and the old one has not, or
		// when the old one is silent.
		const silent = 500 * time.Millisecond
		replaced := slices.Contains(r.declared, ssrc) && !slices.Contains(r.declared, s.SSRC)
		if s.SSRC != ssrc && !replaced && s.Idle(now) < silent {
			return nil
		}
	}
	f := &codec.Formats[format]
	s := &stream{Layer: in.source.Add(forward.Spec{
		RID: rid, Codec: f.Codec, Format: format, Rate: f.Rate, SSRC: ssrc, Repair: r.nack[format], Due: &in.flow.due,
		Silence: silences[f.Name], Retiming: in.retiming(f), Spreader: in.flow.spreader,
	})}
	if e := r.early; e.at != 0 && e.ssrc == ssrc {
		s.SenderReport(e.ntp, e.ts, e.at)
		r.early = earlyReport{}
	}
	list = slices.Clone(list)
	if i >= 0 {
		list[i].replaced = true
		list[i] = s
	} else {
		list = append(list, s)
	}
	in.layers.Store(&list)
	return s
}

// drop removes a layer that has ended. The flow's recvMu is held.
func (in *receiver) drop(rid string, now int64) {
	list := slices.DeleteFunc(slices.Clone(*in.layers.Load()), func(s *stream) bool { return s.RID == rid })
	in.layers.Store(&list)
	in.source.Remove(rid, now)
}

// talking reports whether the audio level indicates speech.
func (in *receiver) talking() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.meter != nil && in.meter.Talking()
}

// repaired returns the layer whose retransmissions an SSRC carries. After a first layer, was, it follows only that layer's SSRC.
func (in *receiver) repaired(rid string, ssrc uint32, was *stream) *stream {
	for _, s := range *in.layers.Load() {
		if s.RID == rid && (was == nil || was.SSRC == s.SSRC) {
			s.repair = ssrc
			return s
		}
	}
	return was
}

// meterPacket passes the level of an audio packet to the meter.
func (in *receiver) meterPacket(now int64, l uint8, known bool, size int) {
	in.mu.Lock()
	if in.meter == nil {
		in.mu.Unlock()
		return
	}
	value, voice := level.Unknown, false
	if known {
		value, voice = l&0x7f, l&0x80 != 0
	}
	c := in.meter.Packet(time.Duration(now), value, voice, size)
	in.reportLevelAndUnlock(c)
}

// meterTick detects that audio has stopped, or that another peer has taken over the publication.
func (in *receiver) meterTick(now int64) {
	if pub := in.claimed(); !pub.IsZero() && !in.source.Feeding() {
		in.stopMeter()
		in.announced.Store(false)
		in.flow.events.flush()
		return
	}
	in.mu.Lock()
	if in.meter == nil || !in.flow.connected.Load() {
		in.mu.Unlock()
		return
	}
	in.reportLevelAndUnlock(in.meter.Tick(time.Duration(now)))
}

// reportLevelAndUnlock releases in.mu and emits the events for a meter change.
func (in *receiver) reportLevelAndUnlock(c level.Change) {
	pub := in.pub
	if c == 0 {
		in.mu.Unlock()
		return
	}
	stalled := in.meter.Stalled()
	in.mu.Unlock()
	if c.Has(level.Started) || c.Has(level.Stopped) {
		in.flow.events.enqueue(bridge.PeerHeard{Pub: pub, Talking: c.Has(level.Started)})
	}
	if in.flow.detectMute && (c.Has(level.Muted) || c.Has(level.Unmuted)) {
		in.flow.events.enqueue(bridge.PeerSilence{Pub: pub, Silent: c.Has(level.Muted), Stalled: stalled})
	}
	in.flow.events.flush()
}
