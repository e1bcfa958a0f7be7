package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/e2e/transcript"
)

// learner is the command that finds out what a server does differently each time.
type learner struct {
	server
	runs    int
	timeout time.Duration
	secrets string
	set     []string
}

func learnCommand() *cobra.Command {
	var l learner
	c := &cobra.Command{
		Use: "learn FILE…", Short: "Find out what in a transcript differs from time to time", Args: cobra.MinimumNArgs(1),
		Long: "Plays each transcript against the server that it was recorded of, until nothing new differs,\n" +
			"and writes into the file what that has shown: ids, also short ones, are remembered, other\n" +
			"values and orders that change are free. What is left is what the server always does; replay\n" +
			"demands it from another one, the order of frames as well. Do this while there is an old server.",
		Example: "  dragoman learn recorded/*.jsonl --target wss://old.example",
	}
	f := c.Flags()
	f.StringVar(&l.address, "target", "", "the server that the transcript is of: http, https, ws or wss; tcp or tls for asn's plain TCP")
	f.IntVar(&l.runs, "runs", 3, "how many runs in a row have to find nothing new")
	f.DurationVar(&l.timeout, "timeout", once, "how long one run may take")
	f.StringVar(&l.secrets, "secrets", "", "file with the values of secrets, as record --secrets writes it")
	f.StringArrayVar(&l.set, "set", nil, "the value of one name in the transcripts, like room1=team")
	l.flags(c)
	l.tcpFlag(c)
	require(c, "target")
	c.RunE = func(c *cobra.Command, args []string) error { return l.run(c, args) }
	return c
}

func (l *learner) run(c *cobra.Command, args []string) error {
	files, err := transcripts(args)
	if err != nil {
		return err
	}
	values, err := secrets(l.secrets, l.set)
	if err != nil {
		return err
	}
	world, err := l.world()
	if err == nil {
		err = errors.Join(l.reach(c, world), l.reachTCP(c))
	}
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	for _, name := range files {
		script, err := transcript.Load(name)
		if err != nil {
			return err
		}
		lesson, err := transcript.Learn(ctx, script, max(1, l.runs), func(ctx context.Context, s *transcript.Script, o transcript.Options) *transcript.Report {
			o.Values, o.TCP = values, l.tcp
			return played(ctx, s, world, l.timeout, o)
		})
		if err != nil {
			return errors.Join(errors.New(name+" is as it was"), err)
		}
		if err := replace(name, lesson.Script); err != nil {
			return err
		}
		c.Printf("%s: after %d runs, %d ids, %d values that differ, %d frames without an order, %d steps dropped\n",
			name, lesson.Runs, lesson.IDs, lesson.Free, lesson.Orders, lesson.Unsure)
	}
	return nil
}

// replace writes a transcript in the place of another one, which stays if that fails.
func replace(name string, s *transcript.Script) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".learn-*")
	if err != nil {
		return err
	}
	err = errors.Join(s.Write(f), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
