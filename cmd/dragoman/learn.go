package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

// learner implements "dragoman learn", which finds the parts of a transcript that vary between runs.
type learner struct {
	targetServer
	playOptions
	runs    int
	timeout time.Duration
	secrets string
	set     []string
}

func learnCommand() *cobra.Command {
	var l learner
	c := &cobra.Command{
		Use: "learn FILE…", Short: "Mark the parts of a transcript that vary between runs", Args: cobra.MinimumNArgs(1),
		Long: "Replays each transcript against the server that it was recorded from, until no new differences\n" +
			"appear, and updates the file: IDs, including short ones, become captured variables, and other values\n" +
			"and frame orders that vary are no longer checked. \"dragoman replay\" then requires everything else,\n" +
			"including the order of frames, from another server. Run this while the old server is still available.\n" +
			"The recording is kept as FILE.orig. If the server refuses a request, hangs up, sends no media or always\n" +
			"differs from the recording, the command fails and leaves the file unchanged.",
		Example: "  dragoman learn recorded/*.jsonl --target wss://old.example",
	}
	f := c.Flags()
	l.targetFlag(c, "URL of the recorded server: http, https, ws or wss; tcp or tls for asn over plain TCP")
	f.IntVar(&l.runs, "runs", 3, "number of consecutive runs that must find no new difference")
	f.DurationVar(&l.timeout, "timeout", defaultReplayTimeout, "timeout of one run")
	f.StringVar(&l.secrets, "secrets", "", "file with the values of secrets, as written by record --secrets")
	f.StringArrayVar(&l.set, "set", nil, "set a transcript variable, such as room1=team, or a password as account:NAME=PASSWORD; may be repeated")
	l.addTLSFlags(c)
	l.tcpFlag(c)
	l.addPlayFlags(c)
	requireFlags(c, "target")
	c.RunE = func(c *cobra.Command, args []string) error { return l.run(c, args) }
	return c
}

func (l *learner) run(c *cobra.Command, args []string) error {
	files, err := transcriptFiles(args)
	if err != nil {
		return err
	}
	values, err := readVariables(l.secrets, l.set)
	if err = errors.Join(err, l.loadKey(), l.readTargets()); err != nil {
		return err
	}
	accepted, err := l.accepted()
	if err != nil {
		return err
	}
	world, err := l.world()
	if err == nil {
		err = errors.Join(l.checkReachable(c, world), l.reachTCP(c))
	}
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	for _, name := range files {
		script, err := l.load(c, name, values)
		if err != nil {
			return err
		}
		given, err := l.options(c, &l.targetServer, script, values)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		run := 0
		lesson, err := replay.Learn(ctx, script, max(1, l.runs), func(ctx context.Context, s *transcript.Script, o replay.Options) *replay.Report {
			run++
			o.Values, o.TCP, o.Sign, o.Nodes, o.Admin = values, l.tcp, l.sign, given.Nodes, given.Admin
			o.Progress = func(text string) { printProgress(c, name, text) }
			o.Progress(fmt.Sprintf("run %d", run))
			r := playTranscript(ctx, s, world, l.timeout, o)
			report.Accept(accepted, r)
			return r
		})
		if err != nil {
			return errors.Join(errors.New(name+" was not changed"), err)
		}
		if err := saveLesson(c, name, lesson, script.Learned == 0); err != nil {
			return err
		}
	}
	return nil
}

// saveLesson replaces a transcript file, and lists the changes. It keeps a copy of a file that has not been learned before.
func saveLesson(c *cobra.Command, name string, lesson *replay.Lesson, isOriginal bool) error {
	if isOriginal {
		if err := replaceFile(name+".orig", func(w io.Writer) error { return copyFileTo(w, name) }); err != nil {
			return err
		}
	}
	if err := replaceFile(name, lesson.Script.Write); err != nil {
		return err
	}
	c.Printf("%s: after %d runs, %d IDs, %d varying values, %d unordered frames, %d steps dropped\n",
		name, lesson.Runs, lesson.IDs, lesson.Free, lesson.Orders, lesson.Unsure)
	for _, note := range lesson.Notes {
		c.Println("  " + escapeControl(note, ""))
	}
	if isOriginal {
		c.Printf("kept the original as %s.orig\n", name)
	}
	return nil
}

func copyFileTo(w io.Writer, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return errors.Join(err, f.Close())
}

// replaceFile replaces a file atomically. Only the user can read the new one.
func replaceFile(name string, write func(io.Writer) error) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".transcript-*")
	if err != nil {
		return err
	}
	err = errors.Join(write(f), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
