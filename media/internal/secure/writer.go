package secure

import (
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/port"
	"dragoman/media/srtp"
)

// Writer sends the outgoing packets of one m-line through a link. It implements forward.Writer and
// forward.Gatherer.
type Writer struct {
	link *Link
	ssrc uint32

	mu     sync.Mutex // contended only during a negotiation
	ids    forward.Extensions
	own    *srtp.SendStream
	sent   *estimate.History // nil: packets are not numbered
	flow   port.Flow
	window sentWindow
	repair *srtp.SendStream // SRTP state of the RTX stream
}

// buffers holds *[]byte for packets that are sent outside a batch.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Init prepares a Writer in place, so that it can lie next to the state of its stream.
func (w *Writer) Init(link *Link, ssrc uint32) { w.link, w.ssrc = link, ssrc }

// SetExtensions sets the negotiated header extensions. If they include transport-wide
// sequence numbers, sent assigns these.
func (w *Writer) SetExtensions(ids forward.Extensions, sent *estimate.History) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ids != ids {
		if w.own != nil {
			w.own.Fence()
		}
		w.window = sentWindow{}
		if ids.RepeatNumbers {
			w.window.numbers = new([windowSize]uint16)
		}
	}
	w.ids, w.sent = ids, nil
	if ids.Number != 0 {
		w.sent = sent
	}
}

// Write implements forward.Writer.
func (w *Writer) Write(p *forward.Packet) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.link.Active() {
		return net.ErrClosed
	}
	if w.sent != nil && !w.assignNumber(p) {
		return errTwice
	}
	return w.seal(p)
}

// assignNumber sets the transport-wide sequence number. It reports false for a retransmission whose original number
// is not known.
func (w *Writer) assignNumber(p *forward.Packet) (ok bool) {
	isMedia := p.SSRC == w.ssrc
	if p.Unnumbered {
		w.window.markSent(p.Seq) // the window must be current when the numbers resume
		return true
	}
	if isMedia && !w.window.markSent(p.Seq) {
		if p.Number, ok = w.window.findNumber(p.Seq); ok {
			w.sent.Repeat(p.Number, time.Duration(p.At))
		}
		return ok
	}
	p.Number = w.sent.Next(time.Duration(p.At), forward.HeaderSize+p.Size())
	if isMedia && w.window.numbers != nil {
		w.window.numbers[p.Seq%windowSize] = p.Number
	}
	return true
}

// Gather implements forward.Gatherer.
func (w *Writer) Gather(write func(out any)) {
	if w.link.udp.Load() == nil {
		write(nil)
		return
	}
	w.link.cfg.Port.Together(func(out *port.Batch) { write(out) })
}

// seal encrypts a packet directly into the send buffer, and sends or queues it.
func (w *Writer) seal(p *forward.Packet) error {
	out, _ := p.Out.(*port.Batch)
	to := w.link.udp.Load()
	if to == nil && !w.link.hasRoute() {
		return net.ErrClosed
	}
	if ts, ok := w.flow.Dropped(); ok && ts == p.TS {
		return forward.ErrCongested // the frame is damaged
	}
	var room []byte
	if n := forward.HeaderSize + p.Size() + srtp.MaxOverhead; out != nil && to != nil {
		room = out.Reserve(n)
	} else {
		buf := buffers.Get().(*[]byte)
		defer buffers.Put(buf)
		*buf = slices.Grow((*buf)[:0], n)
		room = *buf
	}
	b, payload := p.AppendHeader(room, w.ids), p.Body
	if len(p.Head)+int(p.Padding) > 0 {
		n := len(b)
		payload = p.AppendPayload(b)[n:]
	}
	if b = w.encrypter(p.SSRC).Seal(b, payload); b == nil {
		return net.ErrClosed
	}
	return w.send(b, to, out)
}

// send queues an encrypted packet in out, or sends it if out is nil. to is nil for TCP.
func (w *Writer) send(b []byte, to *port.Target, out *port.Batch) error {
	if out != nil && to != nil {
		out.Add(b, to, &w.flow)
		return nil
	}
	err := w.link.write(b, out)
	if errors.Is(err, port.ErrFull) {
		return forward.ErrCongested
	}
	return err
}

// encrypter returns the state of an SSRC.
func (w *Writer) encrypter(ssrc uint32) *srtp.SendStream {
	at := &w.own
	if ssrc != w.ssrc {
		at = &w.repair
	}
	if *at == nil {
		*at = w.link.send.Load().Stream(ssrc)
	}
	return *at
}
