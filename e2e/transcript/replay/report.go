package replay

import (
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
)

// Finding is one difference between a server's behaviour and a script.
type Finding struct {
	Kind  transcript.Kind `json:"kind"`
	Line  int             `json:"line"` // line of the step; for an unexpected frame, of the step being played
	Who   string          `json:"who,omitempty"`
	Frame string          `json:"frame,omitempty"` // the type of the message, or method and path of a request
	Want  string          `json:"want,omitempty"`
	Got   string          `json:"got,omitempty"`
	// Differences lists the fields in which a message differs.
	Differences []transcript.Difference `json:"differences,omitempty"`
	// Minor marks extra frames or fields, and changes to an order that is not guaranteed.
	Minor bool `json:"minor,omitempty"`
	// Accepted is the reason why the user accepts this difference; empty if it is not accepted.
	Accepted string `json:"accepted,omitempty"`
}

// Counts reports whether the finding fails the transcript: it is neither minor nor accepted.
func (f *Finding) Counts() bool { return !f.Minor && f.Accepted == "" }

// Report is the result of Try.
type Report struct {
	Script   *transcript.Script
	Findings []Finding
	// Untried lists the lines of steps that were skipped because of an earlier difference: their connection was
	// closed, or an ID that they need was never received.
	Untried []int
	// Unset lists the secrets that had no value. Their names were sent instead.
	Unset []string
	// Err is the reason why the script was not played to the end, such as an unreachable server or a timeout.
	Err  error
	Took time.Duration

	vars  transcript.Vars
	heard map[int][]any // received messages by step line; nil unless Options.keep is set
}

// storeReceived stores the message received for a step.
func (r *Report) storeReceived(s *transcript.Step, v any) {
	if r.heard != nil {
		r.heard[s.Line] = append(r.heard[s.Line], v)
	}
}

// Same reports whether the server behaved as the script requires.
func (r *Report) Same() bool {
	return r.Err == nil && !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Counts() })
}

// Failure returns the first difference in the form that Play uses, or nil.
func (r *Report) Failure() error {
	if r.Err != nil {
		return r.Err
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		if !f.Counts() {
			continue
		}
		what := fmt.Sprintf("%s: %s", f.Kind, f.Frame)
		if f.Got != "" {
			what += ": want " + f.Want + ", got " + f.Got
		} else if f.Want != "" {
			what += ": want " + f.Want
		}
		return &Failure{Title: r.Script.Title, Line: f.Line, Who: f.Who, What: what, Differences: f.Differences}
	}
	return nil
}

// classifyDiffs returns the Kind of a message with these differences. The message is minor if it only has
// additional fields.
func classifyDiffs(diffs []transcript.Difference) (kind transcript.Kind, minor bool) {
	has := func(k transcript.Kind) bool {
		return slices.ContainsFunc(diffs, func(d transcript.Difference) bool { return d.Kind == k })
	}
	switch {
	case has(transcript.Changed), has(""):
		return transcript.Changed, false
	case has(transcript.Absent):
		return transcript.Absent, false
	}
	return transcript.Additional, true
}
