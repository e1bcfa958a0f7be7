package media

import (
	"encoding/binary"
	"errors"
	"time"

	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
	"dragoman/media/srtp"
)

// sink receives the RTP of one SSRC.
type sink struct {
	flow *flow
	ssrc uint32

	// Used only by the decrypting goroutine. The per-packet values are copied from the routes, which are large and
	// would cause cache misses.
	transport uint8 // header extension ids
	level     uint8
	sound     bool
	begun     bool
	highest   uint16 // sequence number; valid if begun
	pt        uint8  // payload type of the last packet
	known     bool   // payload is valid for pt
	payload   payload
	routes    *routes
	in        *receiver
	stream    *stream
	route     *route
	rid       string
}

// receivePacket handles a packet of size bytes. The flow's recvMu is held. Forwarded packets may be queued in out,
// if it is not nil.
func (s *sink) receivePacket(h *forward.Header, size int, now int64, out *port.Batch) {
	r := s.flow.routes.Load()
	if r == nil {
		return
	}
	routed := s.routes == r || s.resolve(r, h)
	if s.transport != 0 {
		s.recordNumber(h, now)
	}
	if !routed {
		if isProbe := s.flow.relay != nil && s.ssrc >= firstProbeSSRC; !isProbe {
			s.flow.unrouted.Add(1)
		}
		return
	}
	a := forward.Arrival{At: now}
	if out == nil {
		s.deliver(h, a, size)
		return
	}
	if a.Out = out; !s.flow.client || s.ssrc >= port.ShardedSSRCs {
		a.Burst = &s.flow.burst // a client's sharded SSRC is read by another loop than the burst's
	}
	began := s.flow.burst.Empty()
	s.deliver(h, a, size)
	if began && !s.flow.burst.Empty() {
		out.Later(s.flow)
	}
}

// recordNumber records a packet for transport-wide feedback, if it has a number.
func (s *sink) recordNumber(h *forward.Header, now int64) {
	late := s.begun && int16(h.Seq-s.highest) < 0
	if !late {
		s.begun, s.highest = true, h.Seq
	}
	if x := h.Extension(s.transport); len(x) == 2 {
		s.flow.recordArrival(arrival{at: now, ssrc: s.ssrc, seq: binary.BigEndian.Uint16(x), late: late}, s.sound)
	}
}

// Finish implements port.Job: it forwards the packets of one batched read.
func (f *flow) Finish(out *port.Batch) {
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	f.burst.Forward(out)
}

// deliverRED unpacks a RED packet. Chromium's bandwidth probes have RED's payload type and only padding. The layer
// needs their sequence numbers, or the publisher and the subscribers would see packet loss.
func (s *sink) deliverRED(h *forward.Header, a forward.Arrival, size int) {
	switch l := s.layer(); {
	case len(h.Payload) == 0 && h.Padding > 0:
		if l != nil {
			l.Push(h, a)
		}
	case l.Restore(h, a):
		s.deliver(h, a, size)
	default:
		s.flow.malformed.Add(1)
	}
}

// deliver gives a packet to its layer.
func (s *sink) deliver(h *forward.Header, a forward.Arrival, size int) {
	in := s.in
	pt := s.payloadOf(h.PT)
	switch {
	case !pt.ok:
		s.flow.unrouted.Add(1)
		return
	case pt.red:
		s.deliverRED(h, a, size)
		return
	case pt.rtx:
		if !s.hasLayer() {
			s.stream = in.repaired(s.rid, s.ssrc, s.stream)
		}
		if s.stream == nil || !h.UnwrapRTX(pt.apt, s.stream.SSRC) {
			return
		}
	case !s.hasLayer() || s.stream.Format != pt.format || s.stream.SSRC != s.ssrc:
		s.stream = in.layer(s.route, s.rid, s.ssrc, pt.format, a.At)
		if s.stream == nil {
			return
		}
		s.declareH264()
	}
	s.readAudioLevel(h, &a)
	if s.stream.Push(h, a) && s.sound {
		s.meterAudio(h.Payload, a.At, a.Level, a.HasLevel)
	}
	s.flow.packetsIn.Add(1)
	s.flow.bytesIn.Add(uint64(size))
}

// meterAudio passes an audio packet to the speech detection.
func (s *sink) meterAudio(payload []byte, now int64, level uint8, known bool) {
	if !known && s.flow.sampler != nil && s.stream.Format == codec.Opus {
		level, known = s.flow.sampler.Level(payload, time.Duration(now)), true
	}
	s.in.meterPacket(now, level, known, len(payload))
}

func (s *sink) hasLayer() bool { return s.stream != nil && !s.stream.replaced }

// declareH264 passes the format parameters to the sink's layer, if that has H.264.
func (s *sink) declareH264() {
	if s.hasLayer() && s.stream.Codec == forward.H264 {
		n := s.stream.Format
		s.stream.DeclareH264(codec.Formats[n].H264Spec(s.route.sprop[n]))
	}
}

// layer returns the sink's layer, or nil before the first packet.
func (s *sink) layer() *forward.Layer {
	if s.stream == nil {
		return nil
	}
	return s.stream.Layer
}

// readAudioLevel copies the audio level extension of a packet to a.
func (s *sink) readAudioLevel(h *forward.Header, a *forward.Arrival) {
	if s.level != 0 && s.sound {
		if x := h.Extension(s.level); len(x) > 0 {
			a.Level, a.HasLevel = x[0], true
		}
	}
}

// resolve finds the route of the SSRC. It tries, in order, the declared SSRCs, the mid in the packet, the previous
// route, and a payload type that is unique to one m-line (RFC 8843, 9.2). Browsers send the mid only until they
// get a receiver report.
func (s *sink) resolve(r *routes, h *forward.Header) bool {
	s.transport = r.transport
	route := r.ssrcs[s.ssrc]
	if route == nil && r.mid != 0 {
		if mid := h.Extension(r.mid); len(mid) > 0 {
			route = r.mids[string(mid)]
		}
	}
	if route == nil && s.route != nil {
		route = r.lines[s.route.in]
	}
	if route == nil {
		route = s.routeByType(r, h.PT)
	}
	if route == nil {
		return false
	}
	same := s.route != nil && s.route.in == route.in
	rid := route.rid
	if route.simulcast {
		if rid = ridOf(r, route, h); rid == "" && same {
			rid = s.rid // the rid was sent only in earlier packets, before a renegotiation
		}
		if rid == "" {
			return false
		}
	}
	if !same || s.rid != rid {
		s.stream = nil
	}
	s.routes = r
	s.setRoute(route, rid)
	s.declareH264()
	return true
}

// routeByType returns the only route with a payload type, or nil. The late packets of an ended m-line must not replace
// the declared SSRC of another.
func (s *sink) routeByType(r *routes, pt uint8) *route {
	only := r.types[pt]
	if only != nil && s.route != nil && len(only.declared) > 0 {
		return nil
	}
	return only
}

// payloadOf looks up a payload type and caches the result.
func (s *sink) payloadOf(pt uint8) payload {
	if !s.known || s.pt != pt {
		s.pt, s.payload, s.known = pt, s.route.payloads[pt], true
	}
	return s.payload
}

// setRoute sets the route for subsequent packets.
func (s *sink) setRoute(r *route, rid string) {
	s.route, s.rid = r, rid
	s.in, s.level, s.sound, s.known = r.in, r.level, r.in.kind == audio, false
}

// ridOf returns the rid of a packet, or the repaired rid of an RTX packet.
func ridOf(r *routes, in *route, h *forward.Header) string {
	id := r.rid
	if in.payloads[h.PT].rtx {
		id = r.repaired
	}
	if id == 0 {
		return ""
	}
	return string(h.Extension(id))
}

// Rejected implements secure.Receiver.
func (f *flow) Rejected(err error) {
	switch {
	case errors.Is(err, srtp.ErrForged):
		f.forged.Add(1)
	case errors.Is(err, srtp.ErrReplayed):
		f.replayed.Add(1)
	case errors.Is(err, srtp.ErrStale):
		f.stale.Add(1)
	default:
		f.malformed.Add(1)
	}
}

// ReceiveRTP implements secure.Receiver.
func (f *flow) ReceiveRTP(b []byte, now int64, out *port.Batch) {
	var h forward.Header
	if h.Parse(b) != nil {
		f.malformed.Add(1)
		return
	}
	s := f.lastSink
	if s == nil || s.ssrc != h.SSRC {
		if s = f.sinks[h.SSRC]; s == nil {
			s = &sink{flow: f, ssrc: h.SSRC}
			f.sinks[h.SSRC] = s // bounded by the SSRCs that SRTP accepts
		}
		f.lastSink = s
	}
	s.receivePacket(&h, len(b), now, out)
}

// ReceiveRTCP implements secure.Receiver.
func (f *flow) ReceiveRTCP(b []byte, out *port.Batch) {
	if out == nil {
		f.readRTCP(b, nil) // a nil *port.Batch would not be a nil interface
		return
	}
	f.readRTCP(b, out)
}

// openLink creates the flow's link.
func (f *flow) openLink(p *port.Port) {
	f.link = secure.NewLink(secure.Config{Lock: &f.recvMu, Receiver: f, Port: p, Now: f.now})
}

// removeSSRC frees the state of an incoming SSRC that has ended.
func (f *flow) removeSSRC(ssrc uint32) {
	f.recvMu.Lock()
	defer f.recvMu.Unlock()
	f.link.ForgetIncoming(ssrc)
	delete(f.sinks, ssrc)
	if f.lastSink != nil && f.lastSink.ssrc == ssrc {
		f.lastSink = nil
	}
}
