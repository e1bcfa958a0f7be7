package history

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// call builds the record of a running session from its reports.
type call struct {
	record     Record
	diagnosis  diagnosis
	covered    time.Duration // the measured part of the last sample
	written    time.Time     // Record.Until at the last write
	allocation netip.Addr    // of the TURN server that the client has used; may be invalid

	// From the latest report.
	remote      netip.Addr // invalid without media
	lossy       bool
	interrupted bool // the media connection was lost, and is not back
	reconnected bool
}

func newCall(r *bridge.CallReport, node bridge.NodeID) *call {
	return &call{record: Record{
		ID: bridge.NewUUID(), Room: r.Room, Participant: r.Participant, User: r.User, Device: r.Device, Dialect: r.Dialect, Node: node,
		Joined: toStoredTime(r.From), Transport: TransportNone, Impaired: map[Cause]int{}, Series: Series{Step: toSeconds(bridge.MeasureInterval)},
	}}
}

var ends = map[bridge.Reason]End{
	bridge.ByWish: EndLeft, bridge.ByLoss: EndLost, bridge.ByModerator: EndKicked, bridge.ByTimeLimit: EndTimeLimit, bridge.ByEnd: EndClosed,
	bridge.TooSlow: EndTooSlow, bridge.ByShutdown: EndShutdown, bridge.ByMove: EndMoved, bridge.Refused: EndRefused, bridge.Unused: EndClosed,
}

var transports = map[bridge.Path]Transport{bridge.PathUDP: TransportUDP, bridge.PathTCP: TransportTCP, bridge.PathTURN: TransportTURN}

// add extends the record by one period.
func (c *call) add(r *bridge.CallReport, node nodeState) {
	rec, period := &c.record, max(r.To.Sub(r.From), time.Millisecond)
	_, account, _ := strings.Cut(string(r.User), ":") // many tokens have an identity and no name
	rec.Name, rec.Client = cmp.Or(r.Name, account), r.Client
	rec.Until = rec.Joined.Add(min(max(toStoredTime(r.To).Sub(rec.Joined), 0), MaxDuration)) // the clock can be set
	c.updateTransport(r)
	c.countReconnects(r)
	if c.remote, c.lossy = r.Remote.Addr(), max(r.Up.Loss(), r.Down.Loss()) >= badLoss; !hasMedia(&r.Traffic) {
		c.remote = netip.Addr{}
	}
	cause, impaired := c.diagnosis.judge(r, period, node)
	if seconds := toSeconds(impaired); cause != "" && seconds > 0 {
		rec.Impaired[cause] += seconds
	}
	c.addSample(Sample{
		UpKbps: toKbps(r.Up.Bytes, period), DownKbps: toKbps(r.Down.Bytes, period),
		UpLoss: toPercent(r.Up.Loss()), DownLoss: toPercent(r.Down.Loss()), RelayLoss: toPercent(r.RelayLoss),
		RoundTrip:   uint32((r.RoundTrip + time.Millisecond - 1).Milliseconds()),
		PausedVideo: uint32(r.Paused), Load: toPercent(node.load), Cause: cause,
	}, period)
}

// updateTransport records the path of a period. A TURN allocation may be released before its peer is measured, so an
// address that was one stays one.
func (c *call) updateTransport(r *bridge.CallReport) {
	if r.Path == bridge.PathTURN {
		c.allocation = r.Remote.Addr()
	} else if r.Path == bridge.PathUDP && c.allocation.IsValid() && c.allocation == r.Remote.Addr() {
		r.Path = bridge.PathTURN
	}
	if r.Path.Connected() {
		c.record.Transport = transports[r.Path]
	} else if r.Path != bridge.NoPath && c.record.Transport == TransportNone {
		c.record.Transport = TransportFailed
	}
}

// countReconnects counts a change of network once, although signalling and media may return in consecutive periods.
func (c *call) countReconnects(r *bridge.CallReport) {
	n := r.Resumes
	if n == 0 && !c.reconnected && (r.Reconnected || c.interrupted && r.Path.Connected()) {
		n = 1
	}
	c.record.Reconnects += n
	c.reconnected, c.interrupted = n > 0, r.Path == bridge.PathInterrupted || c.interrupted && !r.Path.Connected()
}

// addSample adds the measurement of the period that ends at Record.Until. A long period fills several steps.
func (c *call) addSample(sample Sample, period time.Duration) {
	s := &c.record.Series
	at := max(c.record.Until.Sub(c.record.Joined)-min(period, bridge.MeasureInterval)/2, 0)
	if at < s.duration() {
		s.Samples[len(s.Samples)-1].merge(sample, float64(period)/float64(c.covered+period))
		c.covered += period
	}
	for at >= s.duration() {
		if len(s.Samples) == MaxSamples {
			s.coarsen()
		}
		s.Samples, c.covered = append(s.Samples, sample), period
	}
}

// snapshot returns a copy of the record for the store.
func (c *call) snapshot() Record {
	r := c.record
	r.Cause, r.Impaired, r.Series.Samples = likelyCause(r.Impaired), maps.Clone(r.Impaired), slices.Clone(r.Series.Samples)
	return r
}

func toStoredTime(t time.Time) time.Time { return t.Truncate(time.Millisecond).UTC() }

func toSeconds(d time.Duration) int { return int(d.Round(time.Second) / time.Second) }

func toPercent(fraction float64) uint32 { return uint32(math.Round(100 * fraction)) }

func toKbps(bytes uint64, period time.Duration) uint32 {
	return uint32(math.Ceil(float64(bytes) * 8 / 1000 / max(period.Seconds(), 1))) // one frame would dominate a shorter period
}
