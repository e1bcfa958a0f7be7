package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/port"
)

// Stats is what an engine has counted since it started, of its clients, inlets and
// outlets. Counters of what has been closed are in it.
type Stats struct {
	Peers, Publications, Subscriptions int // now

	PacketsIn, BytesIn   uint64
	PacketsOut, BytesOut uint64 // bytes of payload
	Repeated             uint64 // packets that subscribers got a second time
	Retransmitted        uint64 // of Repeated, in streams of their own
	Padding              uint64 // packets that show whether subscribers can take more; not in PacketsOut
	Unrepaired           uint64 // of NACKsIn, while too many repairs waited
	NACKsIn, NACKsOut    uint64 // packets asked for, by subscribers and by us
	Lost                 uint64 // packets of publishers that never came
	Repaired             uint64 // packets of publishers that came when we had asked for them
	KeyFrameRequests     uint64 // to publishers
	Placeholders         uint64

	Dropped Drops
}

// Drops are packets that were not forwarded, by reason.
type Drops struct {
	Malformed uint64 // not RTP or RTCP
	Forged    uint64 // not from the client, or damaged; counted by the fast engine
	Replayed  uint64 // the same packet again; counted by the fast engine
	Unknown   uint64 // from addresses that no connection has; counted by the fast engine
	Unrouted  uint64 // of no m-line or codec that was negotiated
	Duplicate uint64
	Stale     uint64 // too late, or more than can wait for the keys of a new connection
	Oversized uint64
	Padding   uint64 // left out: nothing but padding
	Thinned   uint64 // left out: upper temporal layers, for subscribers with little bandwidth
	Congested uint64 // no room in a socket, and the rest of that frame
	Outrun    uint64 // left out of the beginning of a subscription: it took too long
	Socket    uint64 // packets that a socket had no room for
	Failed    uint64 // writes to a connection that is no more
}

func (s *Stats) add(o Stats) {
	s.PacketsIn += o.PacketsIn
	s.BytesIn += o.BytesIn
	s.PacketsOut += o.PacketsOut
	s.BytesOut += o.BytesOut
	s.Repeated += o.Repeated
	s.Retransmitted += o.Retransmitted
	s.Padding += o.Padding
	s.NACKsIn += o.NACKsIn
	s.NACKsOut += o.NACKsOut
	s.Lost += o.Lost
	s.Repaired += o.Repaired
	s.KeyFrameRequests += o.KeyFrameRequests
	s.Placeholders += o.Placeholders
	s.Dropped.Malformed += o.Dropped.Malformed
	s.Dropped.Forged += o.Dropped.Forged
	s.Dropped.Replayed += o.Dropped.Replayed
	s.Dropped.Unrouted += o.Dropped.Unrouted
	s.Dropped.Duplicate += o.Dropped.Duplicate
	s.Dropped.Stale += o.Dropped.Stale
	s.Dropped.Oversized += o.Dropped.Oversized
	s.Dropped.Padding += o.Dropped.Padding
	s.Dropped.Thinned += o.Dropped.Thinned
	s.Dropped.Outrun += o.Dropped.Outrun
	s.Unrepaired += o.Unrepaired
	s.Dropped.Congested += o.Dropped.Congested
	s.Dropped.Failed += o.Dropped.Failed
}

// port takes what the fast engine's port has dropped; the rest is among Sockets.
func (d *Drops) port(c port.Stats) { d.Socket, d.Unknown = c.Full, c.Unknown }

// counts adds up what the flow has counted.
func (f *flow) counts() (s Stats) {
	s.PacketsIn, s.BytesIn = f.packetsIn.Load(), f.bytesIn.Load()
	s.Dropped.Malformed, s.Dropped.Unrouted = f.malformed.Load(), f.unrouted.Load()
	s.Dropped.Forged, s.Dropped.Replayed, s.Dropped.Stale = f.forged.Load(), f.replayed.Load(), f.stale.Load()
	for _, in := range *f.ins.Load() {
		for _, l := range *in.layers.Load() {
			c := l.Stats()
			s.NACKsOut += c.Nacked
			s.Lost += c.Lost
			s.Repaired += c.Repaired
			s.KeyFrameRequests += c.KeyRequests
			s.Dropped.Duplicate += c.Duplicates
			s.Dropped.Stale += c.Stale
			s.Dropped.Oversized += c.Oversized
		}
	}
	for _, o := range *f.outs.Load() {
		s.send(o.down.Stats())
	}
	return s
}

// send adds what a subscription has counted.
func (s *Stats) send(c forward.DownStats) {
	s.PacketsOut += c.Packets
	s.BytesOut += c.Bytes
	s.Repeated += c.Repeated
	s.Retransmitted += c.Retransmitted
	s.Padding += c.Padding
	s.NACKsIn += c.Nacked
	s.Placeholders += c.Blanks
	s.Dropped.Padding += c.Skipped
	s.Dropped.Thinned += c.Thinned
	s.Dropped.Outrun += c.Outrun
	s.Unrepaired += c.Unrepaired
	s.Dropped.Congested += c.Congested + c.Cut
	s.Dropped.Failed += c.Failed
}

// PeerStats is what the operator sees of a peer.
type PeerStats struct {
	ID        bridge.PeerID
	Room      bridge.RoomID
	Owner     bridge.ParticipantID
	State     bridge.PeerState
	Unreached bool   // the client has not found a way to us for some seconds, or never did
	Path      string // of what we send, "udp" or "tcp"; empty: not connected
	Estimate  int    // what the client can take, in bit/s; 0: not known
	Receives  []StreamStats
	Sends     []StreamStats
	PacketsIn uint64
	BytesIn   uint64
	RoundTrip time.Duration // 0: not known, as for a peer that is sent nothing
}

// StreamStats is what the operator sees of a track on a peer.
type StreamStats struct {
	Publication bridge.PublicationID // zero: unclaimed, or freed
	Track       bridge.Track
	Layers      []forward.LayerStats // of what comes in
	Layer       string               // rid that is sent
	Sent        forward.DownStats    // of what goes out
}

// Sockets is what the engine's sockets have counted of what was not as it should be.
type Sockets struct {
	Strangers  uint64 // STUN requests of strangers beyond what is queued
	Overrun    uint64 // packets that an ICE agent was too slow for
	Truncated  uint64 // packets longer than any that is read
	Unsent     uint64 // packets that the system refused to send
	Splits     uint64 // messages that had to be sent packet by packet
	TCP        int64  // connections over TCP that are open
	TCPRefused uint64 // and those above the limit
}

// socketsOf is what the fast engine's port has counted, but for what is among Drops.
func socketsOf(c port.Stats) Sockets {
	return Sockets{Strangers: c.Strangers, Overrun: c.QueueFull, Truncated: c.Truncated, Unsent: c.Failed, Splits: c.Splits}
}
