package synth

import (
	"encoding/binary"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
)

// redundant is the RED codec for Opus, as browsers offer it.
var redundant = webrtc.RTPCodecParameters{
	RTPCodecCapability: webrtc.RTPCodecCapability{MimeType: "audio/red", ClockRate: 48000, Channels: 2, SDPFmtpLine: "111/111"},
	PayloadType:        63,
}

// unwrap reduces a RED packet (RFC 2198) to its primary payload.
func (r *Receiver) unwrap(p *rtp.Packet) {
	if r.stats.Kind != "audio" || p.PayloadType != uint8(redundant.PayloadType) {
		return
	}
	b, before := p.Payload, 0
	for len(b) > 4 && b[0]&0x80 != 0 {
		before += int(binary.BigEndian.Uint32(b) & 0x3ff)
		b = b[4:]
	}
	if len(b) <= before {
		r.stats.Wrong++
		return
	}
	p.Payload = b[1+before:]
	r.stats.Redundant++
}
