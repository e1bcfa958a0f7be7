package bridge

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"strconv"
)

// Serial returns AudioSerial or VideoSerial.
func (p Publication) Serial(t Track) uint32 {
	if t == Video {
		return p.VideoSerial
	}
	return p.AudioSerial
}

// TrackID returns 16 letters and digits that identify a track on all nodes. For the serial 0, they are those that older
// versions derive.
func (p Publication) TrackID(t Track) string {
	kind := [...]string{"audio", "video"}[t]
	if n := p.Serial(t); n != 0 {
		kind += strconv.FormatUint(uint64(n), 10)
	}
	input := make([]byte, 0, 64)
	for _, part := range [...]string{p.ID.String(), kind} {
		input = append(binary.BigEndian.AppendUint32(input, uint32(len(part))), part...)
	}
	sum := sha256.Sum256(input)
	return base32.StdEncoding.EncodeToString(sum[:10])
}

// KnowsSerials reports whether a new track may have a serial other than 0. A node of an older version drops serials, so
// its clients would see another TrackID.
func (s *Session) KnowsSerials() bool {
	return s.state == nil || s.state.local.cfg.MixedVersions == nil || !s.state.local.cfg.MixedVersions()
}
