package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dragoman/e2e/transcript/listing"
	"dragoman/e2e/transcript/report"
)

// pageOption implements the flag --html.
type pageOption struct{ name string }

func (p *pageOption) addFlag(c *cobra.Command) {
	c.Flags().StringVar(&p.name, "html", "", "write the results to this file as a page with a sequence diagram of each transcript")
}

// prepare checks that the page can be written.
func (p *pageOption) prepare() error {
	if p.name == "" {
		return nil
	}
	if filepath.Ext(p.name) == ".jsonl" { // as in "replay --html *.jsonl"
		return usageError{fmt.Errorf("invalid --html %q: expected the name of the page to write, not of a transcript", p.name)}
	}
	return prepareReport(p.name)
}

// write writes the page of a replay, if the flag is set.
func (p *pageOption) write(c *cobra.Command, results []report.Result) error {
	if p.name == "" {
		return nil
	}
	old, _ := c.Flags().GetString("compare")
	replays := make([]listing.Replay, len(results))
	for i, r := range results {
		replays[i] = listing.Replay{File: r.Name, Report: r.Report, Unplayed: errors.As(r.Err, &unplayedError{}), Compared: old != ""}
	}
	return p.create(c, func(w io.Writer) error { return listing.WriteReport(w, replays, listingOptions()) })
}

// create writes the file. Like a transcript, it has participants' names, so only the user can read it.
func (p *pageOption) create(c *cobra.Command, write func(io.Writer) error) error {
	f, err := os.OpenFile(p.name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		_ = f.Chmod(0o600) // fails for an existing file of another user, who has chosen its mode
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return err
	}
	c.PrintErrln("wrote " + escapeControl(p.name, ""))
	return nil
}
