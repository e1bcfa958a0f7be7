package bridge

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Limits of a timer.
const (
	MaxTimerDuration = 100 * 24 * time.Hour
	MaxTimerText     = 1024 // bytes of the title, the style and the reason; the rest is cut off
)

// BreakStyle is the Timer.Style of a break.
const BreakStyle = "coffee-break"

// Timer is a countdown or a stopwatch. It is shared and must not be modified. The JSON form is the stored form.
type Timer struct {
	ID         MessageID `json:"timer_id"`
	Title      string    `json:"title,omitempty"`
	Style      string    `json:"style,omitempty"` // chosen by the moderator's client
	Started    time.Time `json:"started_at"`
	Ends       time.Time `json:"ends_at,omitzero"`    // zero for a stopwatch
	ReadyCheck bool      `json:"ready_check_enabled"` // clients offer SetReady

	Ready     map[ParticipantID]bool `json:"ready,omitempty"`
	Over      bool                   `json:"over,omitempty"`
	StoppedBy *ParticipantID         `json:"stopped_by,omitempty"` // nil unless a moderator has stopped it
	Reason    string                 `json:"reason,omitempty"`
}

// IsRunning accepts nil.
func (t *Timer) IsRunning() bool { return t != nil && !t.Over }

// Continues reports whether t is a later state of a running timer. It accepts nil for both.
func (t *Timer) Continues(was *Timer) bool { return t != nil && was.IsRunning() && t.ID == was.ID }

// IsBreak accepts both spellings that clients use.
func (t *Timer) IsBreak() bool { return strings.ReplaceAll(t.Style, "_", "-") == BreakStyle }

// Notice returns the notice of the timer's start or end.
func (t *Timer) Notice() Notice {
	kind, state := NoticeKind("notice.timer"), NoticeKind(".started")
	if t.IsBreak() {
		kind = "notice.break"
	}
	if t.Over {
		state = ".ended"
	}
	if t.Title == "" {
		return NewNotice(kind + state)
	}
	return NewNotice(kind+state+".titled", "title", Quote(t.Title))
}

func (t *Timer) equal(other *Timer) bool {
	if t == nil || other == nil || t == other {
		return t == other
	}
	return t.ID == other.ID && t.Over == other.Over && maps.Equal(t.Ready, other.Ready)
}

func (t *Timer) expired() *Timer {
	next := *t
	next.Over = true
	return &next
}

// Commands for the timer of the sender's room, which may be a breakout group.
type (
	// StartTimer requires Managing, and returns Exists while another timer runs. The fields are those of Timer.
	StartTimer struct {
		ID           MessageID
		Title, Style string
		Duration     time.Duration // 0: a stopwatch
		ReadyCheck   bool
	}
	// StopTimer requires Managing, and returns NotFound if the timer has ended.
	StopTimer struct {
		Timer  MessageID
		Reason string
	}
	// SetReady sets the sender's entry in Timer.Ready. It returns NotFound if the timer has ended.
	SetReady struct {
		Timer MessageID
		Ready bool
	}
)

// A timerCommand computes the next state of a timer, which may be nil before.
type timerCommand interface {
	change(was *Timer, m *member) (*Timer, error)
}

func (c StartTimer) change(was *Timer, m *member) (*Timer, error) {
	switch err := m.checkPermission(Managing); {
	case err != nil:
		return nil, err
	case c.Duration < 0 || c.Duration > MaxTimerDuration:
		return nil, Errorf(BadRequest, "a timer can last up to 100 days").WithReason("refusal.duration")
	case was != nil && was.ID == c.ID:
		return was, nil
	case was.IsRunning():
		return nil, Errorf(Exists, "another timer is running").WithReason("refusal.timerRunning")
	}
	t := &Timer{
		ID: cmp.Or(c.ID, NewMessageID()), Title: Truncate(c.Title, MaxTimerText), Style: Truncate(c.Style, MaxTimerText),
		Started: time.Now(), ReadyCheck: c.ReadyCheck,
	}
	if c.Duration > 0 {
		t.Ends = t.Started.Add(c.Duration)
	}
	return t, nil
}

func (c StopTimer) change(was *Timer, m *member) (*Timer, error) {
	if err := cmp.Or(m.checkPermission(Managing), was.checkRunning(c.Timer)); err != nil {
		return nil, err
	}
	t := was.expired()
	t.StoppedBy, t.Reason = new(m.actorID()), Truncate(c.Reason, MaxTimerText)
	return t, nil
}

func (c SetReady) change(was *Timer, m *member) (*Timer, error) {
	if err := cmp.Or(m.checkPermission(0), was.checkRunning(c.Timer)); err != nil {
		return nil, err
	}
	t := *was
	t.Ready = map[ParticipantID]bool{}
	maps.Copy(t.Ready, was.Ready)
	t.Ready[m.ID] = c.Ready
	return &t, nil
}

func (t *Timer) checkRunning(id MessageID) error {
	if !t.IsRunning() || t.ID != id {
		return Errorf(NotFound, "the timer has ended").WithReason("refusal.timerEnded")
	}
	return nil
}

func (c StartTimer) apply(r *room, m *member) error { return r.decideTimer(c, m) }
func (c StopTimer) apply(r *room, m *member) error  { return r.decideTimer(c, m) }

func (r *room) decideTimer(c timerCommand, m *member) error {
	t, err := c.change(r.current.Timer.Value, m)
	if err == nil {
		r.current.Timer = decide(r, t)
		r.announceActivities()
	}
	return err
}

func (c SetReady) apply(r *room, m *member) error {
	t, err := c.change(r.current.Timer.Value, m)
	if err != nil {
		return err
	}
	r.attendances.each(func(a *Attendance, _ *member) {
		if _, answered := t.Ready[a.Visitor.ID]; answered && a.voter() == m.attendance.voter() {
			t.Ready[a.Visitor.ID] = c.Ready
		}
	})
	if len(t.Ready) > maxAbsent {
		maps.DeleteFunc(t.Ready, func(id ParticipantID, _ bool) bool { return r.members.byID[id] == nil })
	}
	r.amendTimer(t)
	return nil
}

// carryReady lets a person who is ready also be so on a new connection. It follows the vote.
func (r *room) carryReady(m *member, past []earlier) {
	was := r.current.Timer.Value
	if !was.IsRunning() || m.Kind.Hidden() {
		return
	}
	isReady := func(o earlier) bool { return o.voter() == m.attendance.voter() && was.Ready[o.Visitor.ID] }
	if _, answered := was.Ready[m.ID]; answered || !slices.ContainsFunc(past, isReady) {
		return
	}
	t := *was
	t.Ready = maps.Clone(was.Ready)
	for _, o := range past {
		if o.absent && isReady(o) {
			delete(t.Ready, o.Visitor.ID)
		}
	}
	t.Ready[m.ID] = true
	r.amendTimer(&t)
}

func (r *room) amendTimer(t *Timer) {
	r.current.Timer = amend(r, r.current.Timer, t, 1)
	r.changes.markSoon()
	r.announceActivities()
}
