package srtp

import (
	"encoding/binary"
	"errors"
)

// Errors for rejected packets.
var (
	ErrMalformed = errors.New("malformed SRTP packet")
	ErrForged    = errors.New("SRTP authentication failed")
	ErrReplayed  = errors.New("replayed SRTP packet")
	ErrStale     = errors.New("SRTP packet is too old")
	ErrTooMany   = errors.New("too many SSRCs")
	ErrSpent     = errors.New("SRTCP index is exhausted for this key")
)

const (
	// Window is the size of the RTP replay window, in packets.
	Window = 1024
	// rtcpWindow is the size of the RTCP replay window.
	rtcpWindow = 64
	// MaxStreams is the default limit on incoming SSRCs; see Receiver.Allow.
	MaxStreams = 256
)

// Receiver decrypts incoming packets. It is not safe for concurrent use.
type Receiver struct {
	profile Profile
	rtp     coder
	rtcp    coder

	streams  map[uint32]*receiveStream
	controls map[uint32]*controlStream
	last     *receiveStream
	most     int // limit on incoming SSRCs
}

// receiveStream is the replay protection state of an SSRC.
type receiveStream struct {
	ssrc uint32
	high uint64 // roll-over counter and sequence number of the newest packet
	seen [Window / 64]uint64
}

type controlStream struct {
	high uint32
	seen uint64 // bit n: high-n came
}

// NewReceiver returns a Receiver for the remote side's keys.
func NewReceiver(p Profile, k Keys) (*Receiver, error) {
	r := &Receiver{profile: p, most: MaxStreams, streams: map[uint32]*receiveStream{}, controls: map[uint32]*controlStream{}}
	rtp, rtcp, err := newSessions(p, k)
	if err != nil {
		return nil, err
	}
	r.rtp, r.rtcp = newCoder(rtp), newCoder(rtcp)
	return r, nil
}

// NewShard returns a Receiver with the same keys and limit. Replays are detected only if a packet always goes to
// the same shard.
func (r *Receiver) NewShard() *Receiver {
	return &Receiver{
		profile: r.profile, most: r.most, rtp: newCoder(r.rtp.session), rtcp: newCoder(r.rtcp.session),
		streams: map[uint32]*receiveStream{}, controls: map[uint32]*controlStream{},
	}
}

// Allow sets the limit on incoming SSRCs.
func (r *Receiver) Allow(streams int) { r.most = streams }

// Forget deletes the state of an SSRC, which frees its place. Later packets with that SSRC start a new stream.
func (r *Receiver) Forget(ssrc uint32) {
	delete(r.streams, ssrc)
	delete(r.controls, ssrc)
	if r.last != nil && r.last.ssrc == ssrc {
		r.last = nil
	}
}

// headerSize returns the length of the part of an RTP packet that is not
// encrypted (RFC 3550, 5.1 and 5.3.1), 0 if there is none.
func headerSize(b []byte) int {
	const fixed, extension = 12, 0x10
	if len(b) < fixed || b[0]>>6 != 2 {
		return 0
	}
	n := fixed + 4*int(b[0]&0x0f)
	if b[0]&extension != 0 {
		if len(b) < n+4 {
			return 0
		}
		n += 4 + 4*int(binary.BigEndian.Uint16(b[n+2:]))
	}
	if len(b) < n {
		return 0
	}
	return n
}

// Open decrypts an RTP packet in place, and returns it without its tag. A packet
// that it refuses may have been destroyed.
func (r *Receiver) Open(b []byte) ([]byte, error) {
	header := headerSize(b)
	if header == 0 || len(b) < header+r.profile.Overhead() {
		return nil, ErrMalformed
	}
	seq, ssrc := binary.BigEndian.Uint16(b[2:]), binary.BigEndian.Uint32(b[8:])
	s := r.last
	if s == nil || s.ssrc != ssrc {
		s = r.streams[ssrc]
	}
	index := uint64(seq)
	if s == nil && len(r.streams) >= r.most {
		return nil, ErrTooMany
	}
	if s != nil {
		index = extendSeq(s.high, seq)
		if err := s.check(index); err != nil {
			return nil, err
		}
	}
	out, err := r.rtp.openRTP(b, header, ssrc, index)
	if err != nil {
		return nil, err
	}
	if s == nil {
		s = &receiveStream{ssrc: ssrc, high: index}
		r.streams[ssrc] = s
	}
	s.mark(index)
	r.last = s
	return out, nil
}

// check rejects a replayed or stale packet.
func (s *receiveStream) check(index uint64) error {
	switch {
	case index > s.high:
		return nil
	case s.high-index >= Window:
		return ErrStale
	case s.seen[index%Window/64]&(1<<(index%64)) != 0:
		return ErrReplayed
	}
	return nil
}

// mark notes a packet.
func (s *receiveStream) mark(index uint64) {
	if index > s.high {
		if index-s.high >= Window {
			s.seen = [Window / 64]uint64{}
		} else {
			for i := s.high + 1; i < index; i++ {
				s.seen[i%Window/64] &^= 1 << (i % 64)
			}
		}
		s.high = index
	}
	s.seen[index%Window/64] |= 1 << (index % 64)
}

// OpenRTCP decrypts a compound packet in place, and returns it without tag and
// index. A packet that it refuses may have been destroyed. Packets that are only
// authenticated are refused: no browser sends any.
func (r *Receiver) OpenRTCP(b []byte) ([]byte, error) {
	index, ok := r.rtcp.rtcpIndex(b)
	if !ok || b[0]>>6 != 2 {
		return nil, ErrMalformed
	}
	ssrc := binary.BigEndian.Uint32(b[4:])
	s := r.controls[ssrc]
	switch {
	case s == nil && len(r.controls) >= r.most:
		return nil, ErrTooMany
	case s == nil || index > s.high:
	case s.high-index >= rtcpWindow:
		return nil, ErrStale
	case s.seen&(1<<(s.high-index)) != 0:
		return nil, ErrReplayed
	}
	out, err := r.rtcp.openRTCP(b, ssrc, index)
	if err != nil {
		return nil, err
	}
	if s == nil {
		s = &controlStream{high: index}
		r.controls[ssrc] = s
	}
	if index > s.high {
		s.seen <<= index - s.high // 0 for 64 and more
		s.high = index
	}
	s.seen |= 1 << (s.high - index)
	return out, nil
}
