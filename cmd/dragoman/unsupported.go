package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/config/textfile"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
	"dragoman/dialects/transcript/unsupported"
)

// maxCaptureSize is the size of the largest transcript or HAR file that is checked, in bytes.
const maxCaptureSize = 256 << 20

// unsupportedOptions are the flags of the command unsupported.
type unsupportedOptions struct {
	output, dialect string
	httpOnly        bool
}

func unsupportedCommand() *cobra.Command {
	var o unsupportedOptions
	c := &cobra.Command{
		Use: "unsupported [FILE…]", Short: "List the clients' requests that Dragoman does not support", Args: cobra.ArbitraryArgs,
		Long: "Without files, lists the requests that the nodes have refused as unknown or unsupported since they started.\n" +
			"With transcripts or HAR files, checks their requests without connecting to a server, and exits with 1\n" +
			"if a request is unsupported or a file has no signalling.",
		Example: "  dragoman unsupported\n  dragoman unsupported meeting.har meeting.jsonl",
	}
	node := nodeFlags(c)
	outputFlag(c, &o.output)
	c.Flags().StringVar(&o.dialect, "dialect", "", "list only this dialect, and assume it for files that do not name one")
	c.Flags().BoolVar(&o.httpOnly, "http-only", false, "accept files without WebSocket frames")
	c.RunE = func(c *cobra.Command, files []string) error {
		if _, err := findDialects(o.dialect); err != nil {
			return usageError{err}
		}
		if len(files) > 0 {
			return o.checkFiles(c, files)
		}
		client, err := node.client()
		if err != nil {
			return err
		}
		report, err := client.Unsupported(c.Context())
		if err != nil {
			return err
		}
		warnOfUnanswered(c, report.Unanswered)
		report.Requests = slices.DeleteFunc(report.Requests, func(r admin.UnsupportedRequest) bool { return o.dialect != "" && r.Dialect != o.dialect })
		return o.writeReport(c, report)
	}
	return c
}

// findDialects returns the dialect with a name, or all dialects for "".
func findDialects(name string) (found []dialects.Dialect, err error) {
	var names []string
	for _, entry := range all.List() {
		d := entry.New()
		names = append(names, d.Name())
		if name == "" || name == d.Name() {
			found = append(found, d)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("unknown dialect %.40q: expected one of %s", name, strings.Join(names, ", "))
	}
	return found, nil
}

func (o unsupportedOptions) checkFiles(c *cobra.Command, files []string) error {
	checkers, err := findDialects(o.dialect)
	if err != nil {
		return err
	}
	var list unsupported.List
	var problems []error
	for _, name := range files {
		capture, err := readCapture(name)
		if err != nil {
			return fmt.Errorf("cannot check %s: %w", name, err)
		}
		capture.Dialect = cmp.Or(capture.Dialect, o.dialect)
		n := capture.Check(checkers, &list)
		c.PrintErrf("%s: frames checked: %d, HTTP requests checked: %d, WebSockets of no known dialect: %d\n", name, n.Frames, n.HTTPRequests, n.UnknownSockets)
		if capture.Omitted > 0 {
			problems = append(problems, fmt.Errorf("%s lacks %d binary frames that the recorder could not decode; they are probably unsupported", name, capture.Omitted))
		}
		if err := o.checkCoverage(n); err != nil {
			problems = append(problems, fmt.Errorf("%s %w", name, err))
		}
	}
	report := list.Report()
	if len(report.Requests) > 0 {
		problems = append(problems, errors.New("the files contain unsupported requests"))
	}
	return cmp.Or(o.writeReport(c, report), errors.Join(problems...))
}

// checkCoverage fails if an empty report would prove nothing about a file.
func (o unsupportedOptions) checkCoverage(n unsupported.Coverage) error {
	switch {
	case n.Frames > 0 || o.httpOnly && n.HTTPRequests > 0:
		return nil
	case n.UnknownSockets > 0 || o.httpOnly:
		return errors.New("has no signalling of a known dialect: name the dialect with --dialect")
	}
	return errors.New("has no WebSocket frames, so its signalling was not checked. Firefox does not save frames: " +
		"use Chromium, and open its Network panel before joining. --http-only accepts the file")
}

func readCapture(name string) (*unsupported.Capture, error) {
	data, err := textfile.ReadBytes(name, maxCaptureSize)
	if _, tooLarge := errors.AsType[*textfile.TooLargeError](err); tooLarge {
		return nil, fmt.Errorf("the file is larger than %d MiB: record a shorter meeting", maxCaptureSize>>20)
	}
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(data)
	if strings.HasPrefix(text, "\x1f\x8b") || strings.HasPrefix(text, "PK\x03\x04") {
		return nil, errors.New("the file is compressed: unpack it first")
	}
	if err != nil {
		return nil, describeEncoding(text, err)
	}
	return unsupported.Parse(strings.TrimRightFunc(text, isBlank))
}

func (o unsupportedOptions) writeReport(c *cobra.Command, report admin.UnsupportedReport) error {
	if report.Evicted > 0 {
		c.PrintErrf("the list is limited to %d entries per dialect and node; older requests that are not shown: %d\n", unsupported.MaxEntries, report.Evicted)
	}
	return writeOutput(c, o.output, report, func(t *table) {
		t.row("DIALECT", "REQUEST", "COUNT", "USER AGENT")
		for _, r := range report.Requests {
			t.row(r.Dialect, r.Name, strconv.FormatInt(r.Count, 10), cmp.Or(r.UserAgent, "-"))
		}
	})
}
