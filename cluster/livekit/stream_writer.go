package livekit

import (
	"encoding/binary"
	"strings"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/media"
)

// streamWriter writes one layer's packets to Pion's SRTP session. Its output depends only on the packet, because a
// retransmission without RTX is encrypted with the original's nonce. It is never called concurrently.
type streamWriter struct {
	srtp interceptor.RTPWriter
	ssrc uint32
	vp9  *vp9Joiner // nil for other codecs

	levelID, midID, ridID, repairedID uint8  // of header extensions; 0: not negotiated
	mid, rid                          []byte // empty without simulcast

	level [1]byte
	buf   []byte
}

func newStreamWriter(track *lksdk.LocalTrack, info *interceptor.StreamInfo, srtp interceptor.RTPWriter) *streamWriter {
	w := &streamWriter{
		srtp: srtp, ssrc: info.SSRC, rid: []byte(track.RID()),
		levelID: findExtension(info, sdp.AudioLevelURI), midID: findExtension(info, sdp.SDESMidURI),
		ridID: findExtension(info, sdp.SDESRTPStreamIDURI), repairedID: findExtension(info, sdp.SDESRepairRTPStreamIDURI),
	}
	if strings.EqualFold(info.MimeType, webrtc.MimeTypeVP9) {
		w.vp9 = &vp9Joiner{}
	}
	if t := sdkhook.Transceiver.Of(track); t != nil { // set only for simulcast
		w.mid = []byte(t.Mid())
	}
	return w
}

// findExtension returns the ID of a header extension, or 0.
func findExtension(info *interceptor.StreamInfo, uri string) uint8 {
	const maxOneByteID = 14
	for _, e := range info.RTPHeaderExtensions {
		if e.URI == uri && e.ID <= maxOneByteID {
			return uint8(e.ID)
		}
	}
	return 0
}

// describeStream returns the negotiated parameters for the engine.
func (w *streamWriter) describeStream(info *interceptor.StreamInfo) *media.UplinkStream {
	_, name, _ := strings.Cut(info.MimeType, "/")
	s := &media.UplinkStream{Codec: name, SSRC: info.SSRC, PT: info.PayloadType, NumberID: findExtension(info, sdp.TransportCCURI)}
	canRouteRTX := len(w.rid) == 0 || w.repairedID != 0
	if info.PayloadTypeRetransmission != 0 && canRouteRTX {
		s.RepairSSRC, s.RepairPT = info.SSRCRetransmission, info.PayloadTypeRetransmission
	}
	return s
}

// write serves as media.OutletConfig.Write.
func (w *streamWriter) write(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error {
	if w.vp9 != nil {
		payload = w.joinVP9(h, payload)
	}
	if hasLevel {
		w.level[0] = level & 0x7f // without the voice activity bit, which is not negotiated
		addExtension(h, w.levelID, w.level[:])
	}
	addExtension(h, w.midID, w.mid)
	if h.SSRC == w.ssrc {
		addExtension(h, w.ridID, w.rid)
	} else {
		addExtension(h, w.repairedID, w.rid)
	}
	_, err := w.srtp.Write(h, payload, nil)
	return err
}

func addExtension(h *rtp.Header, id uint8, value []byte) {
	if id != 0 && len(value) > 0 {
		_ = h.SetExtension(id, value) // the ID and the size fit the one-byte form
	}
}

// joinVP9 applies the vp9Joiner to a packet, or to the original inside an RTX packet (RFC 4588, 4).
func (w *streamWriter) joinVP9(h *rtp.Header, payload []byte) []byte {
	if h.SSRC == w.ssrc {
		return w.vp9.join(h, payload)
	}
	if len(payload) < 2 {
		return payload
	}
	original := *h
	original.SequenceNumber = binary.BigEndian.Uint16(payload)
	w.buf = append(w.buf[:0], payload[:2]...)
	w.buf = append(w.buf, w.vp9.join(&original, payload[2:])...)
	return w.buf
}
