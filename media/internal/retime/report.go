package retime

import (
	"math"
	"time"
)

// maxReportError is how far two sender reports may disagree with a wrong rate, in milliseconds. A hundredth of their
// distance is added.
const maxReportError = 10

// maxReportScale bounds the wrong rates whose reports count. Many senders extrapolate from their last packet at the right
// rate, and a larger scale magnifies that error to several packets.
const maxReportScale = 1.5

// reportCheck finds out whether the sender reports of a stream with a wrong rate follow its timestamps. Many senders
// compute them from the right rate.
type reportCheck struct {
	known      bool
	timestamp  uint32 // of the previous report
	sent       time.Duration
	mismatched bool
}

// HasWrongRate reports whether the sender's timestamps are known to run at a wrong rate.
func (c *Corrector) HasWrongRate() bool { return c.rate.scale != 1 }

// CorrectReport returns the RTP timestamp of a sender report (RFC 3550, 6.4.1) whose NTP time is sent. It reports false
// if the report cannot be trusted, so that only arrival times can place the audio.
func (c *Corrector) CorrectReport(timestamp uint32, sent time.Duration) (corrected uint32, ok bool) {
	was := c.reports
	c.reports = reportCheck{known: true, timestamp: timestamp, sent: sent}
	switch {
	case c.last.Length == 0:
		return timestamp, true
	case !c.HasWrongRate():
		return c.afterLast(c.gapBefore(timestamp)), true
	case !was.known || c.rate.scale > maxReportScale:
		return 0, false
	}
	advance, elapsed := float64(int32(timestamp-was.timestamp)), c.units(sent-was.sent)
	limit := min(math.Abs(advance-elapsed)/2, maxReportError*c.millisecond+elapsed/100)
	c.reports.mismatched = was.mismatched || math.Abs(advance*c.rate.scale-elapsed) > limit
	return c.afterLast(c.gapBefore(timestamp)), !c.reports.mismatched
}
