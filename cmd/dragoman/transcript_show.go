package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/listing"
)

func transcriptCommand() *cobra.Command {
	c := &cobra.Command{Use: "transcript", Short: "Read transcripts"}
	c.AddCommand(transcriptShowCommand())
	return c
}

// transcriptShower implements "dragoman transcript show".
type transcriptShower struct {
	client  string
	page    pageOption
	options listing.Options
}

func transcriptShowCommand() *cobra.Command {
	s := transcriptShower{options: listingOptions()}
	c := &cobra.Command{
		Use: "show FILE", Short: "Print who did what in a transcript, or write it as a sequence diagram", Args: cobra.ExactArgs(1),
		Long: "Prints the steps of a transcript in order, with names instead of IDs. The effects of an action are\n" +
			"indented below it. Routine signalling is left out unless --all is set.",
		Example: "  dragoman transcript show team.jsonl\n" +
			"  dragoman transcript show team.jsonl --client Ben --all --frames\n" +
			"  dragoman transcript show team.jsonl --html team.html",
	}
	f := c.Flags()
	f.StringVar(&s.client, "client", "", "show only the steps of this client")
	f.BoolVar(&s.options.All, "all", false, "show every step, including routine signalling")
	f.BoolVar(&s.options.Frames, "frames", false, "print each step's frame as JSON")
	f.StringVar(&s.page.name, "html", "", "write a page with a sequence diagram to this file, instead of printing the steps")
	c.RunE = func(c *cobra.Command, args []string) error { return s.run(c, args[0]) }
	return c
}

func (s *transcriptShower) run(c *cobra.Command, name string) error {
	script, err := transcript.Load(name)
	if err != nil {
		return err
	}
	if isSameFile(name, s.page.name) {
		return usageError{errors.New("--html names the transcript itself: choose another file")}
	}
	if err := script.Check(); err != nil {
		c.PrintErrln(escapeControl(fmt.Sprintf("warning: %s cannot be replayed: %v", name, err), ""))
	}
	l := listing.New(name, script)
	if c.Flags().Changed("client") {
		if err := l.LimitTo(s.client); err != nil {
			return usageError{fmt.Errorf("%s: %w", name, err)}
		}
	}
	if s.page.name == "" {
		return l.WriteText(unescaped(c.OutOrStdout()), s.options)
	}
	if err := s.page.prepare(); err != nil {
		return err
	}
	return s.page.create(c, func(w io.Writer) error { return l.WritePage(w, s.options) })
}

func listingOptions() listing.Options {
	return listing.Options{Clean: func(s string) string { return escapeControl(s, "") }}
}
