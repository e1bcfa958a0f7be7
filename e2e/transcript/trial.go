package transcript

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/e2e/transcript/habits"
)

const (
	patience = 15 * time.Second // for a frame whose step has no "within"
	second   = time.Second      // for one of a kind that was missing before, and for a better one than one that differs
	pauses   = 2 * time.Second  // a recorded pause of this length may matter, a shorter one does not
)

// Options say how a script is tried.
type Options struct {
	// Values are what the names mean that "fresh" and "secret" steps declare, where it is
	// not to be made up.
	Values map[string]string
	// Strict takes it for a difference, too, that the server says more than the script wants,
	// or that frames that do not belong together change places.
	Strict bool
	// Pace keeps all recorded pauses. Otherwise only those are kept after which the server
	// refused something.
	Pace bool
	// Codecs are the encodings of messages that are binary, by name.
	Codecs map[string]Codec
	// Framer delimits the messages of connections by plain TCP; nil: the dialect has none.
	Framer dialects.Framer
	// TCP is where those connections go; nil: to the world of the script.
	TCP World

	keep bool // what was heard is kept for Learn
}

// Codec is an encoding of messages. It is asked about the frames of a connection in their
// order.
type Codec interface {
	Encode(who string, msg any) ([]byte, error)
	Decode(who string, data []byte) (msg any, err error)
}

// trial plays a script to its end, whatever differs.
type trial struct {
	player
	Options
	habits *habits.Dialect
	report *Report
	ears   map[string]*ear
	inbox  chan event
	quit   chan struct{}
	at     int             // index of the step that is played
	rare   map[string]bool // kinds of frames that were missing

	unread     *ear    // who has said something last that the server may not have read yet
	negotiated float64 // when clients last said something of their media, as it was recorded; 0: never
}

// Try plays a script in a world. Unlike Play it goes on when something differs, and
// reports everything: what is missing, what is changed, what came in another order or too
// late, and what a server says beyond the script.
func Try(ctx context.Context, s *Script, w World, o Options) *Report {
	begin := time.Now()
	t := &trial{
		player: *newPlayer(s, w), Options: o, habits: habits.Of(s.Dialect), report: &Report{Script: s},
		ears: map[string]*ear{}, inbox: make(chan event, queued), quit: make(chan struct{}), rare: map[string]bool{},
	}
	t.codecs, t.framer, t.tcp = o.Codecs, o.Framer, o.TCP
	t.report.vars = t.vars
	if o.keep {
		t.report.heard = map[int][]any{}
		t.fetched = t.report.keep
	}
	defer func() {
		close(t.quit)
		t.end()
		t.report.Took = time.Since(begin)
	}()
	if t.report.Err = t.able(); t.report.Err != nil {
		return t.report
	}
	for t.at = range s.Steps {
		if err := t.step(ctx, &s.Steps[t.at]); err != nil {
			t.report.Err = err
			return t.report
		}
	}
	t.at = len(s.Steps)
	t.listen(ctx, settle, func() bool { return false })
	for _, who := range slices.Sorted(maps.Keys(t.ears)) {
		e := t.ears[who]
		if e.over && !e.c.over && !e.c.ignored {
			code, reason := e.c.closeCode()
			t.find(&Step{Who: who}, Finding{Kind: Additional, Frame: "close", Got: fmt.Sprintf("the server closes, code %d %q", code, reason)})
		}
		t.rest(e)
	}
	t.report.Err = ctx.Err()
	return t.report
}

// declare gives a name its value: that of the options, or one that is made up.
func (t *trial) declare(s *Step) {
	value, ok := t.Values[s.As]
	switch {
	case ok:
	case s.Do == "fresh":
		value = vary(s.Like)
	default:
		value = s.As
		t.report.Unset = append(t.report.Unset, s.As)
	}
	t.vars[s.As] = value
}

// step plays one step. The error ends the trial.
func (t *trial) step(ctx context.Context, s *Step) error {
	t.pace(ctx, s)
	t.takeTurns(ctx, s)
	switch s.kind() {
	case "fresh", "secret":
		t.declare(s)
	case "wait":
		if s.T == 0 || t.Pace || t.matters() {
			t.listen(ctx, time.Duration(s.For), func() bool { return false })
		}
	case "dial":
		return t.open(ctx, s)
	case "http", "node":
		t.settled(s, plays()[s.kind()](&t.player, ctx, s))
	default:
		e := t.ears[s.Who]
		if e == nil || e.c.over || e.over && s.kind() != "hear" && s.kind() != "closed" {
			t.report.Untried = append(t.report.Untried, s.Line)
			return nil
		}
		t.spoken(ctx, e, s)
	}
	return ctx.Err()
}

// spoken plays a step of a connection.
func (t *trial) spoken(ctx context.Context, e *ear, s *Step) {
	switch s.kind() {
	case "hear":
		for _, one := range s.each() {
			t.hear(ctx, e, &one)
		}
	case "nothing":
		t.silence(ctx, e, s)
	case "closed":
		t.closed(ctx, e, s)
	case "close":
		t.hangUp(ctx, e, s)
	case "answer":
		e.replies = append(e.replies, *s)
	case "ignore":
		if s.Msg.Set {
			e.deaf = append(e.deaf, s.Msg.V)
		} else {
			e.c.ignored = true
		}
	default: // send, stall, media
		e.spoke = e.spoke || s.kind() == "send"
		t.settled(s, plays()[s.kind()](&t.player, ctx, s))
	}
}

// find adds a finding.
func (t *trial) find(s *Step, f Finding) {
	f.Line, f.Who = s.Line, s.Who
	if f.Kind == Additional && !f.Counts() && t.Strict {
		f.Minor = false
	}
	t.report.Findings = append(t.report.Findings, f)
}

// settled takes the end of a step that the player has played.
func (t *trial) settled(s *Step, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, errUnknown) {
		t.report.Untried = append(t.report.Untried, s.Line)
		return
	}
	f := Finding{Kind: Changed, Frame: s.title(), Got: err.Error()}
	if failure, ok := errors.AsType[*Failure](err); ok {
		f.Got, f.Differences = failure.What, failure.Differences
		if len(f.Differences) > 0 {
			f.Kind, f.Minor = sum(f.Differences)
		}
	}
	t.find(s, f)
}

// title is what a step is called that is no message.
func (s *Step) title() string {
	switch s.kind() {
	case "http":
		method := s.Method
		if method == "" {
			method = "GET"
		}
		return method + " " + s.Path
	case "dial":
		return "dial " + s.Path
	}
	return s.kind()
}

// open dials, and has somebody listen.
func (t *trial) open(ctx context.Context, s *Step) error {
	err := t.dial(ctx, s)
	c := t.conns[s.Who]
	if c == nil || c.over {
		if err != nil && t.report.first() && (unreachable(err) || s.Transport == overTCP) {
			return err
		}
		t.settled(s, err)
		return ctx.Err()
	}
	t.settled(s, err)
	e := &ear{who: s.Who, c: c, lines: map[string]*sound{}, dialled: s}
	if old := t.ears[s.Who]; old != nil {
		t.rest(old)
	}
	t.ears[s.Who] = e
	go func() { // ends with the connection, or the trial
		for f := range c.frames {
			select {
			case t.inbox <- event{e, f, true}:
			case <-t.quit:
				return
			}
		}
		select {
		case t.inbox <- event{e: e}:
		case <-t.quit:
		}
	}()
	return ctx.Err()
}

// first reports whether nothing has been found yet.
func (r *Report) first() bool { return len(r.Findings) == 0 && len(r.Untried) == 0 }

// unreachable reports whether an error says that there is no server at all.
func unreachable(err error) bool { return strings.Contains(err.Error(), "status 0") }

// matters reports whether a recorded pause has to be kept: what was said after it was
// refused, perhaps because of it.
func (t *trial) matters() bool {
	steps := t.script.Steps[t.at+1:]
	if len(steps) == 0 || time.Duration(t.script.Steps[t.at].For) < pauses {
		return false
	}
	next := &steps[0]
	if next.Expect != nil {
		return next.Expect.Status >= 400
	}
	for i := range steps[:min(ahead, len(steps))] {
		if s := &steps[i]; s.Who == next.Who && s != next {
			return s.kind() == "closed" || s.kind() == "hear" && habits.Refuses(s.Msg.V)
		}
	}
	return false
}

// another opens a connection once more, for an id that sorts among the others as it did when it was
// recorded. Nothing was said on it yet.
func (t *trial) another(ctx context.Context, e *ear) *ear {
	e.c.end(websocket.CloseNormalClosure)
	t.listen(ctx, closing, func() bool { return e.over })
	e.waiting = nil
	if t.open(ctx, e.dialled) != nil || t.ears[e.who] == e {
		return nil
	}
	fresh := t.ears[e.who]
	fresh.deaf, fresh.replies = e.deaf, e.replies
	return fresh
}

// hangUp closes a connection, and looks at what nobody has asked for.
func (t *trial) hangUp(ctx context.Context, e *ear, s *Step) {
	code := s.Code
	if code == 0 {
		code = websocket.CloseNormalClosure
	}
	if s.Abrupt {
		_ = e.c.ws.Close()
	} else if e.c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, ""), time.Now().Add(writing)) != nil {
		_ = e.c.ws.Close()
	}
	t.listen(ctx, closing, func() bool { return e.over })
	_ = e.c.ws.Close()
	t.listen(ctx, closing, func() bool { return e.over })
	e.c.over = true
	t.rest(e)
}
