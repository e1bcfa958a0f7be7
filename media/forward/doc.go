// Package forward forwards the packets of published tracks to their subscribers. It parses RTP (RFC 3550) and
// payload formats only as far as forwarding requires, and does no I/O or encryption: a connection calls Layer.Push
// for each received packet, and each subscription has a Writer.
//
// A Source is one incoming m-line, with one Layer or several simulcast Layers. A Track is one track of a
// publication; it is fed by a Source, read by Downs, and outlives both. Each Layer stores its recent packets in
// one ring, which serves the NACKs of all subscriptions. A Down holds only offsets into the ring.
//
// The only packets that a Down adds to a layer's video are padding and the parameter sets of H.264; see h264.go.
//
// One goroutine at a time calls Push for a Source. Push, or its Spreader, takes each Down's mutex, which is otherwise taken only to
// handle that subscription's feedback. The lock order is Track, Down, Layer. Upstream methods are called with none
// of them held. A Writer is called with the Track's lock held only while a new subscription catches up.
//
// Times are nanoseconds on the caller's monotonic clock. The time of a tick can be older than the last packet, so a duration
// between them can be negative, and no state may depend on their order.
package forward
