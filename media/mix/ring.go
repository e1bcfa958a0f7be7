package mix

import "sync/atomic"

// A ring holds the packets between two ticks. Its size covers a stall of the mixer of 2 s at 64 kbit/s.
const (
	ringPackets = 128
	ringBytes   = 16 << 10
	maxPayload  = 1500
)

// header is the part of a packet that is not its payload.
type header struct {
	arrived   int64 // or Packet.Due
	timestamp uint32
	seq, size uint16
	codec     Codec
	level     uint8
	hasLevel  bool
	scheduled bool // the packet has a due time
}

// ring is a lock-free packet queue with one writer and one reader.
type ring struct {
	written, read atomic.Uint32 // packets
	bytesRead     atomic.Uint32
	bytesWritten  uint32 // only the writer uses it
	headers       [ringPackets]header
	data          [ringBytes]byte
}

// push copies a packet, or reports false if the ring is full.
func (r *ring) push(h header, payload []byte) bool {
	n, size := r.written.Load(), uint32(len(payload))
	if n-r.read.Load() == ringPackets || r.bytesWritten-r.bytesRead.Load()+size > ringBytes {
		return false
	}
	h.size = uint16(size)
	r.headers[n%ringPackets] = h
	copied := copy(r.data[r.bytesWritten%ringBytes:], payload)
	copy(r.data[:], payload[copied:])
	r.bytesWritten += size
	r.written.Store(n + 1)
	return true
}

func (r *ring) empty() bool { return r.read.Load() == r.written.Load() }

// pop removes the oldest packet and appends its payload to buf. The ring must not be empty.
func (r *ring) pop(buf []byte) (header, []byte) {
	n, at := r.read.Load(), r.bytesRead.Load()
	h := r.headers[n%ringPackets]
	from := int(at % ringBytes)
	first := min(int(h.size), ringBytes-from)
	buf = append(append(buf, r.data[from:from+first]...), r.data[:int(h.size)-first]...)
	r.bytesRead.Store(at + uint32(h.size))
	r.read.Store(n + 1)
	return h, buf
}
