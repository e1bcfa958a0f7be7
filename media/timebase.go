package media

import "time"

// timebase is the engine's clock. All int64 times in this package are on this clock. Packets arrive while a tick runs, so
// its time can be older than theirs.
type timebase struct{ begin time.Time }

// now returns the nanoseconds since the engine started.
func (t *timebase) now() int64 { return int64(time.Since(t.begin)) }

// The engine's tick interval, and the periods of less frequent tasks, in ticks.
const (
	tick            = 20 * time.Millisecond
	everyFifth      = 5   // 100 ms: transport-wide feedback
	everyTenth      = 10  // 200 ms: layers, silence, placeholders, and flows that are not marked as due
	everySecond     = 50  // receiver reports and bitrates
	everyTwoSeconds = 100 // sender reports
)
