package media

import (
	"maps"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// simulcastRIDs are the layers requested in local offers, lowest first: by default, clients halve the resolution
// from each layer to the one before it (W3C WebRTC, 5.2, scaleResolutionDownBy).
var simulcastRIDs = []sdp.RID{{ID: "q", Initial: true}, {ID: "h", Initial: true}, {ID: "f", Initial: true}}

// offerLines builds the m-lines of an offer from the current claims.
func (p *peer) offerLines() sdp.Summary {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := sdp.Summary{Mixed: !p.agreed || p.mixed}
	for _, at := range p.slots {
		m := dataLine(at)
		if at.line != nil {
			m = p.offerLine(at.line)
		}
		if s.Media = append(s.Media, m); !m.Rejected {
			s.Bundle = append(s.Bundle, m.MID)
		}
	}
	return s
}

// offerLine builds one audio or video m-line. The lock is held.
func (p *peer) offerLine(l *line) sdp.Media {
	// Pion clients never reuse a line that was inactive in two offers.
	free := l.send == nil && l.out != nil && l.out.named
	recv := l.receive != nil || l.clientSends || free
	m := sdp.Media{Kind: l.kind.String(), MID: l.mid, ReducedRTCP: true}
	m.Codecs, m.Extensions = p.codecs.Offer(m.Kind, l.formats, recv)
	if p.cfg.Simulcast && recv && l.kind == video {
		if m.RIDs = l.layers; len(m.RIDs) == 0 {
			m.RIDs = simulcastRIDs
		}
	}
	m.Rejected = len(m.Codecs) == 0 || l.rejected && l.send == nil && l.receive == nil
	p.setDirection(&m, l, recv, true)
	return m
}

// answerLines builds the m-lines of an answer.
func (p *peer) answerLines(theirs sdp.Summary) sdp.Summary {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := sdp.Summary{Mixed: theirs.Mixed}
	for i, at := range p.slots {
		m := dataLine(at)
		if l := at.line; l != nil {
			m = sdp.Media{Kind: l.kind.String(), MID: l.mid, Rejected: l.rejected, RIDs: l.layers, ReducedRTCP: theirs.Media[i].ReducedRTCP}
			m.Codecs, m.Extensions = p.codecs.Answer(theirs.Media[i], l.clientSends)
			p.setDirection(&m, l, l.clientSends, theirs.Media[i].Direction.Receives())
		}
		s.Media = append(s.Media, m)
	}
	s.Bundle = slices.DeleteFunc(slices.Clone(theirs.Bundle), func(mid string) bool {
		m, _ := s.ByMID(mid)
		return m.Rejected
	})
	return s
}

// dataLine describes an m-line of data channels.
func dataLine(at slot) sdp.Media {
	return sdp.Media{Kind: "application", MID: at.mid, Rejected: !at.data, Direction: sdp.SendRecv, MaxMessage: transport.MaxMessage}
}

// setDirection sets the direction, SSRCs and bitrate limit of an m-line. recv and send are the permitted
// directions. The lock is held.
func (p *peer) setDirection(m *sdp.Media, l *line, recv, send bool) {
	recv, send = recv && !m.Rejected, send && l.send != nil && !m.Rejected
	m.Direction = direction(recv, send)
	p.setOpusParams(m, l)
	if recv && l.kind == video && p.needsBandwidthLines(m, l) {
		m.Bitrate = int(p.flow.maxBitrate.Load())
	}
	if send {
		m.Streams, m.Track, m.SSRCs = []string{l.out.stream}, l.out.trackID, []uint32{l.out.down.SSRC()}
		if _, rtx := m.Codec("rtx"); rtx && l.out.repair != 0 {
			m.SSRCs = append(m.SSRCs, l.out.repair)
		}
	}
	// Only outgoing video gets transport-wide sequence numbers. An unused m-line keeps the header
	// extension, because Chromium does not offer again a feature that an answer has omitted.
	if !recv && l.kind != video {
		maps.DeleteFunc(m.Extensions, func(uri string, _ uint16) bool { return uri == codec.URITransport })
		for i := range m.Codecs {
			m.Codecs[i].Feedback = slices.DeleteFunc(m.Codecs[i].Feedback, func(f string) bool { return f == "transport-cc" })
		}
	}
}

// lowestOwnLimit is the bitrate to which Chromium limits its smallest cameras, in bit/s.
const lowestOwnLimit = 600_000

// needsBandwidthLines reports whether an m-line states the bitrate limit. In Chromium, b= lines replace the limit for
// the camera's size even if they are higher, whereas REMB only lowers it. The lock is held.
func (p *peer) needsBandwidthLines(m *sdp.Media, l *line) bool {
	hasREMB := slices.ContainsFunc(m.Codecs, func(c sdp.Codec) bool { return slices.Contains(c.Feedback, "goog-remb") })
	isScreen := slices.ContainsFunc(p.receives, func(r *receiveClaim) bool {
		return r.src == bridge.Screen && slices.ContainsFunc(r.needs, func(n *lineRequest) bool { return n.accepts(l) })
	})
	return p.cfg.BitrateInSDP || !hasREMB || isScreen || p.flow.maxBitrate.Load() <= lowestOwnLimit
}

func direction(recv, send bool) sdp.Direction {
	switch {
	case recv && send:
		return sdp.SendRecv
	case recv:
		return sdp.RecvOnly
	case send:
		return sdp.SendOnly
	}
	return sdp.Inactive
}

// layersOf returns the simulcast layers that a client offers to send.
func layersOf(m sdp.Media) (all []sdp.RID) {
	for _, r := range m.RIDs {
		if r.Send {
			all = append(all, sdp.RID{ID: strings.Clone(r.ID), Initial: r.Initial})
		}
	}
	return all
}
