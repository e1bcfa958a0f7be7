package transcript

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// event is a frame, or the end of a connection.
type event struct {
	e    *ear
	f    frame
	open bool
}

// listen takes what comes on all connections, for a time or until it is enough.
func (t *trial) listen(ctx context.Context, d time.Duration, enough func() bool) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for !enough() {
		select {
		case ev := <-t.inbox:
			t.take(ctx, ev)
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// take looks at what has come.
func (t *trial) take(ctx context.Context, ev event) {
	e := ev.e
	if !ev.open {
		e.over = true
		return
	}
	e.count++
	e.c.note("< " + ev.f.String())
	x := &sound{frame: ev.f, n: e.count}
	x.value, x.bad = t.decode(e.who, ev.f)
	if x.bad == nil {
		x.Frame = t.habits.Frame(x.value)
		e.c.remember(x.value)
		if err := t.answered(ctx, e.c, e.who); err != nil {
			t.find(&Step{Who: e.who, Line: t.line()}, Finding{Kind: Changed, Frame: x.name(), Got: err.Error()})
		}
		t.reply(e, x)
	}
	if e.c.ignored || t.tooLate(e, x) {
		return
	}
	x.idle = t.meaningless(e, x)
	e.waiting = append(e.waiting, x)
	if len(e.waiting) > maxWaiting {
		t.spare(e, e.waiting[0])
		e.waiting = e.waiting[1:]
	}
}

// line returns where the script is.
func (t *trial) line() int {
	if t.at < len(t.script.Steps) {
		return t.script.Steps[t.at].Line
	}
	return 0
}

// reply answers what every client answers.
func (t *trial) reply(e *ear, x *sound) {
	for i := range e.replies {
		s := &e.replies[i]
		if len(suits(s.To.V, x.value, t.vars, x.at)) > 0 {
			continue
		}
		adopt(s.To.V, x.value, t.vars, x.at)
		t.settled(s, t.send(context.Background(), &Step{Line: s.Line, Who: s.Who, Dir: ">", Msg: s.Msg}))
		return
	}
}

func (t *trial) meaningless(e *ear, x *sound) bool {
	return x.bad == nil && slices.ContainsFunc(e.deaf, func(p any) bool { return len(suits(p, x.value, t.vars, x.at)) == 0 })
}

// tooLate finds the step that a frame would have been for.
func (t *trial) tooLate(e *ear, x *sound) bool {
	for i, o := range e.owed {
		if major(t.compare(o.step, x)) {
			continue
		}
		f := &t.report.Findings[o.finding]
		f.Kind, f.Got = Late, fmt.Sprintf("it came %s after it was given up", x.at.Sub(o.since).Round(time.Millisecond))
		if v, ok := x.said(o.step); ok && o.step.Binary == nil {
			adopt(o.step.pattern(), v, t.vars, x.at)
		}
		e.owed = slices.Delete(e.owed, i, i+1)
		return true
	}
	return false
}

// spare lists a frame that no step has asked for.
func (t *trial) spare(e *ear, x *sound) {
	if x.idle {
		return
	}
	t.find(&Step{Who: e.who, Line: t.line()}, Finding{Kind: Additional, Frame: x.name(), Got: x.String(), Minor: true})
}

// rest lists all that is left of a connection.
func (t *trial) rest(e *ear) {
	if !e.c.ignored {
		for _, x := range e.waiting {
			t.spare(e, x)
		}
	}
	e.waiting = nil
}
