package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

// replayer implements "dragoman replay".
type replayer struct {
	targetServer
	playOptions
	old, secrets, junit, output string
	set                         []string
	strict, pace, fresh         bool
	failFast                    bool
	page                        pageOption
	loadRun                     loadOptions
	timeout                     time.Duration
	jobs                        int
	logins                      replay.Logins
	accepts                     *report.Accepts
}

func replayCommand() *cobra.Command {
	var r replayer
	c := &cobra.Command{
		Use: "replay FILE…", Short: "Replay transcripts against a server and print the differences", Args: cobra.MinimumNArgs(1),
		Long: "Replays each transcript against a running server, with real media where needed, and reports every\n" +
			"frame that is missing, changed, reordered or late. Media that does not arrive is a failure, and so are\n" +
			"extra errors, hang-ups and duplicates. Other extra frames are only listed.\n" +
			"For a directory, all *.jsonl files in it are replayed. Pauses in hand-written transcripts are\n" +
			"waited out in real time.\n" +
			"With --copies, one transcript is a load test: each copy is a meeting in a room of its own, at the recorded\n" +
			"pace. The report groups the failures, and has percentiles of the clients' waiting times.",
		Example: "  dragoman replay dialects/ahoy/testdata/lock.jsonl --target ws://127.0.0.1:8082\n" +
			"  dragoman replay recorded/ --target wss://new.example --accept known.jsonl --junit replay.xml\n" +
			"  dragoman replay team.jsonl --target https://node1.example --target https://node2.example --create-room\n" +
			"  dragoman replay team.jsonl --target https://test.example --create-room --copies 100 --ramp 20s --no-media\n" +
			"  dragoman replay recorded/ --compare wss://old.example --target wss://new.example",
	}
	f := c.Flags()
	r.targetFlag(c, "URL of the server: http, https, ws or wss, with an optional path prefix; tcp or tls for asn over plain TCP")
	f.StringVar(&r.old, "compare", "", "URL of a second server, usually the old one; report only differences between the two")
	f.DurationVar(&r.timeout, "timeout", defaultReplayTimeout, "timeout for one transcript, in addition to its polls, timers and other clocks, or to its recorded length")
	f.StringVar(&r.secrets, "secrets", "", "file with the values of secrets, as written by record --secrets")
	f.StringArrayVar(&r.set, "set", nil, "set a transcript variable, such as room1=team, or a password as account:NAME=PASSWORD; may be repeated")
	f.BoolVar(&r.strict, "strict", false, "treat all extra frames from the server as differences")
	f.BoolVar(&r.fresh, "fresh", false, "generate new rooms and names for hand-written transcripts too, so that they can run concurrently")
	f.BoolVar(&r.pace, "pace", false, "play each action at its recorded time")
	f.IntVar(&r.jobs, "jobs", 1, "number of transcripts to replay concurrently")
	f.StringVar(&r.junit, "junit", "", "write the results to this file as JUnit XML")
	f.BoolVar(&r.failFast, "fail-fast", false, "stop each transcript at its first difference")
	r.page.addFlag(c)
	r.loadRun.addFlags(c)
	r.addTLSFlags(c)
	r.tcpFlag(c)
	r.addPlayFlags(c)
	outputFlag(c, &r.output)
	requireFlags(c, "target")
	c.RunE = func(c *cobra.Command, args []string) error { return r.run(c, args) }
	return c
}

func (r *replayer) run(c *cobra.Command, args []string) error {
	if r.output != "table" && r.output != "json" {
		return usageError{fmt.Errorf("invalid --output %q: expected table or json", r.output)}
	}
	files, err := transcriptFiles(args)
	if err = cmp.Or(err, r.loadRun.check(c, files)); err != nil {
		return err
	}
	values, err := readVariables(r.secrets, r.set)
	if err = errors.Join(err, r.loadKey(), r.readTargets()); err != nil {
		return err
	}
	accepted, err := r.accepted()
	if err != nil {
		return err
	}
	r.accepts = report.NewAccepts(accepted)
	worlds, err := r.worlds(c)
	if err == nil && r.junit != "" {
		err = prepareReport(r.junit)
	}
	if err = cmp.Or(err, r.page.prepare()); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if r.loadRun.copies > 0 {
		context.AfterFunc(ctx, stop) // a second signal ends the program without waiting for the rooms' deletion
		err = r.playCopies(ctx, c, files[0], worlds[0], values)
	} else {
		err = r.playFiles(ctx, c, files, worlds, values)
	}
	if ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	for _, a := range report.Unused(accepted) {
		c.PrintErrf("unused entry in --accept: %s %s %s (%s)\n", a.Kind, a.Frame, a.Path, a.Reason)
	}
	return err
}

func (r *replayer) playFiles(ctx context.Context, c *cobra.Command, files []string, worlds []replay.World, values map[string]string) error {
	text := textFormat(c)
	if r.old != "" {
		text.Sides = [2]string{"old", "new"}
	}
	var mu sync.Mutex
	results := make([]report.Result, len(files))
	var failed error // ends the command with its own message and exit code
	r.playAll(ctx, len(files), func(i int) {
		played, err := r.playFile(ctx, c, files[i], worlds, replay.Options{Values: values, Progress: func(text string) {
			mu.Lock()
			defer mu.Unlock()
			printProgress(c, files[i], text)
		}})
		mu.Lock()
		defer mu.Unlock()
		results[i] = report.Result{Name: files[i], Report: played}
		r.accepts.Mark(played)
		if failed = errors.Join(failed, err); err == nil && r.output != "json" {
			failed = errors.Join(failed, text.Write(unescaped(c.OutOrStdout()), results[i]))
		}
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(failed, r.finish(c, results))
}

// playFile returns an error if a file cannot be played. The report then has the same error.
func (r *replayer) playFile(ctx context.Context, c *cobra.Command, name string, worlds []replay.World, given replay.Options) (*replay.Report, error) {
	script, options, err := r.prepare(c, name, given.Values)
	if err != nil {
		return unplayedReport(script, err), err
	}
	options.Progress, options.Compared = given.Progress, r.old != ""
	if r.old == "" { // a comparison has other differences than each replay
		options.Accept = r.accepts.For(script)
	}
	return r.playScript(ctx, script, worlds, options), nil
}

// unplayedError is the error of a file that is invalid, or lacks one of its needs.
type unplayedError struct{ error }

// unplayedReport returns the report of a file that was not played. script is nil if it was not read.
func unplayedReport(script *transcript.Script, err error) *replay.Report {
	unread := &transcript.Script{Header: transcript.Header{Dialect: "unknown"}}
	return &replay.Report{Script: cmp.Or(script, unread), Err: unplayedError{err}}
}

// prepare loads a transcript, and returns the options for it.
func (r *replayer) prepare(c *cobra.Command, name string, values map[string]string) (script *transcript.Script, o replay.Options, err error) {
	script, err = r.load(c, name, values)
	if err == nil && r.fresh {
		script, err = script.Freshen()
	}
	if err != nil {
		return nil, o, err
	}
	if err := script.Check(); err != nil {
		return script, o, fmt.Errorf("%s: %w", name, err)
	}
	if o, err = r.options(c, &r.targetServer, script, values); err != nil {
		return script, o, fmt.Errorf("%s: %w", name, err)
	}
	o.Strict, o.Pace, o.FailFast, o.Logins = r.strict, r.pace, r.failFast, &r.logins
	return script, o, nil
}

// finish writes the JSON and JUnit results. It returns an error if any transcript differs.
func (r *replayer) finish(c *cobra.Command, results []report.Result) error {
	if r.output == "json" {
		if err := report.JSON(c.OutOrStdout(), results); err != nil {
			return err
		}
	}
	if err := r.writeFiles(c, results); err != nil {
		return err
	}
	failed := 0
	for _, res := range results {
		if !res.Same() && !errors.As(res.Err, &unplayedError{}) {
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d transcripts differ", failed, len(results))
	}
	return nil
}

// writeFiles writes the files of --junit and --html.
func (r *replayer) writeFiles(c *cobra.Command, results []report.Result) error {
	if r.junit != "" {
		f, err := os.Create(r.junit)
		if err != nil {
			return err
		}
		if err := errors.Join(report.JUnit(f, results), f.Close()); err != nil {
			return err
		}
	}
	return r.page.write(c, results)
}

// worlds returns the target and, with --compare, the second server.
func (r *replayer) worlds(c *cobra.Command) ([]replay.World, error) {
	if r.old != "" && r.tcpAddress != "" {
		return nil, usageError{errors.New("--tcp-target cannot be combined with --compare: give tcp:// addresses to --target and --compare instead")}
	}
	if r.old != "" && r.createRoom {
		return nil, usageError{errors.New("--create-room cannot be combined with --compare: create the room on both servers, and pass --set room=NAME")}
	}
	if r.old != "" && r.failFast {
		return nil, usageError{errors.New("--fail-fast cannot be combined with --compare, because both servers must play the whole transcript")}
	}
	var all []replay.World
	for _, address := range []string{r.address, r.old} {
		if address == "" {
			continue
		}
		s := r.targetServer
		s.address = address
		w, err := s.world()
		if err == nil {
			err = s.checkReachable(c, w)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	return all, r.reachTCP(c)
}

func (r *replayer) playScript(ctx context.Context, s *transcript.Script, worlds []replay.World, o replay.Options) *replay.Report {
	reports := make([]*replay.Report, len(worlds))
	for i, w := range worlds {
		reports[i] = playTranscript(ctx, s, w, r.timeout, o)
		o.Nodes = nil // they belong to the first server
	}
	if len(reports) == 2 {
		return report.Compare(reports[1], reports[0])
	}
	return reports[0]
}

// playTranscript replays one transcript, with real media.
func playTranscript(ctx context.Context, s *transcript.Script, w replay.World, limit time.Duration, o replay.Options) *replay.Report {
	length := replay.ClockTime(s)
	if o.Pace {
		length = max(length, replay.PacedTime(s))
	}
	ctx, cancel := context.WithTimeout(ctx, limit+length)
	defer cancel()
	o.Framer = framer(s.Dialect)
	return media.Try(ctx, s, w, o)
}

// playAll calls play for the indexes below n, up to --jobs concurrently.
func (r *replayer) playAll(ctx context.Context, n int, play func(i int)) {
	slots := make(chan struct{}, max(1, r.jobs))
	var workers sync.WaitGroup
	for i := range n {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		workers.Go(func() {
			play(i)
			<-slots
		})
	}
	workers.Wait()
}

// textFormat returns the format of the text report: coloured and side by side on a terminal.
func textFormat(c *cobra.Command) report.Text {
	t := report.Text{Clean: func(s string) string { return escapeControl(s, "") }}
	f, ok := unescaped(c.OutOrStdout()).(*os.File)
	if !ok {
		return t
	}
	if info, err := f.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 || os.Getenv("TERM") == "dumb" {
		return t
	}
	t.Colour = os.Getenv("NO_COLOR") == ""
	t.Width = terminalWidth(f)
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil {
		t.Width = n
	}
	return t
}

// unescaped returns the writer beneath an escapingWriter, for text that is already escaped and has its own colour
// codes.
func unescaped(w io.Writer) io.Writer {
	if p, ok := w.(escapingWriter); ok {
		return p.to
	}
	return w
}
