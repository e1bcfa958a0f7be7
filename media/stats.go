package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/port"
)

// Stats holds an engine's counters since it started, for clients, inlets and outlets, including closed ones.
type Stats struct {
	Peers, Publications, Subscriptions int // current numbers

	PacketsIn, BytesIn   uint64
	PacketsOut, BytesOut uint64 // bytes of payload
	Repeated             uint64 // packets retransmitted to subscribers
	Retransmitted        uint64 // the part of Repeated that was sent as RTX
	Padding              uint64 // bandwidth probe packets; not in PacketsOut
	Unrepaired           uint64 // the part of NACKsIn ignored because the retransmission queue was full
	NACKsIn, NACKsOut    uint64 // packets requested by subscribers, and from publishers
	Lost                 uint64 // packets from publishers that never arrived
	Repaired             uint64 // packets from publishers that arrived after a NACK
	KeyFrameRequests     uint64 // to publishers
	Placeholders         uint64

	Dropped Drops
}

// Drops are packets that were not forwarded, by reason.
type Drops struct {
	Malformed uint64 // not RTP or RTCP
	Forged    uint64 // failed SRTP authentication
	Replayed  uint64 // rejected by SRTP replay protection
	Unknown   uint64 // from addresses that belong to no connection
	Unrouted  uint64 // matching no negotiated m-line or codec
	Duplicate uint64
	Stale     uint64 // too late, or beyond the queue that waits for a new connection's SRTP keys
	Oversized uint64
	Padding   uint64 // padding-only packets
	Thinned   uint64 // upper temporal layers, omitted for subscribers with little bandwidth
	Quiet     uint64 // received from microphones that were not among the loudest of their room
	Congested uint64 // dropped at a full socket, with the rest of the frame
	Outrun    uint64 // evicted from the ring before a new subscription had caught up
	Socket    uint64 // packets that a socket had no room for
	Failed    uint64 // writes to a closed connection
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
	s.Dropped.Quiet += o.Dropped.Quiet
	s.Dropped.Thinned += o.Dropped.Thinned
	s.Dropped.Outrun += o.Dropped.Outrun
	s.Unrepaired += o.Unrepaired
	s.Dropped.Congested += o.Dropped.Congested
	s.Dropped.Failed += o.Dropped.Failed
}

// addPortDrops copies the drop counters of the UDP port. Its other counters are in Sockets.
func (d *Drops) addPortDrops(c port.Stats) { d.Socket, d.Unknown = c.Full, c.Unknown }

// counts returns the sum of the flow's counters.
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
			s.Dropped.Quiet += l.Withheld()
		}
	}
	for _, snd := range *f.outs.Load() {
		s.addSent(snd.down.Stats())
	}
	return s
}

// addSent adds a subscription's counters.
func (s *Stats) addSent(c forward.DownStats) {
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

// PeerStats holds the state and counters of a peer.
type PeerStats struct {
	ID        bridge.PeerID
	Room      bridge.RoomID
	Owner     bridge.ParticipantID
	State     bridge.PeerState
	Unreached bool   // ICE has been unable to connect for several seconds, or never connected
	Path      string // transport of outgoing media, "udp" or "tcp"; empty: not connected
	Estimate  int    // the client's estimated bandwidth, in bit/s; 0: unknown
	Receives  []StreamStats
	Sends     []StreamStats
	PacketsIn uint64
	BytesIn   uint64
	RoundTrip time.Duration // 0: unknown, as for a peer that only publishes
}

// StreamStats holds the counters of one track on a peer.
type StreamStats struct {
	Publication bridge.PublicationID // zero: unclaimed, or freed
	Track       bridge.Track
	Layers      []forward.LayerStats // set for an incoming track
	Layer       string               // rid that is sent
	Sent        forward.DownStats    // set for an outgoing track
}

// Sockets holds the error counters and the TCP connection count of the engine's sockets.
type Sockets struct {
	Strangers  uint64 // STUN requests from unverified addresses, dropped at the queue limit
	Overrun    uint64 // packets dropped because an ICE agent's queue was full
	Overflow   uint64 // incoming packets dropped by the kernel, because a loop fell behind
	Truncated  uint64 // packets longer than the read buffer
	Unsent     uint64 // packets that the system refused to send
	Splits     uint64 // messages that had to be sent packet by packet
	TCP        int64  // open TCP connections
	TCPRefused uint64 // TCP connections refused at the limit
}

// socketsOf converts the counters of the UDP port, except those reported in Drops.
func socketsOf(c port.Stats) Sockets {
	return Sockets{Strangers: c.Strangers, Overrun: c.QueueFull, Truncated: c.Truncated, Unsent: c.Failed, Splits: c.Splits}
}
