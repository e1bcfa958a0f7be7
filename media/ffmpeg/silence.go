package ffmpeg

import "time"

const (
	// CheckInterval is the time between two calls of SilenceMeter.Measure.
	CheckInterval = 500 * time.Millisecond
	// maxSilence is the silence at which a child hangs. maxStart replaces it before the first output.
	maxSilence, maxStart = 3 * time.Second, 10 * time.Second
)

// Activity is the state of a child in the system's scheduler. Only Linux reports it.
type Activity struct {
	CPUTime time.Duration
	// Busy means that a thread runs, or waits for a CPU or for the disk. Otherwise the child sleeps or is stopped.
	Busy bool
}

// SilenceMeter measures how long a child has been without output although it could have worked. The wait for a CPU does not
// count, because restarting a starved child would only add to the load. The zero value is ready.
type SilenceMeter struct {
	progress uint64
	cpuTime  time.Duration
	silence  time.Duration
}

// Measure returns the silence since progress, such as a count of frames, has last changed. It counts calls instead of
// reading a clock, so that a stall of the whole host adds nothing.
func (m *SilenceMeter) Measure(p Process, progress uint64) time.Duration {
	if progress != m.progress {
		*m = SilenceMeter{progress: progress, cpuTime: -1}
		return 0
	}
	activity := p.Activity()
	switch {
	case !activity.Busy:
		m.silence += CheckInterval
	case m.cpuTime >= 0: // an endless loop is a hang too
		m.silence += max(activity.CPUTime-m.cpuTime, 0)
	}
	m.cpuTime = activity.CPUTime
	return m.silence
}

// IsHang reports whether a result of SilenceMeter.Measure is too long for a child that owes output.
func IsHang(silence time.Duration, hasWritten bool) bool {
	return silence >= maxStart || hasWritten && silence >= maxSilence
}
