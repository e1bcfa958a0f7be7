package media

import (
	"sync"
	"sync/atomic"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/secure"
	"dragoman/media/mix"
)

// flowOwner is the peer, Relay or Inlet that a flow belongs to. Its methods are not on the forwarding path.
type flowOwner interface {
	// sendRTCP sends a compound packet, or drops it.
	sendRTCP(packets []rtcp.Packet)
	// requestKeyFrame asks the sender of a layer for a key frame.
	requestKeyFrame(in *receiver, l *forward.Layer)
	// checkTimeout is called at least every 200 ms, connected or not, unless the flow is steady.
	checkTimeout(now int64)
	// tickTracks is called every 200 ms while connected, with the same exception.
	tickTracks(now int64)
}

// flowConfig is the part of a flow that never changes.
type flowConfig struct {
	timebase
	owner    flowOwner
	ssrc     uint32 // sender SSRC of outgoing RTCP
	events   *mailbox
	spreader forward.Spreader // may be nil
	demand   *broadcast       // signalled when subscriptions change
	overload *overload        // may be nil
	relay    *Relay           // set only for a relay and its shards
	// rateWarning is called with recvMu held. If it is nil, audio timestamps are not corrected, because another node or
	// a transcoder has done that.
	rateWarning func(expected, measured int)

	// Set only for a client's connection.
	client      bool
	peerID      bridge.PeerID
	detectMute  bool
	switches    bool              // tickTracks selects the tracks that are sent
	checkAudio  func()            // called every oneway.Interval, connected or not
	sampler     *mix.LevelSampler // nil without bridge.PeerOptions.MeasureAudio; guarded by recvMu
	placeholder []byte            // the key frame sent while there is no video; nil: none
}

// flow handles the packets of one transport: it routes incoming RTP to tracks, owns the outgoing streams, and
// reads and writes their RTCP. It is independent of ICE, DTLS and the engine. It implements secure.Receiver and
// port.Job.
type flow struct {
	// The fields that every packet needs come first, to share a cache line.
	recvMu             sync.Mutex // serializes incoming packets; contended only while SRTP keys are installed
	routes             atomic.Pointer[routes]
	packetsIn, bytesIn atomic.Uint64
	lastSink           *sink         // saves the lookup in sinks; guarded by recvMu
	burst              forward.Burst // received and not yet forwarded; guarded by recvMu
	arrivals           arrivals
	sinks              map[uint32]*sink // by SSRC; guarded by recvMu

	flowConfig
	link       *secure.Link // nil for an Inlet, which has no transport
	clock      forward.Clock
	ins        atomic.Pointer[[]*receiver]
	outs       atomic.Pointer[[]*sender]
	connected  atomic.Bool
	maxBitrate atomic.Int64 // limit for each incoming video track, in bit/s, announced by REMB

	// The fields that every tick needs share a cache line.
	ticks      uint64 // used only by the ticker
	due        forward.Due
	receives   atomic.Bool  // it has had incoming tracks
	feedbackAt atomic.Int64 // when transport-wide feedback last arrived; 0: never

	reportSoon          atomic.Bool // send a receiver report at the next tick
	malformed, unrouted atomic.Uint64
	forged, replayed    atomic.Uint64 // packets rejected by SRTP
	stale               atomic.Uint64 // packets that were too old for SRTP
	roundTrip           atomic.Int64  // ns, from the latest reception report

	viewer    *viewer // nil except for a client's peer connection
	capacity  capacity
	relayLoss relayLoss  // unused for a client
	audio     audioWatch // checked only for a client

	// Used only by the ticker.
	nacks    []uint16
	recorder *twcc.Recorder // nil until a packet with a transport-wide sequence number arrives
	recorded []arrival      // spare buffer, swapped with arrivals.list
	reported uint16         // the last transport-wide sequence number in a shard's feedback
}

// arrivals lists the packets with transport-wide sequence numbers since the last feedback. They are passed to the
// recorder in batches, because its state would be a cache miss for each packet.
type arrivals struct {
	sync.Mutex
	list  []arrival
	video bool // the list includes video packets
}

type arrival struct {
	at   int64
	ssrc uint32
	seq  uint16
	late bool // a later packet of the SSRC has arrived before
}

// init prepares a flow in place: its owner holds it by value.
func (f *flow) init(cfg flowConfig) {
	f.flowConfig = cfg
	f.sinks = map[uint32]*sink{}
	f.setTracks(nil, nil)
}

// setTracks replaces the tracks that RTCP and statistics cover.
func (f *flow) setTracks(ins []*receiver, outs []*sender) {
	if len(ins) > 0 {
		f.receives.Store(true)
	}
	f.ins.Store(&ins)
	f.outs.Store(&outs)
}

// writeRTCP sends a compound packet if the transport is up.
func (f *flow) writeRTCP(packets ...rtcp.Packet) {
	if f.connected.Load() {
		f.owner.sendRTCP(packets)
	}
}

// close ends the flow. When it returns, no packet from the link is being handled and no
// event is being delivered.
func (f *flow) close() {
	if f.link != nil {
		f.recvMu.Lock()
		f.link.Close()
		f.burst.Drop()
		f.sinks, f.lastSink = nil, nil
		f.recvMu.Unlock()
	}
	f.events.close()
}
