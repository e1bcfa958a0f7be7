package replay

import "dragoman/dialects"

// markingFramer puts dialects.TestPreamble before the first frame, so that a replay is not counted as a client.
type markingFramer struct {
	dialects.Framer
	started bool
}

// Pack implements dialects.Framer.
func (f *markingFramer) Pack(frame dialects.Frame) []byte {
	data := f.Framer.Pack(frame)
	if f.started {
		return data
	}
	f.started = true
	return append([]byte(dialects.TestPreamble), data...)
}
