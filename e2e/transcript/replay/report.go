package replay

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
)

// Problem names a difference that disrupts a meeting.
type Problem string

// The problems.
const (
	Refused    Problem = "refused" // an error instead of the expected response
	ExtraError Problem = "unexpected error"
	HangUp     Problem = "hang-up" // the server ends a call, a membership or a connection
	Duplicate  Problem = "duplicate"
	NoMedia    Problem = "no media"

	ExtraParticipant Problem = "extra participant" // one who is not in the script joins, and stays
	Leak             Problem = "leak"              // a client receives chat, a list or votes that it must not see, or muted audio
	Promotion        Problem = "promotion"         // a participant becomes a moderator
	Waiting          Problem = "waiting room"      // a client waits for an admission that the script does not have
	Unplayed         Problem = "not played"        // a step could not be played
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
	// Minor marks harmless extra frames or fields, and changes to an order that is not guaranteed.
	Minor bool `json:"minor,omitempty"`
	// Accepted is the reason why the user accepts this difference; empty if it is not accepted.
	Accepted string `json:"accepted,omitempty"`
	// Problem is empty if the effect of the difference is unknown.
	Problem Problem `json:"problem,omitempty"`
	// In a meeting, Dialect is that of Who, and Cause is the action that should have had, or had, the effect.
	Dialect string `json:"dialect,omitempty"`
	Cause   string `json:"cause,omitempty"`
	// Arrived holds whole frames, as JSON if possible and without secrets: the one that differs or is unexpected, or those
	// that the client received instead of a missing one.
	Arrived []string `json:"arrived,omitempty"`
	// Follows is set if the difference is probably a result of an earlier one.
	Follows bool `json:"follows,omitempty"`

	about, text string // the participant or the chat message concerned, for finding the cause
	setting     bool   // the state of the room differs, which affects all clients
	lateCause   string // the reason of a failed handshake or a close, which the replay reports after the differences that it causes

	frames []*receivedFrame // the source of Arrived

	gap *Gap // the missing packets of a connected peer connection
}

// Client returns Who, in a meeting with its dialect.
func (f *Finding) Client() string {
	if f.Dialect == "" {
		return f.Who
	}
	return f.Who + " (" + f.Dialect + ")"
}

// Counts reports whether the finding fails the transcript: it is neither minor nor accepted.
func (f *Finding) Counts() bool { return !f.Minor && f.Accepted == "" }

// Report is the result of Try.
type Report struct {
	Script   *transcript.Script
	Findings []Finding
	// Untried lists the lines of steps that were skipped because their connection was closed, or an ID that
	// they need was never received, or the replay has stopped. The first is a finding, unless the replay fails anyway.
	Untried []int
	// Optional lists the lines of steps that the timing of this run has made pointless, such as a request that the
	// server's close has overtaken. They are no differences.
	Optional []int
	// Unset lists the secrets that had no value. Their names were sent instead.
	Unset []string
	// Hints names likely causes of the findings, such as a generated name in a refused request.
	Hints []string
	// Err is the reason why the script was not played to the end, such as an unreachable server or a timeout.
	Err  error
	Took time.Duration
	// Timings holds the times that the server took for the clients.
	Timings Timings

	vars  transcript.Vars
	heard map[int][]any // received messages by step line; nil unless Options.keep is set

	heardAt   map[int]time.Time  // when the messages in heard were consumed
	generated []*transcript.Step // the "fresh" steps whose value was generated
	stopped   bool               // a refusal has ended the run

	untriedReason string // of the first line in Untried

	neededType string // the Spreed room type with which WithRoomType starts again
}

// storeReceived stores the message received for a step.
func (r *Report) storeReceived(s *transcript.Step, v any) {
	if r.heard != nil {
		r.heard[s.Line], r.heardAt[s.Line] = append(r.heard[s.Line], v), time.Now()
	}
}

// Same reports whether the server behaved as the script requires.
func (r *Report) Same() bool {
	return r.Err == nil && !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Counts() })
}

// First returns the first difference that fails the transcript, or nil.
func (r *Report) First() *Finding {
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Counts() {
			return f
		}
	}
	return nil
}

// Failure returns the first difference in the form that Play uses, or nil.
func (r *Report) Failure() error {
	if r.Err != nil {
		return r.Err
	}
	if f := r.First(); f != nil {
		return r.failureOf(f)
	}
	return nil
}

func (r *Report) failureOf(f *Finding) *Failure {
	what := fmt.Sprintf("%s: %s", cmp.Or(string(f.Problem), string(f.Kind)), f.Frame)
	switch {
	case f.Want != "" && f.Got != "":
		what += ": want " + f.Want + ", got " + f.Got
	case f.Want != "":
		what += ": want " + f.Want
	case f.Got != "":
		what += ": " + f.Got
	}
	if f.Cause != "" {
		what += ", after " + f.Cause
	}
	return &Failure{Title: r.Script.Title, Line: f.Line, Who: f.Client(), What: what, Differences: f.Differences}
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
