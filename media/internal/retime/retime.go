// Package retime corrects the RTP timestamps of an audio stream where it enters the server, so that listeners, mixers,
// recordings and other nodes can rely on them.
//
// Consecutive packets that arrive at the pace of their content get contiguous timestamps, even if the sender's
// timestamps jitter or run at a wrong rate. Pauses and losses keep their length. No packet is delayed, and exact
// timestamps do not change.
package retime

import (
	"math"
	"time"
)

// Times in milliseconds.
const (
	// maxTolerance bounds the error that counts as jitter.
	maxTolerance = 40
	// Pauses and losses are multiples of a frame length, from the shortest to the usual one.
	minGrid = 2.5
	maxGrid = 20
	// residueTime is the time constant with which a lasting error is accepted as the drift of the sender's clock.
	residueTime = 140
)

const (
	// jitterWeight is the number of packets over which the jitter is averaged.
	jitterWeight = 16
	// jitterMargin is the tolerance as a multiple of the mean error.
	jitterMargin = 4
	// minJitter is the mean error, in timestamp units, below which a sender counts as exact.
	minJitter = 0.01
	// maxReordering is the time after the newest packet from which an older sequence number is a restart.
	maxReordering = time.Second
)

// Packet describes a received RTP packet.
type Packet struct {
	Seq       uint16
	Timestamp uint32
	Length    int           // of its audio, in timestamp units; 0: it has none, or the length is unknown
	Arrived   time.Duration // on a monotonic clock
}

// Corrector corrects the timestamps of one SSRC and codec. It does not allocate, and is not safe for concurrent use.
// Its lengths are in timestamp units.
type Corrector struct {
	millisecond float64

	last    Packet  // the newest packet with audio; zero: none
	out     uint32  // its corrected timestamp
	residue float64 // how much later its timestamp places it than out does
	jitter  float64 // the mean absolute error
	grid    int     // the greatest common divisor of maxGrid and the packet lengths

	rate    rateMeter
	reports reportCheck
}

// New returns a corrector for an RTP clock rate in Hz. onWrongRate, unless it is nil, receives the measured rate when the
// timestamps are found to run at another one.
func New(clockRate int, onWrongRate func(measured int)) *Corrector {
	ms := float64(clockRate) / 1000
	return &Corrector{millisecond: ms, grid: int(maxGrid * ms), rate: rateMeter{millisecond: ms, scale: 1, onWrong: onWrongRate}}
}

// Correct returns the timestamp of a packet. Packets may be reordered, duplicated or missing.
func (c *Corrector) Correct(p Packet) uint32 {
	steps := int16(p.Seq - c.last.Seq)
	switch {
	case c.last.Length == 0:
		c.out = p.Timestamp
	case p.Length == 0 || steps <= 0 && p.Arrived-c.last.Arrived < maxReordering:
		return c.afterLast(c.roundToGrid(c.gapBefore(p.Timestamp)))
	case steps == 1:
		c.measureRate(p, steps)
		c.out = c.afterLast(c.absorbError(c.gapBefore(p.Timestamp)))
	default: // a loss, or packets without audio such as telephone events
		c.measureRate(p, steps)
		c.out, c.residue = c.afterLast(c.roundToGrid(c.gapBefore(p.Timestamp))), 0
	}
	c.last = p
	c.refineGrid(p.Length)
	return c.out
}

// refineGrid makes the grid a divisor of a packet's length, unless it would be shorter than minGrid.
func (c *Corrector) refineGrid(length int) {
	divisor := c.grid
	for length > 0 {
		divisor, length = length, divisor%length
	}
	if float64(divisor) >= minGrid*c.millisecond {
		c.grid = divisor
	}
}

// gapBefore returns the distance from the end of the newest packet to a timestamp. It is negative for an overlap.
func (c *Corrector) gapBefore(timestamp uint32) float64 {
	return float64(int32(timestamp-c.last.Timestamp))*c.rate.scale + c.residue - float64(c.last.Length)
}

// afterLast returns the corrected timestamp that follows the newest packet after a gap.
func (c *Corrector) afterLast(gap float64) uint32 {
	return c.out + uint32(c.last.Length) + uint32(int64(math.Round(gap)))
}

// roundToGrid removes the error from a gap, so that a late packet or its FEC data fits exactly.
func (c *Corrector) roundToGrid(gap float64) float64 {
	if c.rate.literal || c.jitter < minJitter && c.rate.scale == 1 {
		return gap
	}
	return math.Round(gap/float64(c.grid)) * float64(c.grid)
}

// tolerance returns the size below which a gap or an overlap is an error of the timestamps.
func (c *Corrector) tolerance() float64 {
	return min(max(float64(c.grid)/2, jitterMargin*c.jitter), maxTolerance*c.millisecond)
}

// absorbError takes the gap between two consecutive packets, and returns the part that is real. The rest is carried
// over to the next packet, so that errors in opposite directions cancel.
func (c *Corrector) absorbError(gap float64) float64 {
	isError := math.Abs(gap) < c.tolerance()
	if isError || gap < 0 && -gap < maxTolerance*c.millisecond { // audio cannot overlap, so that is never a pause
		c.jitter += (math.Abs(gap) - c.jitter) / jitterWeight
	}
	hasAdvanced := gap-c.residue > -float64(c.last.Length)
	c.residue = 0
	switch {
	case c.rate.literal:
		return gap
	case isError:
		c.residue = gap / (1 + float64(c.last.Length)/(residueTime*c.millisecond))
		return 0
	case gap > 0:
		return c.roundToGrid(gap)
	case hasAdvanced: // but too slowly
		return 0
	}
	return gap
}

// measureRate passes the step from the newest packet to p to the rate meter. It assumes that missing packets have the
// length of the newest one.
func (c *Corrector) measureRate(p Packet, steps int16) {
	was := c.rate.scale
	s := span{
		content: float64(int(steps) * c.last.Length), stamps: float64(int32(p.Timestamp - c.last.Timestamp)),
		arrival: c.units(p.Arrived - c.last.Arrived),
	}
	switch {
	case steps == 1 && c.rate.continuesRun(s, c.tolerance()), steps > 1 && c.rate.continuesRun(s, float64(c.grid)/2):
		c.rate.extendRun(s)
	case steps == 1:
		c.rate.startRun(s)
	}
	if math.Abs(c.rate.scale/was-1) > maxRefinement {
		c.residue, c.jitter = 0, 0 // they were due to the rate
	}
}

func (c *Corrector) units(d time.Duration) float64 {
	return float64(d) / float64(time.Millisecond) * c.millisecond
}
