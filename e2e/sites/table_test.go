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
	"dragoman/e2e/testkit/measure"
)

// row is a pair of sites with its meetings. README.md explains the values.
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
				t.Run(rows[i].String(), func(t *testing.T) {
					measure.Row(t, func(run *measure.Run) { lines[i] = append(lines[i], runRow(run, rows[i], postgres)...) })
				})
			})
		}
		batch.Wait()
	}
	t.Log("\n" + formatTable("row\tphase\t"+figuresHeader+"\toutages\trestored s\tmissed", slices.Concat(lines...)))
}

// runRow returns a line of the table for each phase.
func runRow(run *measure.Run, r row, postgres *pgtest.Server) (lines []string) {
	m := startSites(run, r, postgres)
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
		checkLimits(run, r, rec, f, recovery)
		missed := strings.Join(run.Missed(rec.name+" "), ",")
		run.Control("the clean phase meets its limits", rec.name != "clean" || missed == "")
		outages := cmp.Or(strings.Join(rec.outages, ","), "-")
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s", r.String()+run.Attempt.Suffix(), rec.name, f, outages, restored, cmp.Or(missed, "-")))
	}
	return lines
}

func checkLimits(run *measure.Run, r row, rec recording, f figures, recovery float64) {
	in, narrow := rec.name+" ", rec.name == "narrow"
	f.checkHost(run)
	run.AtMost(in+"outages", float64(len(rec.outages)), 0)
	run.AtMost(in+"message", f.message, 5)
	run.Under(in+"dropped", f.link.DroppedPercent(), 5)
	// A LiveKit server does not slow a publisher for a subscriber, so this row's only encoding cannot fit.
	if !narrow || r.String() != "livekit/in/alone" {
		run.AtLeast(in+"fps", f.far[0].fps, 10)
		run.AtMost(in+"standstill", f.far[0].standstill, f.seconds()/10)
		run.AtMost(in+"latency", f.far[0].latency, 1)
	}
	if !narrow || r.cameras == "simulcast" {
		checkFullQuality(run, in+"local", f.local)
	}
	if narrow {
		run.AtLeast(in+"audio", f.audio, 98)
		return
	}
	run.AtLeast(in+"audio", f.audio, 99.5)
	checkFullQuality(run, in+"far", f.far)
	run.AtMost(in+"restored", recovery, float64(rec.settle))
}

func checkFullQuality(run *measure.Run, name string, cameras []videoFigures) {
	for _, v := range cameras {
		run.AtLeast(name+"-kbps", v.kbps, fullKbps)
		run.AtMost(name+"-low-frames", float64(v.lowFrames), 0)
	}
}

func (f figures) checkHost(run *measure.Run) {
	run.Control("the clients run without a stall", f.stall <= 100*ms)
}
