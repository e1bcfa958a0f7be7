package port

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"sync/atomic"
)

const (
	// channelHeader is the size of the header of TURN's ChannelData (RFC 8656, 12.4), and channelOverhead includes the
	// longest padding.
	channelHeader   = 4
	channelOverhead = channelHeader + 3
)

// A Tunnel lets a port send to a client of the node's own TURN server directly, and not through the allocation's relay
// socket. Packets for which it has no channel take that longer route. The zero value has no channels.
type Tunnel struct{ channels atomic.Pointer[[]Channel] }

// Channel is a channel that a TURN client has bound to an address of the port. It has either Stream, or Socket and Client.
type Channel struct {
	Peer   netip.Addr // the port's local address
	Number uint16
	Stream Stream
	Socket *TunnelSocket
	Client *Target
}

// TunnelSocket sends batches on the UDP socket of a TURN server.
type TunnelSocket struct{ dev output }

// SetChannels replaces the tunnel's channels. The caller must not modify them afterwards.
func (t *Tunnel) SetChannels(all []Channel) { t.channels.Store(&all) }

// NewTargetFrom makes a target with a source address. If that is invalid, the system chooses.
func NewTargetFrom(from netip.Addr, to netip.AddrPort) *Target {
	t := NewTarget(to)
	if from.IsValid() {
		t.from.Store(&from)
	}
	return t
}

// SetTunnels sets the function that returns the tunnel of a relay socket's address, or nil. The portable engine uses
// no tunnels.
func (p *Port) SetTunnels(find func(relay netip.AddrPort) *Tunnel) {
	if p.Batched() {
		p.findTunnel.Store(&find)
	}
}

// attachTunnel makes a target use its tunnel, if it has one.
func (p *Port) attachTunnel(t *Target) {
	if find := p.findTunnel.Load(); find != nil {
		t.tunnel.Store((*find)(t.to))
	}
}

// IsTunnelled reports whether the target's packets currently take a tunnel.
func (t *Target) IsTunnelled() bool { return t.findChannel() != nil }

// findChannel returns the channel for the target's packets, or nil.
func (t *Target) findChannel() *Channel {
	tunnel := t.tunnel.Load()
	if tunnel == nil {
		return nil
	}
	all, source := tunnel.channels.Load(), t.source()
	if all == nil {
		return nil
	}
	if !source.IsValid() { // the system would choose the relay socket's own address
		source = t.to.Addr()
	}
	for i := range *all {
		if c := &(*all)[i]; c.Peer == source {
			return c
		}
	}
	return nil
}

// wrap turns a packet into ChannelData, in place if it has a spare capacity of channelOverhead.
func (c *Channel) wrap(p []byte) []byte {
	var zeros [channelOverhead]byte
	n := len(p)
	p = append(p, zeros[:channelHeader+(-n&3)]...)
	copy(p[channelHeader:], p[:n])
	binary.BigEndian.PutUint16(p, c.Number)
	binary.BigEndian.PutUint16(p[2:], uint16(n))
	return p
}

// addTunnelled is Add for a packet that has a channel. A stream has its own queue.
func (b *Batch) addTunnelled(p []byte, c *Channel, f *Flow) {
	p = c.wrap(p)
	if c.Stream != nil {
		if errors.Is(b.WriteStream(c.Stream, p), errFull) {
			f.drop(p[channelHeader:])
		}
		return
	}
	if b.tunnelled == nil {
		b.tunnelled = &Batch{p: b.p, id: b.id, turn: 1, header: channelHeader}
	}
	if b.tunnelled.dev != c.Socket.dev {
		b.tunnelled.Flush()
		b.tunnelled.dev = c.Socket.dev
	}
	b.used += len(p)
	b.tunnelled.enqueue(p, c.Client, f)
}

// sendTunnelled is Send for a packet that has a channel.
func (p *Port) sendTunnelled(b []byte, c *Channel) error {
	buf := p.pool.Get().(*buffer)
	defer p.pool.Put(buf)
	b = c.wrap(append(buf[:0], b...))
	if c.Stream != nil {
		return (*Batch)(nil).WriteStream(c.Stream, b)
	}
	return p.countError(c.Socket.dev.write(b, c.Client, false))
}
