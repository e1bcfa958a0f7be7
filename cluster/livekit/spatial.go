package livekit

import "github.com/pion/rtp"

// vp9Joiner makes the spatial layers of each VP9 picture one frame of layer 0. The SDK cannot announce spatial
// layers, so a LiveKit server would treat them as simulcast and forward one without the layers that it refers to.
type vp9Joiner struct {
	seq       uint16 // of the previous packet
	timestamp uint32
	buf       []byte
}

// join returns the rewritten payload, which is valid until the next call.
func (j *vp9Joiner) join(h *rtp.Header, payload []byte) []byte {
	// Bits of the payload descriptor (RFC 9628, 4.2).
	const (
		hasPictureID, hasLayers, startsFrame, endsFrame = 0x80, 0x20, 0x08, 0x04
		longPictureID, spatialID, interLayer            = 0x80, 0x0e, 0x01
	)
	startsPicture := h.SequenceNumber == j.seq+1 && h.Timestamp != j.timestamp // the encoder may skip lower layers
	j.seq, j.timestamp = h.SequenceNumber, h.Timestamp
	if len(payload) < 2 || payload[0]&hasLayers == 0 {
		return payload
	}
	layers := 1
	if payload[0]&hasPictureID != 0 {
		if layers++; payload[1]&longPictureID != 0 {
			layers++
		}
	}
	if layers >= len(payload) {
		return payload
	}
	j.buf = append(j.buf[:0], payload...)
	if payload[layers]&spatialID != 0 && !startsPicture {
		j.buf[0] &^= startsFrame
	}
	if !h.Marker {
		j.buf[0] &^= endsFrame
	}
	j.buf[layers] &^= spatialID | interLayer
	return j.buf
}
