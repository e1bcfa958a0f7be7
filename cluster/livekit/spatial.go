package livekit

import "github.com/pion/rtp"

// vp9Joiner makes the spatial layers of each VP9 picture one frame of layer 0. The SDK cannot announce spatial
// layers, so a LiveKit server would treat them as simulcast and forward one without the layers that it refers to.
type vp9Joiner struct {
	begun     bool
	seq       uint16 // of the newest packet
	timestamp uint32
	starts    [1 << 16 / 8]byte // one bit for each sequence number; see startsPicture
	buf       []byte
}

// startsPicture reports whether a packet has directly followed one of another picture. A retransmission gets the
// result of its original.
func (j *vp9Joiner) startsPicture(h *rtp.Header) bool {
	seq := h.SequenceNumber
	if !j.begun {
		j.begun, j.seq, j.timestamp = true, seq, h.Timestamp
	}
	if int16(seq-j.seq) <= 0 {
		return j.starts[seq/8]&(1<<(seq%8)) != 0
	}
	starts := seq == j.seq+1 && h.Timestamp != j.timestamp
	j.timestamp = h.Timestamp
	for j.seq != seq {
		j.seq++
		j.starts[j.seq/8] &^= 1 << (j.seq % 8)
	}
	if starts {
		j.starts[seq/8] |= 1 << (seq % 8)
	}
	return starts
}

// join returns the rewritten payload, which is valid until the next call.
func (j *vp9Joiner) join(h *rtp.Header, payload []byte) []byte {
	// Bits of the payload descriptor (RFC 9628, 4.2).
	const (
		hasPictureID, hasLayers, startsFrame, endsFrame = 0x80, 0x20, 0x08, 0x04
		longPictureID, spatialID, interLayer            = 0x80, 0x0e, 0x01
	)
	startsPicture := j.startsPicture(h) // the encoder may skip lower layers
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
