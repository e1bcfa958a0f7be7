package media

import (
	"slices"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/sdp"
)

// codecNames returns the codecs of one of the publication's tracks: those of its packets on this node, or else the
// one that the room knows. It returns nil if the codec is not known.
func (s *sendClaim) codecNames(t bridge.Track) (names []string) {
	if s.pub == nil {
		return nil
	}
	for _, n := range s.pub.tracks[t].Formats() {
		names = append(names, codec.Formats[n].Name)
	}
	if name := s.o.Codecs[t].Name; len(names) == 0 && name != "" {
		return []string{name}
	}
	return names
}

// hasCodecOf reports whether a line's formats include the publication's codec, as far as both are known.
func (l *line) hasCodecOf(s *sendClaim) bool {
	return l.formats == 0 || l.formats&codec.Named(s.codecNames(trackOf(l.kind))) != 0
}

// reportRejected reports, once, that the client has rejected an m-line with an uncommon codec. Every client has
// Opus and VP8, so a client that rejects those does not want the track. The lock is held.
func (p *peer) reportRejected(l *line) {
	if !l.rejected || l.send == nil || l.out.missed {
		return
	}
	t := trackOf(l.kind)
	if names := l.send.codecNames(t); len(names) > 0 && !slices.Contains(names, bridge.CodecNames(t)[0]) {
		l.out.missed = true
		p.log.Warn("track not forwarded: the client does not support its codec", "publication", l.send.id, "kind", l.kind)
		p.events.enqueue(bridge.PeerUndecodable{Pub: l.send.id, Track: t, Codec: names[0]})
	}
}

// setOpusParams sets the Opus parameters of a local audio m-line. The lock and negotiationMu are held.
func (p *peer) setOpusParams(m *sdp.Media, l *line) {
	if m.Direction.Receives() {
		o, tuned := p.audio[l.mid]
		if !tuned {
			o = p.cfg.Audio
		}
		codec.RequestOpus(m.Codecs, o)
	}
	if m.Direction.Sends() && l.send.o.Codecs[bridge.Audio].Stereo {
		codec.AnnounceStereo(m.Codecs)
	}
}

// sendableCodecs returns the client's codecs without the formats that the answer has omitted.
func (l negotiatedLine) sendableCodecs() []sdp.Codec {
	agreed := codec.SetOf(l.answer.Codecs)
	return slices.DeleteFunc(slices.Clone(l.remote.Codecs), func(c sdp.Codec) bool {
		return codec.SetOf([]sdp.Codec{c})&^agreed != 0
	})
}
