package media

import (
	"os"
	"runtime"
	"runtime/debug"

	"dragoman/media/port"
)

// processors is the initial GOMAXPROCS, before a port raises it.
var processors = runtime.GOMAXPROCS(0)

// loops returns the number of loops of the fast engine.
func loops() int { return min(processors, port.LoopsMost) }

// gcPercent is the default GOGC for a process with an engine. Forwarding does not allocate, so collections are
// rare even at half of Go's default, and less garbage from negotiations stays in memory.
const gcPercent = 50

// Tune configures the garbage collector for an engine; main calls it. gogc is the heap growth between collections,
// in percent. If it is 0, the GOGC variable applies, or gcPercent if that is unset.
func Tune(gogc int) {
	if gogc == 0 && os.Getenv("GOGC") == "" {
		gogc = gcPercent
	}
	if gogc > 0 {
		debug.SetGCPercent(gogc)
	}
}
