//go:build long && !race && linux

package sites

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge/store/pgtest"
)

// row is a pair of sites with its meetings. docs/reference/testing.md explains the values.
type row struct {
	servers, direction, cameras string
	subnet                      int
}

func (r row) String() string { return r.servers + "/" + r.direction + "/" + r.cameras }

func selectRows(pattern *regexp.Regexp) (rows []row) {
	for _, servers := range []string{"cluster", "dragoman", "livekit"} {
		for _, direction := range []string{"out", "in"} {
			for _, cameras := range []string{"alone", "single", "simulcast"} {
				rows = append(rows, row{servers, direction, cameras, len(rows)})
			}
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return !pattern.MatchString(r.String()) })
}

// phase is a state of the link.
type phase struct {
	name    string
	seconds int
	settle  int // seconds at the start that the figures omit
	loss    float64
}

func selectPhases(r row, pattern *regexp.Regexp) []phase {
	recovery := 15
	if r.String() == "livekit/out/simulcast" { // a LiveKit server forwards a resumed layer only after 10 s
		recovery += 10
	}
	phases := []phase{
		{name: "clean", seconds: 6},
		{name: "loss", seconds: 20, loss: 0.02},
		{name: "narrow", seconds: 35, settle: 15}, // two whole periods of stills
		{name: "wide", seconds: recovery + 5, settle: recovery},
	}
	return slices.DeleteFunc(phases, func(p phase) bool { return p.name != "clean" && !pattern.MatchString(p.name) })
}

// TestLinkBetweenSites takes each row through the phases, and logs one table.
func TestLinkBetweenSites(t *testing.T) {
	rows := selectRows(regexp.MustCompile(*rowPattern))
	if len(rows) == 0 {
		t.Skipf("no row matches %q", *rowPattern)
	}
	createClientNetwork(t)
	var postgres *pgtest.Server
	if slices.ContainsFunc(rows, func(r row) bool { return r.servers == "cluster" }) {
		var err error
		postgres, err = pgtest.Start(t.Context())
		check(t, err)
		defer postgres.Close()
	}
	lines := make([][]string, len(rows))
	// Rows run in batches, because starting servers would take CPU time from a row that is being measured.
	for first := 0; first < len(rows); first += *parallelRows {
		var batch sync.WaitGroup
		for i := first; i < min(first+*parallelRows, len(rows)); i++ {
			batch.Go(func() {
				t.Run(rows[i].String(), func(t *testing.T) { lines[i] = runRow(t, rows[i], postgres) })
			})
		}
		batch.Wait()
	}
	t.Log("\n" + formatTable("row\tphase\t"+figuresHeader+"\toutages\trestored s\tmissed", slices.Concat(lines...)))
}

// runRow returns a line of the table for each phase.
func runRow(t *testing.T, r row, postgres *pgtest.Server) (lines []string) {
	m := startSites(t, r, postgres)
	m.startClients(r)
	recordings := m.runPhases(selectPhases(r, regexp.MustCompile(*phasePattern)))
	if *traceDir != "" {
		m.writeTrace(recordings)
	}
	for _, rec := range recordings {
		f := m.measure(rec.samples[rec.settle], rec.samples[rec.seconds])
		recovery, restored := 0.0, "-"
		if rec.name == "wide" {
			recovery = m.measureRecovery(interval{rec.samples[0].at, f.to})
			restored = fmt.Sprint(recovery)
		}
		missed := strings.Join(findMissedLimits(r, rec, f, recovery), ",")
		if missed != "" {
			t.Errorf("phase %s missed limits: %s", rec.name, missed)
		}
		outages := cmp.Or(strings.Join(rec.outages, ","), "-")
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s", r, rec.name, f, outages, restored, cmp.Or(missed, "-")))
	}
	return lines
}

func findMissedLimits(r row, rec recording, f figures, recovery float64) (missed []string) {
	require := func(name string, met bool) {
		if !met {
			missed = append(missed, name)
		}
	}
	speaker := f.far[0]
	speakerMoves := speaker.fps >= 10 && speaker.standstill <= f.seconds()/10 && speaker.latency <= 1
	localLowered := slices.ContainsFunc(f.local, videoFigures.isLowered)
	require("signalling", len(rec.outages) == 0 && f.message <= 5)
	require("dropped", f.link.DroppedPercent() < 5)
	if rec.name == "narrow" {
		// A LiveKit server does not slow a publisher for a subscriber, so this row's only encoding cannot fit.
		cannotFit := r.String() == "livekit/in/alone"
		require("audio", f.audio >= 98)
		require("speaker", speakerMoves || cannotFit)
		require("local", !localLowered || r.cameras != "simulcast")
		return missed
	}
	require("audio", f.audio >= 99.5)
	require("speaker", speakerMoves)
	require("far", !slices.ContainsFunc(f.far, videoFigures.isLowered))
	require("local", !localLowered)
	require("restored", recovery <= float64(rec.settle))
	return missed
}
