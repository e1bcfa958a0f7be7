package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dragoman/e2e/transcript/replay"
)

// maxGroups bounds the kinds of failure. One more group has all others.
const maxGroups = 20

// tally sums up the results of the copies. It is safe for concurrent use.
type tally struct {
	mu       sync.Mutex
	sum      Report
	groups   map[string]int // the index in sum.Failures
	timings  map[Timing]*histogram
	behind   histogram
	exhausts []string // the limits of this host that a failure names
}

func newTally(copies int) *tally {
	sum := Report{Counts: Counts{Copies: copies, Unstarted: copies}, Failures: []Failure{}, Timings: []Timing{}}
	return &tally{sum: sum, groups: map[string]int{}, timings: map[Timing]*histogram{}}
}

func (t *tally) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sum.Unstarted--
	t.sum.Running++
	t.sum.Peak = max(t.sum.Peak, t.sum.Running)
}

func (t *tally) progress() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sum.Counts
}

// add counts a copy that has ended.
func (t *tally) add(r *replay.Report, interrupted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sum.Running--
	t.behind.add(r.Timings.Behind)
	for _, s := range r.Timings.Samples {
		key := Timing{Measure: s.Measure, Dialect: s.Dialect}
		if t.timings[key] == nil {
			t.timings[key] = &histogram{}
		}
		t.timings[key].add(s.Took)
	}
	switch {
	case r.Same():
		t.sum.Matched++
		t.sum.Match = r
		t.sum.Optional += len(r.Optional)
		for i := range r.Findings {
			if r.Findings[i].Accepted != "" {
				t.sum.Accepted++
			}
		}
	case interrupted && r.First() == nil:
		t.sum.Interrupted++
	default:
		t.sum.Failed++
		t.addFailure(r)
	}
}

// varying matches the parts of an error that differ between copies, such as ports and generated names.
var varying = regexp.MustCompile(`replay-\w+|\w*\d\w*`)

func (t *tally) addFailure(r *replay.Report) {
	f, key := describeFailure(r)
	if limit := explain(hostLimits, f.Text); limit != "" && !slices.Contains(t.exhausts, limit) {
		t.exhausts = append(t.exhausts, limit)
	}
	if limit := cmp.Or(explain(hostLimits, f.Text), explain(serverLimits, f.Text)); limit != "" {
		f.Hints, key = append([]string{limit}, f.Hints...), key+limit
	}
	if _, known := t.groups[key]; !known && len(t.groups) >= maxGroups {
		f.Line, f.Text, key = 0, "other failures, such as "+f.Text, ""
	}
	if _, known := t.groups[key]; !known {
		t.groups[key], t.sum.Failures = len(t.sum.Failures), append(t.sum.Failures, f)
	}
	t.sum.Failures[t.groups[key]].Count++
}

// describeFailure returns an empty group for a copy that has failed, and the key of equal failures.
func describeFailure(r *replay.Report) (f Failure, key string) {
	f = Failure{Hints: r.Hints, Example: r}
	first := r.First()
	aborted, isOfStep := errors.AsType[*replay.Failure](r.Err)
	switch {
	case first != nil:
		failure, _ := errors.AsType[*replay.Failure]((&replay.Report{Script: r.Script, Findings: []replay.Finding{*first}}).Failure())
		f.Line, f.Text = first.Line, strings.TrimSpace(fmt.Sprintf("line %d %s", first.Line, first.Client()))+": "+strings.TrimSpace(failure.What)
		for _, d := range first.Differences {
			f.Text += fmt.Sprintf("\n%s: want %s, got %s", d.Path, d.Want, d.Got)
		}
		return f, fmt.Sprint(first.Line, first.Who, first.Kind, first.Problem)
	case isOfStep:
		f.Text = aborted.What
	case errors.Is(r.Err, context.DeadlineExceeded):
		f.Text = "timed out: " + r.Err.Error()
	default:
		f.Text = r.Err.Error()
	}
	return f, varying.ReplaceAllString(f.Text, "0")
}

func (t *tally) report(g Generator) *Report {
	r := t.sum
	for timing, h := range t.timings {
		timing.Percentiles = h.summarize()
		r.Timings = append(r.Timings, timing)
	}
	order := []replay.Measure{Join, FirstMedia, Response}
	slices.SortFunc(r.Timings, func(a, b Timing) int {
		return cmp.Or(slices.Index(order, a.Measure)-slices.Index(order, b.Measure), cmp.Compare(a.Dialect, b.Dialect))
	})
	slices.SortStableFunc(r.Failures, func(a, b Failure) int { return b.Count - a.Count })
	r.Behind, r.Generator = t.behind.summarize(), g
	r.Generator.Limits = append(g.findLimits(), t.exhausts...)
	r.Generator.Limits = slices.Compact(slices.Sorted(slices.Values(r.Generator.Limits)))
	return &r
}
