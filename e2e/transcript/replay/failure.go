package replay

import (
	"fmt"
	"strings"

	"dragoman/dialects/transcript"
)

// Failure describes a step whose result differs from the script.
type Failure struct {
	Title       string // of the script
	Line        int    // line of the step; 0 means after the last step
	Who         string // the step's client; may be empty
	What        string // description of the failure
	Differences []transcript.Difference
	Frames      []string // the connection's last frames: "> " sent, "< " received
	Waiting     []string // frames received but not yet consumed by a step

	refused bool // the server responded with an HTTP error instead of success
	status  int  // of that response

	received []*receivedFrame // the response, for Finding.Arrived
}

// Error returns a multi-line description.
func (f *Failure) Error() string {
	var b strings.Builder
	where := "at the end"
	if f.Line > 0 {
		where = fmt.Sprintf("line %d", f.Line)
	}
	fmt.Fprintf(&b, "%s: ", where)
	if f.Who != "" {
		fmt.Fprintf(&b, "%s: ", f.Who)
	}
	b.WriteString(f.What)
	for _, d := range f.Differences {
		fmt.Fprintf(&b, "\n  %s\n    want %s\n    got  %s", d.Path, d.Want, d.Got)
	}
	lines := func(head string, frames []string) {
		if len(frames) > 0 {
			fmt.Fprintf(&b, "\n  %s\n    %s", head, strings.Join(frames, "\n    "))
		}
	}
	lines("last frames", f.Frames)
	lines("unconsumed frames", f.Waiting)
	fmt.Fprintf(&b, "\n  in transcript %q", f.Title)
	return b.String()
}

// failf creates a Failure without a location, which Play adds.
func failf(format string, args ...any) *Failure {
	return &Failure{What: fmt.Sprintf(format, args...)}
}
