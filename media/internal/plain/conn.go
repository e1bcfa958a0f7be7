package plain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/mix"
	"dragoman/media/port"
	"dragoman/media/sdp"
	"dragoman/media/srtp"
)

const (
	maxPacket  = 2048
	headerSize = 12
	// maxSSRCs bounds the SRTP state of a call. A PBX changes the SSRC when it transfers a call.
	maxSSRCs = 64
)

// ErrUnexpected is the error for a packet from another host than the client, or with a payload type that was not
// negotiated.
var ErrUnexpected = errors.New("unexpected RTP packet")

// Handler receives a call's packets. One goroutine calls it, with no lock held.
type Handler interface {
	// HandleAudio receives an audio packet. It must not retain the payload.
	HandleAudio(p mix.Packet, ssrc uint32, now time.Time)
	// HandleKey receives a DTMF key, once for each press.
	HandleKey(key byte)
	// HandleConnected is called at the first packet from the client.
	HandleConnected()
	// HandleRejected receives the reason why a packet was dropped.
	HandleRejected(err error)
}

// Stats holds the counters of a Conn.
type Stats struct {
	PacketsOut, BytesOut uint64 // bytes of payload
	Unsent               uint64
	LastPacket           time.Time // arrival of the client's latest RTP; zero: none
}

// Conn is the RTP socket of a call. Its methods are safe for concurrent use.
type Conn struct {
	options bridge.PlainOptions
	udp     *net.UDPConn
	sender  port.Sender
	handler Handler
	done    chan struct{}
	keys    keyDetector // used only by the reading goroutine

	mu        sync.Mutex // guards the fields below
	agreed    *Agreement // nil before the first negotiation
	latch     latch
	decrypter *srtp.Receiver   // nil without SRTP
	encrypter *srtp.SendStream // likewise
	stats     Stats

	ssrc      uint32
	seq       uint16
	timestamp uint32 // of the next frame
	restarted bool   // the next packet follows a gap
	pending   []byte // G.711 that does not fill a packet yet
	buf       [maxPacket]byte
}

// Open opens a port and starts a goroutine that reads it until Close.
func Open(ports *Ports, o bridge.PlainOptions, h Handler) (*Conn, error) {
	udp, err := ports.listen(o)
	if err != nil {
		return nil, err
	}
	c := &Conn{
		options: o, udp: udp, handler: h, done: make(chan struct{}),
		ssrc: rand.Uint32(), seq: uint16(rand.N(1 << 15)), timestamp: rand.Uint32(), restarted: true,
	}
	if c.sender, err = port.NewSender(udp); err != nil {
		return nil, errors.Join(err, udp.Close())
	}
	go c.read()
	return c, nil
}

// Port returns the local port.
func (c *Conn) Port() int {
	at, _ := c.udp.LocalAddr().(*net.UDPAddr)
	return at.Port
}

// Close closes the port. The handler is not called after it returns.
func (c *Conn) Close() error {
	err := c.udp.Close()
	<-c.done
	return err
}

// Stats returns the counters.
func (c *Conn) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.LastPacket = c.latch.seen
	return s
}

// Apply switches to the result of a negotiation. SRTP state is kept for keys that have not changed.
func (c *Conn) Apply(a *Agreement) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.agreed
	if was == nil {
		was = &Agreement{}
	}
	decrypter, encrypter := c.decrypter, c.encrypter
	if a.remoteKey.Suite == "" {
		decrypter, encrypter = nil, nil
	} else {
		var err error
		if !sameKey(a.remoteKey, was.remoteKey) {
			if decrypter, err = srtp.NewReceiver(splitKeys(a.remoteKey)); err != nil {
				return err
			}
			decrypter.Allow(maxSSRCs)
		}
		if !sameKey(a.localKey, was.localKey) {
			s, err := srtp.NewSender(splitKeys(a.localKey))
			if err != nil {
				return err
			}
			encrypter = s.Stream(c.ssrc)
		}
	}
	if a.Codec != was.Codec || !a.Sends {
		c.pending = c.pending[:0]
	}
	c.agreed, c.decrypter, c.encrypter = a, decrypter, encrypter
	c.latch.declare(a.remote)
	return nil
}

func sameKey(a, b sdp.Crypto) bool { return a.Suite == b.Suite && bytes.Equal(a.Key, b.Key) }

// HasDestination reports whether it is known where RTP is to be sent.
func (c *Conn) HasDestination() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latch.source.IsValid()
}

func (c *Conn) permits(a netip.Addr) bool {
	return !a.IsMulticast() && slices.ContainsFunc(c.options.Networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Send sends a frame of 20 ms. skipped is the number of frames that were left out before it. A frame in another
// codec than the agreed one is dropped.
func (c *Conn) Send(codec mix.Codec, frame []byte, skipped int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, to := c.agreed, c.latch.source
	if a == nil || !a.Sends || a.Codec != codec || !to.IsValid() {
		return
	}
	perMillisecond := formats[codec].Rate / 1000
	step := uint32(defaultPacketTime * perMillisecond)
	if skipped > 0 {
		c.timestamp, c.pending, c.restarted = c.timestamp+uint32(skipped)*step, c.pending[:0], true
	}
	c.timestamp += step
	if codec == mix.Opus {
		c.sendPacket(frame, c.timestamp-step, to)
		return
	}
	size := a.packetTime * perMillisecond
	for c.pending = append(c.pending, frame...); len(c.pending) >= size; c.pending = slices.Delete(c.pending, 0, size) {
		c.sendPacket(c.pending[:size], c.timestamp-uint32(len(c.pending)), to)
	}
}

// sendPacket sends one RTP packet. The lock is held.
func (c *Conn) sendPacket(payload []byte, timestamp uint32, to netip.AddrPort) {
	const version, marker = 0x80, 0x80
	b := c.buf[:headerSize]
	if b[0], b[1] = version, c.agreed.payloadType; c.restarted {
		b[1] |= marker
	}
	c.seq, c.restarted = c.seq+1, false
	binary.BigEndian.PutUint16(b[2:], c.seq)
	binary.BigEndian.PutUint32(b[4:], timestamp)
	binary.BigEndian.PutUint32(b[8:], c.ssrc)
	if c.encrypter != nil {
		b = c.encrypter.Seal(b, payload)
	} else {
		b = append(b, payload...)
	}
	if c.sender.Send(b, nil, to) != nil {
		c.stats.Unsent++
		return
	}
	c.stats.PacketsOut++
	c.stats.BytesOut += uint64(len(payload))
}

func (c *Conn) read() {
	defer close(c.done)
	buf := make([]byte, maxPacket)
	for {
		n, from, err := c.udp.ReadFromUDPAddrPort(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err == nil: // other errors concern one packet: ICMP messages and truncation on Windows
			c.receivePacket(buf[:n], netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port()), time.Now())
		}
	}
}

// isRTCP reports whether a packet is RTCP that is multiplexed with RTP (RFC 5761, 4).
func isRTCP(b []byte) bool { return len(b) > 1 && b[1] >= 192 && b[1] <= 223 }

func (c *Conn) receivePacket(b []byte, from netip.AddrPort, now time.Time) {
	if isRTCP(b) {
		return
	}
	var h forward.Header
	kind, first, err := c.admitPacket(&h, b, from, now)
	if err != nil {
		c.handler.HandleRejected(err)
		return
	}
	if first {
		c.handler.HandleConnected()
	}
	switch {
	case kind.audio:
		c.handler.HandleAudio(mix.Packet{Codec: kind.codec, Seq: h.Seq, Timestamp: h.TS, Payload: h.Payload}, h.SSRC, now)
	case kind.event:
		if key, pressed := c.keys.detect(&h, now); pressed {
			c.handler.HandleKey(key)
		}
	}
}

// admitPacket checks, decrypts and parses a packet. first is set for the client's first one. A packet without a use
// has the zero kind, and still shows that the call is alive: comfort noise, a keepalive (RFC 6263), or music on hold.
func (c *Conn) admitPacket(h *forward.Header, b []byte, from netip.AddrPort, now time.Time) (kind payloadKind, first bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.agreed == nil || !c.permits(from.Addr()) {
		return kind, false, ErrUnexpected
	}
	if c.decrypter != nil {
		if b, err = c.decrypter.Open(b); err != nil {
			return kind, false, err
		}
	}
	if err := h.Parse(b); err != nil {
		return kind, false, err
	}
	kind, first = c.agreed.incoming[h.PT], !c.latch.source.IsValid()
	known := from == c.latch.source || from == c.latch.declared
	if !kind.audio && !kind.event && !known || !c.latch.admit(from, h.SSRC, now) {
		return kind, false, ErrUnexpected
	}
	kind.audio = kind.audio && c.agreed.Receives && len(h.Payload) > 0
	return kind, first, nil
}
