package sdp

import (
	"math"

	"dragoman/bridge"
)

// Limits bounds the bytes, lines and m-lines of a client's SDP.
type Limits struct{ size, lines, media int }

// unlimited is for the server's own SDP.
var unlimited = Limits{math.MaxInt, math.MaxInt, math.MaxInt}

// LimitsFor returns the default limits, extended for a connection that receives the given number of tracks. An
// m-line never changes its kind, so each track may need one for audio and one for video. Chromium offers that pair
// in 6 KiB and 200 lines.
func LimitsFor(tracks int) Limits {
	return Limits{size: MaxSize + tracks*(8<<10), lines: MaxLines + tracks*256, media: MaxMedia + tracks*2}
}

func (lim Limits) checkSize(text string) error {
	if len(text) > lim.size {
		return bridge.Errorf(bridge.BadRequest, "the session description is larger than %d KiB", lim.size>>10)
	}
	return nil
}

// checkLevels bounds the session level and each media section of an SDP of size bytes that exceeds the default
// limits. Normalization is quadratic within a section, and copies session attributes to every section.
func checkLevels(d *description, size int) error {
	const maxAttrs, maxBytes = 512, 32 << 10
	if size <= MaxSize && len(d.media) <= MaxMedia {
		return nil
	}
	for _, at := range d.bodies() {
		n := 0
		for _, a := range at.attrs {
			n += len(a.key) + len(a.value)
		}
		if len(at.attrs) > maxAttrs || n > maxBytes {
			return bridge.Errorf(bridge.BadRequest, "a section of the session description has more than %d attributes or %d KiB", maxAttrs, maxBytes>>10)
		}
	}
	return nil
}
