package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/e2e/stage"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/report"
)

// replayer is the command that plays transcripts.
type replayer struct {
	server
	old, secrets, accept, junit, output string
	set                                 []string
	strict, pace, fresh                 bool
	timeout                             time.Duration
	jobs                                int
}

func replayCommand() *cobra.Command {
	var r replayer
	c := &cobra.Command{
		Use: "replay FILE…", Short: "Play transcripts against a server and print differences", Args: cobra.MinimumNArgs(1),
		Long: "Plays each transcript against a running server, with real media where it needs them, and\n" +
			"says everything that the server does otherwise: what is missing, changed, in another order\n" +
			"or late. What it says beyond the transcript is listed and does no harm. Of a folder, all\n" +
			"*.jsonl are played. Pauses of transcripts that were written by hand take their time.",
		Example: "  dragoman replay dialects/ahoy/testdata/lock.jsonl --target ws://127.0.0.1:8082\n" +
			"  dragoman replay recorded/ --target wss://new.example --accept known.jsonl --junit replay.xml\n" +
			"  dragoman replay recorded/ --compare wss://old.example --target wss://new.example",
	}
	f := c.Flags()
	f.StringVar(&r.address, "target", "", "the server: http, https, ws or wss, with a path to put before the scripts' own; tcp or tls for asn's plain TCP")
	f.StringVar(&r.old, "compare", "", "another server, usually the old one: only where the two part is a difference")
	f.DurationVar(&r.timeout, "timeout", once, "how long one file may take")
	f.StringVar(&r.secrets, "secrets", "", "file with the values of secrets, as record --secrets writes it")
	f.StringArrayVar(&r.set, "set", nil, "the value of one name in the transcripts, like room1=team")
	f.StringVar(&r.accept, "accept", "", "file with differences that do not matter, one JSON object each: dialect, frame, path, kind, and the reason, which is not optional")
	f.BoolVar(&r.strict, "strict", false, "what the server says beyond a transcript is a difference, too")
	f.BoolVar(&r.fresh, "fresh", false, "rooms and names are new in each run also where a transcript was written by hand: for many at a time on one server")
	f.BoolVar(&r.pace, "pace", false, "keep all recorded pauses")
	f.IntVar(&r.jobs, "jobs", 1, "how many transcripts are played at a time")
	f.StringVar(&r.junit, "junit", "", "file for the results as JUnit's XML")
	r.flags(c)
	r.tcpFlag(c)
	outputFlag(c, &r.output)
	require(c, "target")
	c.RunE = func(c *cobra.Command, args []string) error { return r.run(c, args) }
	return c
}

func (r *replayer) run(c *cobra.Command, args []string) error {
	if r.output != "table" && r.output != "json" {
		return usageError{fmt.Errorf("--output %q is neither table nor json", r.output)}
	}
	files, err := transcripts(args)
	if err != nil {
		return err
	}
	values, err := secrets(r.secrets, r.set)
	if err != nil {
		return err
	}
	accepted, err := r.accepted()
	if err != nil {
		return err
	}
	worlds, err := r.worlds(c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	text := forPeople(c)
	if r.old != "" {
		text.Sides = [2]string{"old", "new"}
	}
	var mu sync.Mutex
	results, err := r.all(files, func(name string) (report.Result, error) {
		script, err := transcript.Load(name)
		if err == nil && r.fresh {
			script, err = script.Freshen()
		}
		if err != nil {
			return report.Result{}, err
		}
		res := report.Result{Name: name, Report: r.try(ctx, script, worlds, values)}
		mu.Lock()
		defer mu.Unlock()
		report.Accept(accepted, res.Report)
		if r.output == "json" {
			return res, ctx.Err()
		}
		return res, errors.Join(text.Write(raw(c.OutOrStdout()), res), ctx.Err())
	})
	if err != nil {
		return err
	}
	for _, a := range report.Unused(accepted) {
		c.PrintErrf("accepted, and found nowhere: %s %s %s (%s)\n", a.Kind, a.Frame, a.Path, a.Reason)
	}
	return r.end(c, results)
}

// end writes the results for machines, and says what the program ends with.
func (r *replayer) end(c *cobra.Command, results []report.Result) error {
	if r.output == "json" {
		if err := report.JSON(c.OutOrStdout(), results); err != nil {
			return err
		}
	}
	if r.junit != "" {
		f, err := os.Create(r.junit)
		if err != nil {
			return err
		}
		if err := errors.Join(report.JUnit(f, results), f.Close()); err != nil {
			return err
		}
	}
	failed := 0
	for _, res := range results {
		if !res.Same() {
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d transcripts differ", failed, len(results))
	}
	return nil
}

func (r *replayer) accepted() ([]report.Accepted, error) {
	if r.accept == "" {
		return nil, nil
	}
	f, err := os.Open(r.accept)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, err := report.ReadAccepted(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.accept, err)
	}
	return all, nil
}

// worlds returns the target and, if there is one, the server that it is compared with.
func (r *replayer) worlds(c *cobra.Command) ([]transcript.World, error) {
	if r.old != "" && r.tcpAddress != "" {
		return nil, usageError{errors.New("--tcp-target names one server only: give tcp:// addresses to --target and --compare instead")}
	}
	var all []transcript.World
	for _, address := range []string{r.address, r.old} {
		if address == "" {
			continue
		}
		s := r.server
		s.address = address
		w, err := s.world()
		if err == nil {
			err = s.reach(c, w)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	return all, r.reachTCP(c)
}

func (r *replayer) try(ctx context.Context, s *transcript.Script, worlds []transcript.World, values map[string]string) *transcript.Report {
	reports := make([]*transcript.Report, len(worlds))
	for i, w := range worlds {
		reports[i] = played(ctx, s, w, r.timeout, transcript.Options{Values: values, Strict: r.strict, Pace: r.pace, TCP: r.tcp})
	}
	if len(reports) == 2 {
		return report.Compare(reports[1], reports[0])
	}
	return reports[0]
}

// played plays one transcript, with real media.
func played(ctx context.Context, s *transcript.Script, w transcript.World, limit time.Duration, o transcript.Options) *transcript.Report {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	media := stage.New(w)
	o.Codecs, o.Framer = codecs(s.Dialect), framer(s.Dialect)
	rep := transcript.Try(ctx, s, media, o)
	if err := media.Close(); rep.Err == nil {
		rep.Err = err
	}
	return rep
}

// all plays files side by side, and returns the results in their order. The first error ends
// it.
func (r *replayer) all(files []string, play func(name string) (report.Result, error)) ([]report.Result, error) {
	results, errs := make([]report.Result, len(files)), make([]error, len(files))
	next := make(chan int)
	quit := make(chan struct{})
	var stop sync.Once
	var workers sync.WaitGroup
	for range min(max(1, r.jobs), len(files)) {
		workers.Go(func() {
			for i := range next {
				if results[i], errs[i] = play(files[i]); errs[i] != nil {
					stop.Do(func() { close(quit) })
				}
			}
		})
	}
feed:
	for i := range files {
		select {
		case next <- i:
		case <-quit:
			break feed
		}
	}
	close(next)
	workers.Wait()
	i := slices.IndexFunc(errs, func(err error) bool { return err != nil })
	if i >= 0 {
		return nil, errs[i]
	}
	return results, nil
}

// forPeople returns how results are written here: in colour and side by side on a terminal.
func forPeople(c *cobra.Command) report.Text {
	t := report.Text{Clean: func(s string) string { return visible(s, "") }}
	f, ok := raw(c.OutOrStdout()).(*os.File)
	if !ok {
		return t
	}
	if info, err := f.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 || os.Getenv("TERM") == "dumb" {
		return t
	}
	t.Colour = os.Getenv("NO_COLOR") == ""
	t.Width = columns(f)
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil {
		t.Width = n
	}
	return t
}

// raw returns where output goes that has no characters left that a terminal obeys but ours.
func raw(w io.Writer) io.Writer {
	if p, ok := w.(plain); ok {
		return p.to
	}
	return w
}
