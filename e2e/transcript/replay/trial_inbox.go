package replay

import (
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/transport"
)

// maxWaiting bounds the unconsumed frames of a connection. The oldest are reported and dropped.
const maxWaiting = 1000

// trialConn is the receive state of one connection during a trial.
type trialConn struct {
	who            string
	c              *conn
	quirks         *quirks.Dialect
	over           bool // reading has ended
	count          int
	beforeRequest  int              // the value of count at the latest action of any client
	consumed       int              // the highest position that a step has consumed
	waiting        []*receivedFrame // received but not yet consumed by a step
	last           *receivedFrame   // the latest frame that a step has consumed
	lines          map[string]*receivedFrame
	overdue        []overdueStep
	ignorePatterns []any             // patterns of frames to ignore
	replies        []transcript.Step // the "answer" steps in effect
	dialled        *transcript.Step
	hasSent        bool // the client has sent a message
	noPongs        bool // the server does not answer pings

	offers   []sentOffer     // oldest first
	contents map[string]bool // the contentKey of each consumed frame
	leaving  time.Time       // from when hang-ups may be absent from the recording; zero if not yet
	refused  bool            // the last consumed frame was a refusal
	hungUp   bool            // the server has closed the connection unexpectedly
	cutOff   bool            // the connection has ended before a frame whose absence fails the transcript

	// Only a LiveKit client has the following.
	view    *lkview.View
	session Session                   // nil once it is closed or resumed by another connection
	states  map[string]*receivedFrame // the last consumed frame of each quirks.Frame.State

	// Only a client of a meeting has the following, and states.
	opened     time.Time
	facts      *quirks.View
	polls      map[string]*transcript.Step // the last request of each kind that reads state
	calls      map[string]transcript.Wish  // the client's offers, by the ID of the callee
	replaced   bool                        // a later connection has resumed this one
	yielded    map[string]bool             // the calls whose answer no step has expected yet; true if yieldCall has answered
	received   map[string]int              // how often each chat text has arrived
	streams    k3kStreams
	encoding   string  // of the last message sent
	left       bool    // that message was a request to leave
	joinedAt   float64 // the recorded time of the client's first state
	missed     bool    // an expectation has timed out
	waitsSince int     // index of the step at which the client has entered the waiting room; 0 if it does not wait
}

// canPlay reports whether the connection is open, or the step also applies after the server has closed it.
func (e *trialConn) canPlay(s *transcript.Step) bool {
	switch kind := transcript.StepKind(s); {
	case e.c.Over:
		return false
	case kind == "ignore", kind == "close":
		leaves := !e.leaving.IsZero() || e.view != nil && e.view.Left
		return !e.over || leaves && !e.cutOff
	default:
		return !e.over || kind == "hear" || kind == "closed"
	}
}

// receivedFrame is one frame from the server.
type receivedFrame struct {
	transport.Message
	quirks.Frame
	n     int // position on its connection, from 1
	line  int // line of the step that consumed it
	value any // decoded
	bad   error
	idle  bool // ignored unless a step expects it

	decoded bool // the value is a message of a view, and Data is the frame that caused it
	implied bool // the next frame was expected and has the same effect
}

// String returns the frame in short form, as JSON if possible.
func (x *receivedFrame) String() string {
	if x.decoded {
		return transcript.Show(x.value)
	}
	return x.Message.String()
}

// overdueStep is a step whose frame did not arrive in time.
type overdueStep struct {
	step    *transcript.Step
	finding int // index in Report.Findings
	since   time.Time
}

func (x *receivedFrame) name() string { return frameName(x.Frame, x.Type == websocket.BinaryMessage) }

// frameName returns the name under which a frame is reported.
func frameName(f quirks.Frame, binary bool) string {
	switch {
	case f.Name != "":
		return f.Name
	case binary:
		return "a binary frame"
	}
	return "a frame"
}

// stepPattern returns the step's expected payload in the form used for matching.
func stepPattern(s *transcript.Step) any {
	switch {
	case s.Text.Set:
		return s.Text.V
	case s.Binary != nil:
		return string(s.Binary)
	}
	return s.Msg.V
}

// payloadFor returns the value to compare with a step's pattern. ok is false if the frame has the wrong type or
// cannot be decoded.
func (x *receivedFrame) payloadFor(s *transcript.Step) (v any, ok bool) {
	switch {
	case s.Text.Set:
		return string(x.Data), x.Type == websocket.TextMessage
	case s.Binary != nil:
		return string(x.Data), x.Type == websocket.BinaryMessage
	}
	return x.value, x.bad == nil
}

// compare returns how a frame differs from a step's pattern. It captures nothing.
func (t *trial) compare(s *transcript.Step, x *receivedFrame) []transcript.Difference {
	v, ok := x.payloadFor(s)
	switch {
	case !ok, t.meeting != nil && t.isOfOther(s, x):
		return []transcript.Difference{{Path: "$", Want: transcript.Show(stepPattern(s)), Got: x.String(), Kind: transcript.Changed}}
	case s.Binary != nil:
		if v != stepPattern(s) {
			return []transcript.Difference{{Path: "$", Want: transport.Message{Type: websocket.BinaryMessage, Data: s.Binary}.String(), Got: x.String(), Kind: transcript.Changed}}
		}
		return nil
	}
	return ignoreUploadChoice(s, transcript.MatchDryRun(stepPattern(s), v, t.vars, x.At))
}

// hasMajorDiff reports whether there are differences other than additional fields.
func hasMajorDiff(diffs []transcript.Difference) bool {
	_, minor := classifyDiffs(diffs)
	return len(diffs) > 0 && !minor
}

// findMatch returns the index of the first waiting frame at or after from that matches a step, or -1.
func (t *trial) findMatch(e *trialConn, s *transcript.Step, from int) int {
	spare := -1
	for i := max(from, 0); i < len(e.waiting); i++ {
		switch diffs := t.compare(s, e.waiting[i]); {
		case len(diffs) == 0:
			return i
		case spare < 0 && !hasMajorDiff(diffs):
			spare = i // has additional fields; used if there is no exact match
		}
	}
	return spare
}

// findClosest returns the index of the best candidate when no frame matches, or -1: a frame of the same type, with
// the fewest differences, that no later step expects.
func (t *trial) findClosest(e *trialConn, s *transcript.Step) int {
	best, fewest := -1, transcript.MaxDiffs+1
	want := e.quirks.Frame(resolve(stepPattern(s), t.vars)).Kind
	for i, x := range e.waiting {
		if _, ok := x.payloadFor(s); !ok || x.Kind != want {
			continue
		}
		if n := len(t.compare(s, x)); n < fewest && !t.expectedLater(e, x) {
			best, fewest = i, n
		}
	}
	return best
}

// lookahead is the number of later steps that are searched.
const lookahead = 100

// upcomingFrames returns the steps within lookahead that expect a frame on a connection.
func (t *trial) upcomingFrames(e *trialConn) (found []*transcript.Step) {
	steps := t.script.Steps[min(t.at+1, len(t.script.Steps)):]
	for i := range steps[:min(lookahead, len(steps))] {
		if s := &steps[i]; s.Who == e.who && transcript.StepKind(s) == "hear" {
			found = append(found, s)
		}
	}
	return found
}

// expectedLater reports whether a later step expects a frame.
func (t *trial) expectedLater(e *trialConn, x *receivedFrame) bool {
	for _, s := range t.upcomingFrames(e) {
		for _, one := range splitAnyOrder(s) {
			if diffs := t.compare(&one, x); !hasMajorDiff(diffs) && (t.meeting == nil || !isRefusal(&one, x, diffs)) {
				return true
			}
		}
	}
	return false
}

// splitAnyOrder returns one step for each frame of "any_order", or else the step itself.
func splitAnyOrder(s *transcript.Step) []transcript.Step {
	if s.AnyOrder == nil {
		return []transcript.Step{*s}
	}
	all := make([]transcript.Step, len(s.AnyOrder))
	for i, v := range s.AnyOrder {
		all[i] = *s
		all[i].AnyOrder, all[i].Msg, all[i].Free = nil, v, true
	}
	return all
}

// resolve substitutes the defined variables in a pattern.
func resolve(v any, known transcript.Vars) any {
	if p, ok := transcript.AsMatcher(v); ok {
		if name, ok := p["$ref"]; ok && len(p) == 1 {
			if value, err := known.Get(transcript.Stringify(name)); err == nil {
				return value
			}
		}
		return v
	}
	switch v := v.(type) {
	case string:
		if text, err := known.Expand(v); err == nil {
			return text
		}
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			out[k] = resolve(x, known)
		}
		return out
	}
	return v
}
