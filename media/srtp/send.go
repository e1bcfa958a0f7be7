package srtp

import (
	"encoding/binary"
	"sync"
)

// Sender encrypts outgoing packets. It is safe for concurrent use.
type Sender struct {
	profile Profile
	rtp     session

	mu      sync.Mutex
	streams map[uint32]*SendStream

	rtcp struct {
		sync.Mutex
		coder coder
		index uint32
	}
}

// NewSender returns a Sender for the local side's keys.
func NewSender(p Profile, k Keys) (*Sender, error) {
	rtp, rtcp, err := newSessions(p, k)
	if err != nil {
		return nil, err
	}
	s := &Sender{profile: p, rtp: rtp, streams: map[uint32]*SendStream{}}
	s.rtcp.coder = newCoder(rtcp)
	return s, nil
}

// Stream returns the state of an SSRC. It returns the same state until Retire, because a key and index must never
// encrypt two different packets.
func (s *Sender) Stream(ssrc uint32) *SendStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.streams[ssrc]
	if t == nil {
		t = &SendStream{ssrc: ssrc, coder: newCoder(s.rtp)}
		s.streams[ssrc] = t
	}
	return t
}

// Retire deletes the state of an SSRC. The caller must never send on it again with these keys.
func (s *Sender) Retire(ssrc uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.streams, ssrc)
}

// SendStream is one SSRC. One goroutine at a time uses it.
type SendStream struct {
	ssrc  uint32
	begun bool
	fence uint64 // no packet before this one is encrypted any more
	high  uint64 // roll-over counter and sequence number of the newest packet
	coder coder
}

// Seal appends the encrypted payload and a tag to the RTP header in b, which includes extensions and has the
// stream's SSRC. b must have the capacity for both. payload must be exactly at its destination or not overlap it.
//
// A retransmitted packet must be bit-identical to the original: with GCM, two different packets under one nonce
// reveal the authentication key. Seal returns nil for a packet from before the last Fence.
func (t *SendStream) Seal(b, payload []byte) []byte {
	seq := binary.BigEndian.Uint16(b[2:])
	index := uint64(seq)
	if t.begun {
		index = extendSeq(t.high, seq)
	}
	if index < t.fence {
		return nil
	}
	t.begun, t.high = true, max(t.high, index)
	return t.coder.sealRTP(b, payload, t.ssrc, index)
}

// Fence prevents all earlier packets from being encrypted again. Call it when the header layout changes.
func (t *SendStream) Fence() {
	if t.begun {
		t.fence = t.high + 1
	}
}

// extendSeq returns the packet index for seq that is closest to the newest (RFC 3711, 3.3.1).
func extendSeq(high uint64, seq uint16) uint64 {
	step := int64(int16(seq - uint16(high)))
	if step < 0 && uint64(-step) > high {
		return uint64(seq)
	}
	return high + uint64(step)
}

// SealRTCP encrypts a compound packet in place, if there is room behind it for
// MaxOverhead, and returns it.
func (s *Sender) SealRTCP(b []byte) ([]byte, error) {
	if len(b) < rtcpHeader {
		return nil, ErrMalformed
	}
	r := &s.rtcp
	r.Lock()
	defer r.Unlock()
	if r.index == encrypted-1 {
		return nil, ErrSpent
	}
	r.index++
	return r.coder.sealRTCP(b, binary.BigEndian.Uint32(b[4:]), r.index), nil
}
