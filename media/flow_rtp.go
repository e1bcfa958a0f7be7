package media

import (
	"encoding/binary"
	"errors"

	"dragoman/media/forward"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
	"dragoman/media/srtp"
)

// sink takes the RTP of one SSRC.
type sink struct {
	flow *flow
	ssrc uint32

	// Of the goroutine that decrypts. What routes say that each packet needs is copied:
	// they are large, and of each connection.
	transport uint8 // header extension ids
	level     uint8
	sound     bool
	pt        uint8 // of the last packet
	known     bool  // what that means
	payload   payload
	routes    *routes
	in        *receiver
	stream    *stream
	route     *route
	rid       string
}

// take takes a packet of size bytes. The flow's arriving is held. What is to be
// sent may wait in out, if there is one.
func (s *sink) take(h *forward.Header, size int, now int64, out *port.Batch) {
	r := s.flow.routes.Load()
	if r == nil {
		return
	}
	routed := s.routes == r || s.resolve(r, h)
	if s.transport != 0 {
		if x := h.Extension(s.transport); len(x) == 2 {
			s.flow.arrived(s.ssrc, binary.BigEndian.Uint16(x), s.sound, now)
		}
	}
	if !routed {
		s.flow.unrouted.Add(1)
		return
	}
	a := forward.Arrival{At: now}
	if out == nil {
		s.deliver(h, a, size)
		return
	}
	a.Out, a.Burst = out, &s.flow.burst
	began := s.flow.burst.Empty()
	s.deliver(h, a, size)
	if began && !s.flow.burst.Empty() {
		out.Later(s.flow)
	}
}

// Finish implements port.Job: it forwards what one read has brought.
func (f *flow) Finish(out *port.Batch) {
	f.arriving.Lock()
	defer f.arriving.Unlock()
	f.burst.Forward(out)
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
		if !s.layer().Restore(h, a) {
			s.flow.malformed.Add(1)
			return
		}
		s.deliver(h, a, size)
		return
	case pt.rtx:
		if s.stream == nil {
			s.stream = in.repaired(s.rid, s.ssrc)
		}
		if s.stream == nil || !h.UnwrapRTX(pt.apt, s.stream.SSRC) {
			return
		}
	case s.stream == nil || s.stream.Format != pt.format || s.stream.SSRC != s.ssrc:
		s.stream = in.layer(s.route, s.rid, s.ssrc, pt.format, a.At)
		if s.stream == nil {
			return
		}
	}
	s.readAudioLevel(h, &a)
	if s.stream.Push(h, a) && s.sound {
		in.meterPacket(a.At, a.Level, a.HasLevel, len(h.Payload))
	}
	s.flow.packetsIn.Add(1)
	s.flow.bytesIn.Add(uint64(size))
}

// layer is where the packets go; nil: none has come yet.
func (s *sink) layer() *forward.Layer {
	if s.stream == nil {
		return nil
	}
	return s.stream.Layer
}

// readAudioLevel notes how loud a packet of sound says that it is.
func (s *sink) readAudioLevel(h *forward.Header, a *forward.Arrival) {
	if s.level != 0 && s.sound {
		if x := h.Extension(s.level); len(x) > 0 {
			a.Level, a.HasLevel = x[0], true
		}
	}
}

// resolve finds out where the packets of the SSRC belong: by the SSRC if the
// client has declared it, by the mid in the packet, by where they belonged before,
// or by a payload type that only one m-line has (RFC 8843, 9.2). Browsers send the
// mid only until we have reported that their packets arrive.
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
		route = r.types[h.PT]
	}
	if route == nil {
		return false
	}
	same := s.route != nil && s.route.in == route.in
	rid := route.rid
	if route.simulcast {
		if rid = ridOf(r, route, h); rid == "" && same {
			rid = s.rid // said once, in the packets of an earlier negotiation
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
	return true
}

// payloadOf returns what a payload type means.
func (s *sink) payloadOf(pt uint8) payload {
	if !s.known || s.pt != pt {
		s.pt, s.payload, s.known = pt, s.route.payloads[pt], true
	}
	return s.payload
}

// setRoute makes what comes go by a route from now on.
func (s *sink) setRoute(r *route, rid string) {
	s.route, s.rid = r, rid
	s.in, s.level, s.sound, s.known = r.in, r.level, r.in.kind == audio, false
}

// ridOf returns the layer that a packet says it belongs to, or repairs.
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
	s.take(&h, len(b), now, out)
}

// ReceiveRTCP implements secure.Receiver.
func (f *flow) ReceiveRTCP(b []byte, out *port.Batch) {
	if out == nil {
		f.readRTCP(b, nil) // a nil *port.Batch would not be a nil interface
		return
	}
	f.readRTCP(b, out)
}

// openLink gives the flow a link of its own. p is nil on the portable engine.
func (f *flow) openLink(p *port.Port) {
	f.link = secure.NewLink(secure.Config{Lock: &f.arriving, Receiver: f, Port: p, Now: f.now})
}

// forget frees the state of an SSRC that came in by the link and has ended.
func (f *flow) forget(ssrc uint32) {
	f.arriving.Lock()
	defer f.arriving.Unlock()
	f.link.ForgetIncoming(ssrc)
	delete(f.sinks, ssrc)
	if f.lastSink != nil && f.lastSink.ssrc == ssrc {
		f.lastSink = nil
	}
}
