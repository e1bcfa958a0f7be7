package walk

import (
	"flag"
	"fmt"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"unicode/utf8"

	"modernc.org/sqlite"

	"dragoman/dialects"
)

const (
	gateSeeds  = 20
	shortSeeds = 4
)

var (
	seeds     = flag.Int("walk.seeds", 0, "play this number of seeds, instead of the gate's")
	firstSeed = flag.Int("walk.first", 1, "the first seed")
	shrink    = flag.Bool("walk.shrink", false, "shrink the plan of each failed seed")
	onlyPlan  = flag.String("walk.plan", "", "play this plan instead of the seeds")
	trace     = flag.Bool("walk.trace", false, "print the steps, the frames and the server's log")
)

func TestMain(m *testing.M) {
	sqlite.RegisterConnectionHook(acceptConnection)
	m.Run()
}

func TestWalk(t *testing.T) {
	if *onlyPlan != "" {
		checkPlan(t, plan(*onlyPlan))
		return
	}
	for seed := *firstSeed; seed < *firstSeed+countSeeds(); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			found := checkPlan(t, plans.Example(seed))
			if *shrink && len(found) > 0 {
				shrinkSeed(t, seed, found)
			}
		})
	}
}

func countSeeds() int {
	switch {
	case *seeds > 0:
		return *seeds
	case testing.Short():
		return shortSeeds
	}
	return gateSeeds
}

func checkPlan(t *testing.T, p plan) []finding {
	found := playInBubble(t, p)
	if len(found) > 0 {
		t.Error(describeFailure(p, found))
	}
	return found
}

func describeFailure(p plan, found []finding) (text string) {
	for _, f := range found {
		text += fmt.Sprintf("\n%s: %s", f.rule, f.detail)
	}
	return text + fmt.Sprintf("\ngo test ./e2e/walk -run Walk -walk.plan '%s'", p)
}

func playInBubble(t *testing.T, p plan) (found []finding) {
	synctest.Test(t, func(t *testing.T) { found = play(t, p, newLog(t)) })
	return found
}

func newLog(t *testing.T) *slog.Logger {
	if *trace {
		return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	return slog.New(slog.DiscardHandler)
}

// frameLog is a dialects.Tap that logs text frames.
type frameLog struct{ log *slog.Logger }

func (f frameLog) Frame(conn dialects.ConnID, dir dialects.Direction, data []byte) {
	if len(data) > 0 && utf8.Valid(data) {
		f.log.Info("frame", "conn", conn, map[dialects.Direction]string{dialects.In: "in", dialects.Out: "out"}[dir], data)
	}
}
