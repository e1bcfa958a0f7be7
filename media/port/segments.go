package port

import (
	"errors"
	"slices"
)

// segmentWriter is a device with UDP segmentation.
type segmentWriter interface {
	// writeSegments sends b as packets of size bytes, without blocking. It returns the same errors as device.send.
	writeSegments(b []byte, size int, to *Target) error
}

// SendSegments is Send for one or more consecutive packets of size bytes, of which the last may be shorter. It needs only one system
// call if the port has UDP segmentation.
func (p *Port) SendSegments(b []byte, size int, to *Target) {
	w, ok := p.loops[0].dev.(segmentWriter)
	fits := len(b) <= size || p.Segments() && len(b) <= min(maxMessageBytes, maxSegments*size)
	if ok && fits && !to.IsTunnelled() {
		err := w.writeSegments(b, size, to)
		if err == nil {
			return
		}
		if errors.Is(err, errSplit) {
			p.counts.splits.Add(1)
		}
	}
	for packet := range slices.Chunk(b, size) {
		_ = p.Send(packet, to) // it counts its errors
	}
}
