package media

import (
	"sync"
	"sync/atomic"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/internal/secure"
)

// flowOwner is all that a flow knows of the peer, Relay or Inlet that it belongs to.
// Forwarding a packet calls none of it.
type flowOwner interface {
	// sendRTCP sends a compound packet, or drops it.
	sendRTCP(packets []rtcp.Packet)
	// requestKeyFrame asks the sender of a layer for a key frame.
	requestKeyFrame(in *receiver, l *forward.Layer)
	// checkTimeout is called at least every 200 ms, connected or not.
	checkTimeout(now int64)
	// allocateLayers is called every 200 ms while connected.
	allocateLayers(now int64)
}

// flowConfig is the part of a flow that never changes.
type flowConfig struct {
	timebase
	owner  flowOwner
	ssrc   uint32 // of our RTCP
	events *mailbox
	demand *broadcast // signalled when subscriptions change

	// Set only for a client's connection.
	client      bool
	peerID      bridge.PeerID
	detectMute  bool
	placeholder []byte // the key frame sent while there is no video; nil: none
}

// flow is the packets of one transport: it routes incoming RTP to tracks, owns the outgoing
// streams, and reads and writes their RTCP. It knows nothing of ICE, DTLS or the engine.
// It implements secure.Receiver and port.Job.
type flow struct {
	// The fields that every packet needs come first, to share a cache line.
	arriving           sync.Mutex // one packet comes in at a time; contended only while keys are made
	routes             atomic.Pointer[routes]
	packetsIn, bytesIn atomic.Uint64
	lastSink           *sink         // saves the lookup in sinks; guarded by arriving
	burst              forward.Burst // received and not yet forwarded; guarded by arriving
	arrivals           arrivals
	sinks              map[uint32]*sink // by SSRC; guarded by arriving

	flowConfig
	link       *secure.Link // nil: there is no network
	clock      forward.Clock
	ins        atomic.Pointer[[]*receiver]
	outs       atomic.Pointer[[]*sender]
	connected  atomic.Bool
	maxBitrate atomic.Int64 // of each incoming video, in bit/s, as REMB announces it

	due                 forward.Due
	reportSoon          atomic.Bool // send a receiver report at the next tick
	malformed, unrouted atomic.Uint64
	forged, replayed    atomic.Uint64 // SRTP
	stale               atomic.Uint64 // SRTP, too
	roundTrip           atomic.Int64  // ns, from the latest reception report

	capacity capacity

	// Used only by the ticker.
	nacks    []uint16
	ticks    uint64
	recorder *twcc.Recorder // nil: nothing has come with a transport-wide number
	recorded []arrival      // room for the next arrivals
}

// arrivals are the packets with transport-wide numbers since the last feedback. They are only
// listed when they come: the recorder's state would be cold each time.
type arrivals struct {
	sync.Mutex
	list  []arrival
	video bool // among them
}

type arrival struct {
	at   int64
	ssrc uint32
	seq  uint16
}

// capacity is how much a client can take.
type capacity struct {
	sync.Mutex
	estimator *estimate.Bandwidth
	sent      *estimate.History // nil: no packet is numbered
	worst     uint8             // fraction lost, of the reports since the last look

	// Of the ticker.
	sentTo uint64 // bytes that the estimator knows of
	before struct{ packets, repeated uint64 }
}

// init prepares a flow in place: its owner holds it by value.
func (f *flow) init(cfg flowConfig) {
	f.flowConfig = cfg
	f.sinks = map[uint32]*sink{}
	f.setTracks(nil, nil)
	f.capacity.estimator = estimate.New()
}

// setTracks replaces the tracks that RTCP and statistics cover.
func (f *flow) setTracks(ins []*receiver, outs []*sender) {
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
		f.arriving.Lock()
		f.link.Close()
		f.burst.Drop()
		f.sinks, f.lastSink = nil, nil
		f.arriving.Unlock()
	}
	f.events.close()
}

// history returns what numbers packets; with begin, there is one from now on.
func (f *flow) history(begin bool) *estimate.History {
	f.capacity.Lock()
	defer f.capacity.Unlock()
	if begin && f.capacity.sent == nil {
		f.capacity.sent = &estimate.History{}
	}
	return f.capacity.sent
}
