package plain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/mix"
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

// Handler receives a call's packets. No lock is held. One goroutine calls all methods except HandleRejected.
type Handler interface {
	// HandleAudio receives an audio packet. It must not retain the payload.
	HandleAudio(p mix.Packet, ssrc uint32, now time.Time)
	// HandleKey receives a DTMF key, once for each press.
	HandleKey(key byte)
	// HandleConnected is called at the first packet from the client.
	HandleConnected()
	// HandleRefused receives a source of RTP outside the permitted networks; see bridge.PeerRefused.
	HandleRefused(from netip.Addr)
	// HandleRejected receives the reason why a packet was dropped.
	HandleRejected(err error)
}

// Stats holds the counters of a Conn.
type Stats struct {
	PacketsOut, BytesOut uint64 // bytes of payload
	Unsent               uint64
	LastPacket           time.Time // arrival of the client's latest RTP or RTCP; zero: none
}

// Conn is the RTP session of a call. Its methods are safe for concurrent use.
type Conn struct {
	options bridge.PlainOptions
	rtp     *socket
	rtcp    *socket // may be nil
	handler Handler
	readers sync.WaitGroup
	keys    keyDetector // used only by the goroutine that reads RTP

	mu        sync.Mutex // guards the fields below
	agreed    *Agreement // nil before the first negotiation
	latch     latch
	decrypter *srtp.Keyring    // nil without SRTP
	encrypter *srtp.SendStream // likewise
	sealer    *srtp.Sender     // of encrypter, for RTCP
	stats     Stats
	reports   reports
	meter     meter
	refused   bool                 // HandleRefused has been called since the last negotiation
	echoes    [len(keys)]time.Time // when the tone of each key was last sent
	byEvents  bool                 // the client sends its keys as events, so tones are ignored

	ssrc      uint32
	seq       uint16
	timestamp uint32 // of the next frame
	restarted bool   // the next packet follows a gap
	pending   []byte // audio that does not fill a packet yet
	buf       [maxPacket]byte
}

// Open opens the ports and starts goroutines that read them until Close.
func Open(ports *Ports, o bridge.PlainOptions, h Handler) (*Conn, error) {
	rtp, rtcp, err := ports.listen(o)
	if err != nil {
		return nil, err
	}
	c := &Conn{
		options: o, rtp: rtp, rtcp: rtcp, handler: h,
		ssrc: rand.Uint32(), seq: uint16(rand.N(1 << 15)), timestamp: rand.Uint32(), restarted: true,
	}
	c.readers.Go(func() { rtp.read(c.receivePacket) })
	if rtcp != nil {
		c.readers.Go(func() {
			rtcp.read(func(b []byte, from netip.AddrPort, now time.Time) bool { return c.receiveReport(b, from, now, false) })
		})
	}
	return c, nil
}

// Port returns the local RTP port.
func (c *Conn) Port() int { return c.rtp.port() }

// Close closes the ports. The handler is not called after it returns.
func (c *Conn) Close() error {
	err := c.rtp.udp.Close()
	if c.rtcp != nil {
		err = errors.Join(err, c.rtcp.udp.Close())
	}
	c.readers.Wait()
	return err
}

// Stats returns the counters.
func (c *Conn) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// Apply switches to the result of a negotiation. SRTP state is kept for keys that have not changed.
func (c *Conn) Apply(a *Agreement) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.agreed
	if was == nil {
		was = &Agreement{}
	}
	decrypter, sealer := c.decrypter, c.sealer
	if a.remoteKey.Suite == "" {
		decrypter, sealer = nil, nil
	} else {
		var err error
		if !sameKey(a.remoteKey, was.remoteKey) {
			if decrypter, err = newKeyring(a.remoteKey); err != nil {
				return err
			}
		}
		if !sameKey(a.localKey, was.localKey) {
			if sealer, err = srtp.NewSender(splitKeys(a.localKey)); err != nil {
				return err
			}
		}
	}
	if a.Codec != was.Codec || !a.Sends {
		c.pending = c.pending[:0]
	}
	c.byEvents = c.byEvents && a.keepsEventsOf(was)
	c.agreed, c.decrypter, c.sealer, c.encrypter, c.refused = a, decrypter, sealer, nil, false
	if sealer != nil {
		c.encrypter = sealer.Stream(c.ssrc)
	}
	c.reports.latch.declare(a.remoteRTCP)
	c.latch.declare(a.remote)
	return nil
}

func sameKey(a, b sdp.Crypto) bool {
	return a.Suite == b.Suite && slices.EqualFunc(a.Keys, b.Keys, func(a, b sdp.MasterKey) bool {
		return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.MKI, b.MKI)
	})
}

// HasDestination reports whether it is known where RTP is to be sent.
func (c *Conn) HasDestination() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.destination(&c.latch).IsValid()
}

// destination returns where to send RTP or RTCP. The result is invalid if that is unknown. The lock is held.
func (c *Conn) destination(l *latch) netip.AddrPort {
	if l.isOpen() && c.maySendFirst(l.declared) {
		return l.declared
	}
	return l.source
}

// maySendFirst reports whether packets may go to an address that only an SDP has named. Even if the networks include
// every address, an SDP must not reach system ports, or the loopback and link-local addresses of a remote server.
func (c *Conn) maySendFirst(to netip.AddrPort) bool {
	const firstUserPort = 1024
	select {
	case <-c.options.Confirmed:
	default:
		return false
	}
	a, local := to.Addr(), c.options.Address
	return c.permits(a) && to.Port() >= firstUserPort && a.Is4() == local.Is4() && (a.IsGlobalUnicast() || a.IsLoopback() && local.IsLoopback())
}

func (c *Conn) permits(a netip.Addr) bool {
	return !a.IsMulticast() && slices.ContainsFunc(c.options.Networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Send sends a frame of 20 ms. skipped is the number of frames that were left out before it. A frame in another
// codec than the agreed one is dropped.
func (c *Conn) Send(codec mix.Codec, frame []byte, skipped int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, to := c.agreed, c.destination(&c.latch)
	if a == nil || !a.Sends || a.Codec != codec || !to.IsValid() {
		return
	}
	perMillisecond := formats[codec].Rate / 1000
	step := uint32(defaultPacketTime * perMillisecond)
	if skipped > 0 {
		c.timestamp, c.pending, c.restarted = c.timestamp+uint32(skipped)*step, c.pending[:0], true
	}
	c.timestamp, c.reports.frameAt = c.timestamp+step, time.Now()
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
	if c.rtp.send(b, to) != nil {
		c.stats.Unsent++
		return
	}
	c.meter.down.Add(bridge.PacketCounts{Packets: 1, Bytes: uint64(len(payload))})
	c.stats.PacketsOut++
	c.stats.BytesOut += uint64(len(payload))
}

// isRTCP reports whether a packet is RTCP that is multiplexed with RTP (RFC 5761, 4).
func isRTCP(b []byte) bool { return len(b) > 1 && b[1] >= 192 && b[1] <= 223 }

// receivePacket handles a packet on the RTP port, and reports whether it is the client's.
func (c *Conn) receivePacket(b []byte, from netip.AddrPort, now time.Time) bool {
	if isRTCP(b) {
		return c.receiveReport(b, from, now, true)
	}
	var h forward.Header
	kind, first, err := c.admitPacket(&h, b, from, now)
	if err != nil {
		c.handler.HandleRejected(err)
		if c.isFirstRefusal(b, from.Addr()) {
			c.handler.HandleRefused(from.Addr())
		}
		return false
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
	return true
}

// isFirstRefusal reports whether a rejected packet may be the client's audio from a network that is not permitted.
func (c *Conn) isFirstRefusal(b []byte, from netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var h forward.Header
	if c.agreed == nil || c.refused || !c.latch.isOpen() || c.permits(from) {
		return false
	}
	c.refused = h.Parse(b) == nil && c.agreed.incoming[h.PT].audio
	return c.refused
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
	c.stats.LastPacket = now
	c.meter.up.Add(bridge.PacketCounts{Packets: c.reports.reception.add(h, kind, now), Bytes: uint64(len(h.Payload))})
	c.meter.arrived++
	c.noteEvent(kind, h.Payload)
	kind.audio = kind.audio && c.agreed.Receives && len(h.Payload) > 0
	return kind, first, nil
}
