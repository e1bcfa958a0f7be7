package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/e2e/transcript/load"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

// defaultCopyInterval is the time between the starts of two copies without --ramp.
const defaultCopyInterval = 100 * time.Millisecond

// loadOptions holds the flags of replay that make it a load test.
type loadOptions struct {
	copies  int
	ramp    time.Duration
	noMedia bool
}

func (o *loadOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&o.copies, "copies", 0, "play this many independent meetings of one transcript at its recorded pace, and report the clients' waiting times")
	f.DurationVar(&o.ramp, "ramp", 0, "with --copies, the time from the start of the first copy to that of the last (default: 100ms for each copy)")
	f.BoolVar(&o.noMedia, "no-media", false, "with --copies, play only the signalling; the report counts the steps that this leaves unchecked")
}

// check refuses the flags that do not fit together, and sets the default ramp.
func (o *loadOptions) check(c *cobra.Command, files []string) error {
	var problem string
	given := c.Flags().Changed
	switch {
	case !given("copies") && (given("ramp") || o.noMedia):
		problem = "--ramp and --no-media need --copies; for a single meeting, pass --copies 1"
	case !given("copies"):
		return nil
	case o.copies < 1 || o.copies > load.MaxCopies:
		problem = fmt.Sprintf("invalid --copies %d: expected 1 to %d", o.copies, load.MaxCopies)
	case o.ramp < 0:
		problem = fmt.Sprintf("invalid --ramp %s: it must not be negative", o.ramp)
	case len(files) > 1:
		problem = fmt.Sprintf("--copies plays one transcript, but %d were given: for a mixed load, run one command for each", len(files))
	case given("compare"):
		problem = "--copies cannot be combined with --compare: run it against each server, and compare the reports"
	case given("jobs"):
		problem = "--copies cannot be combined with --jobs: all copies run concurrently, and --ramp spreads their starts"
	default:
		if !given("ramp") {
			o.ramp = time.Duration(o.copies-1) * defaultCopyInterval
		}
		return nil
	}
	return usageError{errors.New(problem)}
}

// playCopies plays a transcript as a load test. After an interruption, it reports the copies so far.
func (r *replayer) playCopies(ctx context.Context, c *cobra.Command, name string, last replay.World, values map[string]string) error {
	result, err := r.runLoad(ctx, c, name, last, values)
	if err != nil {
		return errors.Join(err, r.writeFiles(c, []report.Result{{Name: name, Report: unplayedReport(nil, err)}}))
	}
	if r.output == "json" {
		out := json.NewEncoder(c.OutOrStdout())
		out.SetIndent("", "  ")
		err = out.Encode(result)
	} else {
		_, err = fmt.Fprint(c.OutOrStdout(), result)
	}
	return errors.Join(err, r.writeFiles(c, exampleResults(name, result)), result.Failure())
}

func (r *replayer) runLoad(ctx context.Context, c *cobra.Command, name string, last replay.World, values map[string]string) (*load.Report, error) {
	script, each, err := r.prepare(c, name, values)
	if err != nil {
		return nil, err
	}
	nodes, err := r.reachAllNodes(c)
	if err != nil {
		return nil, err
	}
	each.Accept = r.accepts.For(script)
	if admin, ok := each.Admin.(*ctl.Client); ok {
		admin.Progress = nil // it would show the wait of each copy
	}
	var mu sync.Mutex
	show := func(text string) {
		mu.Lock()
		defer mu.Unlock()
		printProgress(c, name, text)
	}
	each.Progress = func(text string) {
		if strings.HasPrefix(text, "cannot ") { // a cleanup has failed; the other lines are about single steps
			show(text)
		}
	}
	stop := context.AfterFunc(ctx, func() { show("interrupted; stopping the copies and deleting their rooms") })
	defer stop()
	result, err := load.Run(ctx, script, append(slices.Clone(nodes), last), load.Options{
		Copies: r.loadRun.copies, Ramp: r.loadRun.ramp, NoMedia: r.loadRun.noMedia, Timeout: r.timeout, Replay: each,
		Progress: func(n load.Counts) { show(n.String()) },
	})
	if err != nil {
		return nil, usageError{fmt.Errorf("%s: %w", name, err)}
	}
	return result, nil
}

// exampleResults returns the results for --junit and --html: one copy of each outcome.
func exampleResults(name string, r *load.Report) (results []report.Result) {
	var omitted string
	if r.NoMedia {
		omitted = fmt.Sprintf("; without media, %d of %d steps not checked", len(r.Unchecked), r.Steps)
	}
	add := func(count int, example *replay.Report) {
		if count > 0 {
			results = append(results, report.Result{Name: fmt.Sprintf("%s (%d of %d copies%s)", name, count, r.Copies, omitted), Report: example})
		}
	}
	for _, f := range r.Failures {
		add(f.Count, f.Example)
	}
	add(r.Interrupted+r.Unstarted, unplayedReport(nil, errors.New("the run was interrupted")))
	add(r.Matched, r.Match)
	return results
}
