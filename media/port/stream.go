package port

// Stream is the send queue of a TCP connection. Its methods do not block.
type Stream interface {
	// Queue adds a packet, or returns ErrFull. If it reports that the packet is the first, the caller must call Flush.
	Queue(packet []byte) (first bool, err error)
	// Flush starts sending the queued packets.
	Flush()
}

// WriteStream queues a packet, which is sent together with the stream's other packets of the batch. A nil batch sends
// it immediately.
func (b *Batch) WriteStream(s Stream, packet []byte) error {
	first, err := s.Queue(packet)
	switch {
	case !first:
	case b == nil:
		s.Flush()
	default:
		b.streams = append(b.streams, s)
	}
	return err
}

func (b *Batch) flushStreams() {
	for _, s := range b.streams {
		s.Flush()
	}
	clear(b.streams)
	b.streams = b.streams[:0]
}
