package forward

// Received returns the payload bytes that the layers of the track's source have received.
func (t *Track) Received() (bytes uint64) {
	if s := t.Source(); s != nil {
		for _, l := range s.Layers() {
			bytes += l.Stats().Bytes
		}
	}
	return bytes
}
