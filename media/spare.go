package media

import (
	"cmp"
	"time"

	"dragoman/media/forward"
)

// The spare source of a camera has one of three bitrates: that of the low layer while a viewer needs one, or else the
// standby bitrate, or the minimum if the publisher's uplink has no room for either.

const (
	// minStandbyBitrate keeps Chromium from scaling a camera of 640x480 down, in bit/s. After a takeover, it would
	// need 20 s to return to the full size.
	minStandbyBitrate = 550_000
	// fairBitrate is the bitrate above which the main layer may give way to a low layer, in bit/s.
	fairBitrate = 750_000
	// lowLinger is how long the low layer stays after the last demand, so that its viewers can switch at a key frame.
	lowLinger = int64(4 * time.Second)
	// maxSpareGap is the longest pause of a usable spare. At the minimum bitrate, it skips most frames.
	maxSpareGap = int64(4 * time.Second)

	// shortfallTime is how long the main layer may stay below its expected bitrate without growing.
	shortfallTime = int64(5 * time.Second)
	// uplinkMemory exceeds the time in which a sender's bandwidth estimate grows back to the uplink's capacity.
	uplinkMemory = int64(time.Minute)
	// After a shortfall, the spare stays at the minimum for a time that grows from minSpareRest to maxSpareRest.
	minSpareRest = int64(15 * time.Second)
	maxSpareRest = int64(16 * time.Minute)
)

// uplinkTrial decides whether a spare may use the publisher's uplink. The connections of a client compete for it, so a
// lack of room shows as a main layer below its expected bitrate.
type uplinkTrial struct {
	failed  bool
	reached int64 // when the main layer last had its bitrate or grew, or the trial started
	peak    int   // its bitrate at that time
	retryAt int64
	rest    int64
}

// update records the main layer's bitrate, and reports whether the spare may send.
func (u *uplinkTrial) update(bitrate, expected int, now int64) bool {
	switch {
	case u.reached == 0 || bitrate >= expected:
		u.reached, u.peak = now, bitrate
		u.failed = u.failed && now < u.retryAt
	case bitrate > u.peak+u.peak/10: // the sender's bandwidth estimate is still rising, by 8 % a second
		u.reached, u.peak = now, bitrate
	case !u.failed && now-u.reached >= shortfallTime:
		if now-u.retryAt > int64(time.Minute) { // the last trial succeeded
			u.rest = 0
		}
		u.rest = min(max(4*u.rest, minSpareRest), maxSpareRest)
		u.failed, u.retryAt = true, now+u.rest
	}
	return !u.failed
}

// spareControl divides a camera between its main and its spare source. Only the ticker of the main source uses it.
type spareControl struct {
	standby, low uplinkTrial
	pixels       int // of the largest frame so far; a slow uplink makes the frames smaller
	lowBitrate   int
	lowUntil     int64
	isLow        bool
	before       int // the main layer's bitrate before the spare became the low layer
	updated      int64
	faults       uint64 // of the last cameraState
	clearAt      int64  // from when the uplink counts as free of congestion
}

// ownLimit returns the bitrate up to which Chromium encodes a camera without a limit, in bit/s.
func ownLimit(pixels int) int {
	switch {
	case pixels <= 640*480:
		return 1_700_000
	case pixels <= 960*540:
		return 2_000_000
	}
	return 2_500_000
}

// cameraState is the input of a spareControl. Bitrates are in bit/s.
type cameraState struct {
	bitrate, pixels int // of the main layer
	limit           int // of the main layer
	low             int // the bitrate that slow viewers need; 0: none

	faults uint64 // lost packets and queued reports on the uplink so far
}

// update returns the spare's bitrate, and whether it is the low layer.
func (c *spareControl) update(s cameraState, now int64) (bitrate int, isLow bool) {
	if now-c.updated >= shortfallTime { // the gate was closed, or there was no spare
		c.standby.reached, c.low.reached = 0, 0
	}
	if !c.isLow {
		c.before = s.bitrate
	}
	if s.faults != c.faults {
		c.faults, c.clearAt = s.faults, now+uplinkMemory
	}
	c.updated = now
	c.pixels = max(c.pixels, s.pixels)
	full := ownLimit(c.pixels)
	// An encoder reaches its own limit, but only nine tenths of a REMB, which includes the headers.
	expected := min(s.limit*4/5, full*19/20)
	if now >= c.clearAt { // a low bitrate is due to the content or the encoder
		expected = 0
	}
	standbyFits := c.standby.update(s.bitrate, expected, now)
	lowFits := c.low.update(s.bitrate, min(s.limit, fairBitrate, c.before)*4/5, now)
	if s.low > 0 {
		c.lowBitrate, c.lowUntil = s.low, now+lowLinger
	}
	c.isLow = lowFits && now < c.lowUntil
	switch {
	case c.isLow:
		return min(c.lowBitrate, s.limit), true
	case standbyFits:
		return min(max(full/3, minStandbyBitrate), s.limit/2), false
	}
	return 0, false
}

// limitVideo returns the bitrate that the viewers of a track permit its main source, at most most. It also sets the
// bitrate of the spare source.
func (in *receiver) limitVideo(t *forward.Track, most int, now int64) int {
	layers := *in.layers.Load()
	if t.Spare() == nil || len(layers) != 1 {
		// A spare often closes because the slow viewer has left, whose share may still be reported.
		limit, _ := t.Limits(now < in.spares.lowUntil)
		return min(cmp.Or(limit, most), most)
	}
	main := layers[0].Layer
	spare := t.SpareLayer(main)
	flows := spare != nil && main.Last()-spare.Last() < maxSpareGap
	limit, low := t.Limits(flows && !in.spares.low.failed)
	limit = min(cmp.Or(limit, most), most)
	width, height := main.Size()
	state := cameraState{bitrate: main.Bitrate(), pixels: width * height, limit: limit, low: low}
	state.faults = main.Stats().Missed + in.flow.clock.QueuedReports()
	bitrate, isLow := in.spares.update(state, now)
	t.ListSpare(isLow, now)
	limitSpare(t, bitrate)
	return limit
}

// limitSpare sets the video bitrate of a track's spare source, if it has one. 0 selects the minimum.
func limitSpare(t *forward.Track, bps int) {
	s := t.Spare()
	if s == nil {
		return
	}
	if bps > 0 {
		bps += audioBitrate // the client also sends its microphone there
	}
	if in, ok := s.Upstream().(*receiver); ok && in.spareBitrate.Swap(int64(bps)) != int64(bps) {
		in.flow.requestReport()
	}
}
