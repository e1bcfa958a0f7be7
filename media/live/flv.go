package live

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// The types of tags, and of the packets in them (FLV 10.1, E.4).
const (
	flvAudio, flvVideo     = 8, 9
	flvConfig, flvFrame    = 0, 1
	flvHeader, flvTagStart = 9, 15 // bytes; the latter includes the previous tag's size
)

// flvReader reads the output of an encoder. FLV is the simplest of FFmpeg's formats that delimits frames without delay.
type flvReader struct {
	r       io.Reader
	started bool
	millis  uint32
	elapsed time.Duration // millis, which FFmpeg wraps after 24 days, unwrapped
}

// next returns the body of the next tag of a type, in a new buffer. It has at least five bytes.
func (f *flvReader) next(kind byte) ([]byte, error) {
	var h [flvTagStart]byte
	if !f.started {
		if _, err := io.ReadFull(f.r, h[:flvHeader]); err != nil {
			return nil, fmt.Errorf("cannot read FFmpeg's output: %w", err)
		}
		if f.started = true; string(h[:3]) != "FLV" {
			return nil, errors.New("FFmpeg's output is not FLV")
		}
	}
	for {
		_, err := io.ReadFull(f.r, h[:])
		var body []byte
		if err == nil {
			body = make([]byte, int(h[5])<<16|int(h[6])<<8|int(h[7]))
			_, err = io.ReadFull(f.r, body)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read FFmpeg's output: %w", err)
		}
		if h[4] == kind && len(body) >= 5 {
			millis := uint32(h[11])<<24 | uint32(h[8])<<16 | uint32(h[9])<<8 | uint32(h[10])
			f.elapsed += time.Duration((millis-f.millis)&(1<<31-1)) * time.Millisecond
			f.millis = millis
			return body, nil
		}
	}
}
