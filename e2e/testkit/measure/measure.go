// Package measure judges rates and delays that depend on the host as well as on the program. A missed limit fails a
// test, unless the previous release does no better on the same host. See TESTING.md.
package measure

import (
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

// previousVariable is the environment variable with the path of the previous release. Without it, every limit must be met.
const previousVariable = "TEST_PREVIOUS"

// tolerance is the factor by which this build may be further from a limit than the previous release.
const tolerance = 1.25

// Attempt says why a row runs.
type Attempt int

// The attempts, in their order.
const (
	First Attempt = iota
	Repeated
	Previous
)

// String returns the name of the attempt's subtest.
func (a Attempt) String() string { return [...]string{"first", "repeated", "previous"}[a] }

// Suffix distinguishes the later attempts in tables and file names.
func (a Attempt) Suffix() string {
	if a == First {
		return ""
	}
	return "+" + a.String()
}

// Run is one attempt at a row. Its methods may be called concurrently. An error that is reported to T always fails the test.
type Run struct {
	T        *testing.T
	Attempt  Attempt
	Previous string // the program to run instead of this build; usually empty

	mu            sync.Mutex
	misses        map[string]miss // the worst of each figure
	failedControl string
}

type miss struct {
	distance float64 // from the limit
	text     string
}

// AtMost sets an upper limit for a figure. The name must be the same in each attempt.
func (r *Run) AtMost(name string, got, limit float64) {
	r.record(name, got <= limit, got, "at most", limit)
}

// Under is like AtMost, but excludes the limit.
func (r *Run) Under(name string, got, limit float64) {
	r.record(name, got < limit, got, "under", limit)
}

// AtLeast is like AtMost, for a lower limit.
func (r *Run) AtLeast(name string, got, limit float64) {
	r.record(name, got >= limit, got, "at least", limit)
}

func (r *Run) record(name string, met bool, got float64, relation string, limit float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	distance := math.Abs(got - limit)
	if math.IsNaN(distance) {
		distance = math.Inf(1)
	}
	if !met && distance >= r.misses[name].distance {
		r.misses[name] = miss{distance, fmt.Sprintf("%s: %.4g, want %s %.4g", name, got, relation, limit)}
	}
}

// Control records a condition that holds on a healthy host, such as good audio before the row's disturbance.
func (r *Run) Control(condition string, met bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !met {
		r.failedControl = condition
	}
}

// Missed returns the sorted names of the figures that have missed a limit. It selects them by a prefix, which it removes.
func (r *Run) Missed(prefix string) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.misses)) {
		if rest, found := strings.CutPrefix(name, prefix); found {
			names = append(names, rest)
		}
	}
	return names
}

// Row calls measure in a subtest for each attempt that the verdict needs.
func Row(t *testing.T, measure func(r *Run)) {
	t.Helper()
	runRow(t, os.Getenv(previousVariable), measure)
}

// StrictRow is like Row, but accepts no miss. It is for limits that do not depend on the host's speed, such as the ratio
// of two times in one run.
func StrictRow(t *testing.T, measure func(r *Run)) {
	t.Helper()
	runRow(t, "", measure)
}

func runRow(t *testing.T, previous string, measure func(r *Run)) {
	t.Helper()
	notes, failures := judge(previous, func(r *Run) bool {
		return t.Run(r.Attempt.String(), func(t *testing.T) {
			r.T = t
			measure(r)
			for _, name := range r.Missed("") {
				t.Log(r.misses[name].text)
			}
		})
	})
	for _, note := range notes {
		t.Logf("NOTE %s: %s", t.Name(), note) // .ci/rows.sh copies these lines into its table
	}
	for _, failure := range failures {
		t.Error(failure)
	}
}

// judge runs the attempts. run reports whether an attempt had no other error.
func judge(previous string, run func(*Run) bool) (notes, failures []string) {
	current := &Run{Attempt: First, misses: map[string]miss{}}
	ok := run(current)
	if ok && len(current.misses) > 0 && current.failedControl != "" {
		notes = append(notes, fmt.Sprintf("repeated, because the control %q failed", current.failedControl))
		current = &Run{Attempt: Repeated, misses: map[string]miss{}}
		ok = run(current)
	}
	if len(current.misses) == 0 {
		return notes, nil
	}
	var allowed map[string]miss
	if current.failedControl != "" {
		notes = append(notes, fmt.Sprintf("not compared, because the control %q failed", current.failedControl))
	} else if ok && previous != "" {
		old := &Run{Attempt: Previous, Previous: previous, misses: map[string]miss{}}
		if run(old) && old.failedControl == "" {
			allowed = old.misses
		}
	}
	for _, name := range current.Missed("") {
		m := current.misses[name]
		if old, found := allowed[name]; found && m.isNoWorseThan(old) {
			notes = append(notes, m.text+"; no worse than the previous release")
		} else {
			failures = append(failures, m.text)
		}
	}
	return notes, failures
}

// isNoWorseThan is false for a figure that could not be measured.
func (m miss) isNoWorseThan(old miss) bool {
	return !math.IsInf(old.distance, 0) && m.distance <= tolerance*old.distance
}
