package dialects

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Limits bounds the resources of one connection.
type Limits struct {
	Read  int64         // maximum frame size in bytes; a larger frame closes with code 1009
	Rate  float64       // average frames per second; excess frames wait in the socket
	Burst int           // frames allowed in a burst
	Ping  time.Duration // ping interval; at most maxPingInterval
	Pong  time.Duration // the connection closes after this long without a pong
	Talks bool          // any frame counts as a pong
	Write time.Duration // write deadline
	First time.Duration // deadline for the first frame; negative for none
	Join  time.Duration // deadline for the first session; negative for none

	DataBuffer int           // bytes queued for the reliable data channels of one session
	DataStall  time.Duration // how long a congested data channel may make no progress
}

// DefaultLimits applies where neither the operator nor the dialect sets a limit.
var DefaultLimits = Limits{
	Read: 256 << 10, Rate: 20, Burst: 60,
	Ping: 20 * time.Second, Pong: 45 * time.Second, Write: 10 * time.Second,
	First: 5 * time.Second, Join: 30 * time.Second,
	DataBuffer: 16 << 20, DataStall: 10 * time.Second,
}

// maxPingInterval keeps connections alive through reverse proxies, which close idle ones: HAProxy after 50 s
// (Debian's default), nginx after 60 s, and some hosted proxies after 30 s.
const maxPingInterval = 20 * time.Second

// Or fills the zero fields of l from other.
func (l Limits) Or(other Limits) Limits {
	return Limits{
		Read: cmp.Or(l.Read, other.Read), Rate: cmp.Or(l.Rate, other.Rate), Burst: cmp.Or(l.Burst, other.Burst),
		Ping: cmp.Or(l.Ping, other.Ping), Pong: cmp.Or(l.Pong, other.Pong), Talks: l.Talks || other.Talks, Write: cmp.Or(l.Write, other.Write),
		First: cmp.Or(l.First, other.First), Join: cmp.Or(l.Join, other.Join),
		DataBuffer: cmp.Or(l.DataBuffer, other.DataBuffer), DataStall: cmp.Or(l.DataStall, other.DataStall),
	}
}

// Counts holds the connection metrics of one dialect. Open is a gauge; the others are counters.
type Counts struct {
	Open, Accepted, FramesIn, FramesOut, BytesIn, BytesOut atomic.Int64
	Throttled                                              atomic.Int64 // frames delayed by the rate limit
	Refused                                                atomic.Int64 // invalid frames, as reported by the dialect
	Lagged, Timeouts                                       atomic.Int64 // connections closed for reading too slowly, or for missing a deadline
	Revoked                                                atomic.Int64 // tokens refused and sessions ended because their login is no longer valid
	DataStalled                                            atomic.Int64 // stalls and overflows of a DataQueue
	TracksOmitted                                          atomic.Int64 // tracks not sent to a client because of its track limit
}
