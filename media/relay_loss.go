package media

import (
	"math"
	"sync"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/media/forward"
)

// everyMeasurement is the period of relayLoss, in ticks.
const everyMeasurement = uint64(bridge.MeasureInterval / tick)

// relayLoss measures the loss on the way from another node or server.
//
// Gaps in sequence numbers include the loss on the publisher's uplink. A relay therefore compares the packet counts in the
// other node's sender reports with the packets that have arrived.
type relayLoss struct {
	latest atomic.Uint64 // the bits of the last period's fraction

	mu       sync.Mutex
	sent     int64  // in this period, according to sender reports
	missing  int64  // the part of sent that no layer has received
	gaps     int64  // in the sequence numbers of the same packets
	rejected uint64 // flow.replayed plus flow.stale, at the start of the period
}

// reportedCounts holds a layer's counters at its latest sender report.
type reportedCounts struct {
	known           bool
	sent            uint32
	arrived, missed uint64
}

func (r *relayLoss) fraction() float64 { return math.Float64frombits(r.latest.Load()) }

// addReport accounts for the packets between two sender reports of a layer.
func (r *relayLoss) addReport(s *stream, packetCount uint32) {
	c := s.Stats()
	r.mu.Lock()
	defer r.mu.Unlock()
	was, is := s.reported, reportedCounts{true, packetCount, c.Packets + c.Duplicates + c.Stale + c.Oversized, c.Missed}
	if s.reported = is; was.known {
		sent := int64(int32(is.sent - was.sent))
		r.sent += sent
		r.missing += sent - int64(is.arrived-was.arrived)
		r.gaps += int64(is.missed - was.missed)
	}
}

// takeCounts ends a period. rejected counts the needless retransmissions, which arrive but do not pass SRTP.
func (r *relayLoss) takeCounts(rejected uint64) bridge.PacketCounts {
	r.mu.Lock()
	defer r.mu.Unlock()
	needless := int64(rejected - r.rejected)
	lost := r.missing - needless
	// A report can overtake packets, which then seem lost but leave no gap.
	c := bridge.PacketCounts{Packets: uint64(max(r.sent, 0)), Lost: uint64(max(min(lost, 2*r.gaps), 0))}
	// The next reports cover the retransmissions that have arrived since the latest ones.
	r.sent, r.missing, r.gaps, r.rejected = 0, max(min(lost, 0), -needless), 0, rejected
	return c
}

// updateRelayLoss ends a period of a flow that receives from another node or server. An inlet knows only the gaps that its
// caller could not fill.
func (f *flow) updateRelayLoss() {
	var c bridge.PacketCounts
	if inlet, ok := f.owner.(*Inlet); !ok {
		c = f.relayLoss.takeCounts(f.replayed.Load() + f.stale.Load())
	} else if !inlet.origin.Load() {
		c = f.takeReceived()
	}
	f.relayLoss.latest.Store(math.Float64bits(c.Loss()))
}

// flowOf returns the flow that feeds a source, or nil. The source may be nil.
func flowOf(s *forward.Source) *flow {
	if s != nil {
		if in, ok := s.Upstream().(*receiver); ok {
			return in.flow
		}
	}
	return nil
}
