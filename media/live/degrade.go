package live

import "time"

// Degradation is a step by which a picture saves CPU time. Each step includes the lower ones.
type Degradation int

// The steps.
const (
	None        Degradation = iota
	LowerLayers             // cameras use the simulcast layer for half of their tile's width
	FewerTiles              // at most four in a grid, or beside the main one
	FewerFrames             // half of the frame rate
)

func (d Degradation) String() string {
	return [...]string{"none", "lower layers", "fewer tiles", "fewer frames"}[d]
}

const (
	degradedTiles    = 4
	minReducibleRate = 20 // half of it still leaves no gap above 100 ms

	loadWindow = 2 * time.Second
	// A step restarts decoders, which costs CPU time itself. So it takes several busy windows in a row.
	busyWindows = 3
	// The time without overload after which a step is undone. It doubles whenever the overload returns soon afterwards.
	minRecovery, maxRecovery = 20 * time.Second, 5 * time.Minute
)

// governor selects the degradation.
type governor struct {
	step         Degradation
	frames, late int // in the current window

	windowStart time.Duration
	skips       uint64 // of the decoders, at windowStart
	busy        int    // windows in a row
	calmSince   time.Duration
	recovered   time.Duration // when a step was last undone; 0: never
	recovery    time.Duration
}

func (g *governor) isDue(at time.Duration) bool { return at-g.windowStart >= loadWindow }

// decide ends a window. It was busy if the node is overloaded, a tenth of the frames was late, or a decoder fell behind.
func (g *governor) decide(at time.Duration, skips uint64, overloaded bool) Degradation {
	isBusy := overloaded || g.late*10 > g.frames || skips > g.skips
	g.windowStart, g.frames, g.late, g.skips, g.recovery = at, 0, 0, skips, max(g.recovery, minRecovery)
	if !isBusy {
		if g.busy = 0; g.step > None && at-g.calmSince >= g.recovery {
			g.step, g.calmSince, g.recovered = g.step-1, at, at
		}
		return g.step
	}
	g.calmSince = at
	if g.busy++; g.busy >= busyWindows && g.step < FewerFrames {
		if g.recovered > 0 && at-g.recovered < g.recovery {
			g.recovery = min(2*g.recovery, maxRecovery)
		}
		g.step, g.busy, g.recovered = g.step+1, 0, 0
	}
	return g.step
}
