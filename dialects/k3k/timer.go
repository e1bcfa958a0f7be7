package k3k

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
)

// timerActions maps the actions of the timer namespace to their handlers (PROTOCOL.md 11.4).
var timerActions = map[string]handler{
	"start":               decoded((*membership).startTimer),
	"stop":                decoded((*membership).stopTimer),
	"update_ready_status": decoded((*membership).setReady),
}

type (
	startTimer struct {
		Kind     string  `json:"kind"`
		Duration *uint64 `json:"duration"`
		Style    string  `json:"style"`
		Title    string  `json:"title"`
		Check    bool    `json:"enable_ready_check"`
	}
	stopTimer struct {
		ID     bridge.MessageID `json:"timer_id"`
		Reason string           `json:"reason"`
	}
	setReady struct {
		ID     bridge.MessageID `json:"timer_id"`
		Status *bool            `json:"status"`
	}
)

// Kinds of timers.
const (
	countdown = "countdown"
	stopwatch = "stopwatch"
)

func (c startTimer) complete() bool {
	return c.Kind == "" || c.Kind == stopwatch || c.Kind == countdown && c.Duration != nil
}
func (c stopTimer) complete() bool { return !c.ID.IsZero() }
func (c setReady) complete() bool  { return !c.ID.IsZero() && c.Status != nil }

// timer is the state of a timer, stored as a room document.
type timer struct {
	timerDoc
	Ready   map[string]bool       `json:"ready,omitempty"`
	Stopped *bridge.ParticipantID `json:"stopped_by,omitempty"` // nil unless a moderator has stopped the timer
	Reason  string                `json:"reason,omitempty"`

	version uint64
	cancel  func() // cancels the expiry of a countdown; may be nil
}

// timerDoc is the wire object of a timer.
type timerDoc struct {
	ID        bridge.MessageID `json:"timer_id"`
	StartedAt stamp            `json:"started_at"`
	Kind      string           `json:"kind"`
	EndsAt    *stamp           `json:"ends_at,omitempty"`
	Style     string           `json:"style,omitempty"`
	Title     string           `json:"title,omitempty"`
	Check     bool             `json:"ready_check_enabled"`
}

type (
	timerStopped struct {
		ID     bridge.MessageID      `json:"timer_id"`
		Kind   string                `json:"kind"`
		By     *bridge.ParticipantID `json:"participant_id,omitempty"`
		Reason string                `json:"reason,omitempty"`
	}
	timerReady struct {
		ID     bridge.MessageID `json:"timer_id"`
		Who    string           `json:"participant_id"`
		Status bool             `json:"status"`
	}
)

// Limits of a timer, which bound its room document.
const (
	longestTimer = 100 * 24 * 3600 // seconds
	longestLabel = 1024            // bytes, for each of style, title and reason
)

// readTimer decodes a room document. It returns nil if the document is empty or invalid.
func readTimer(d bridge.Doc) *timer {
	t := &timer{version: d.Version}
	if len(d.Value) == 0 || json.Unmarshal(d.Value, t) != nil {
		return nil
	}
	return t
}

// over reports whether the timer has stopped or expired, or is nil.
func (t *timer) over() bool {
	return t == nil || t.Stopped != nil || t.EndsAt != nil && !time.Now().Before(time.Time(*t.EndsAt))
}

// doc returns the timer's object for join_success, or nil if no timer is running.
func (t *timer) doc() *timerDoc {
	if t.over() {
		return nil
	}
	return &t.timerDoc
}

// scheduleEnd schedules the expiry of a countdown. Each connection does so itself, so no room event is needed.
func (t *timer) scheduleEnd(ms *membership) {
	if t.over() || t.EndsAt == nil {
		return
	}
	t.cancel = ms.handler.conn.After(time.Until(time.Time(*t.EndsAt)), func(context.Context) error {
		t.cancel = nil
		return ms.handler.send(nsTimer, "stopped", timerStopped{ID: t.ID, Kind: "expired"})
	})
}

// stop cancels the expiry that scheduleEnd has scheduled.
func (t *timer) stop() {
	if t != nil && t.cancel != nil {
		t.cancel()
		t.cancel = nil
	}
}

// docVersion returns the version of the stored document, or 0 if there is none.
func (t *timer) docVersion() uint64 {
	if t == nil {
		return 0
	}
	return t.version
}

func (ms *membership) startTimer(ctx context.Context, q startTimer) error {
	if q.Kind == "" { // before frontend 1.2
		q.Kind = stopwatch
		if q.Duration != nil {
			q.Kind = countdown
		}
	}
	now := time.Now()
	t := timer{timerDoc: timerDoc{
		ID: bridge.NewMessageID(), StartedAt: stamp(now), Kind: q.Kind,
		Style: bridge.Truncate(q.Style, longestLabel), Title: bridge.Truncate(q.Title, longestLabel), Check: q.Check,
	}}
	if q.Kind == countdown {
		if *q.Duration == 0 || *q.Duration > longestTimer {
			return refuse("invalid_duration")
		}
		t.EndsAt = stampOrNil(now.Add(time.Duration(*q.Duration) * time.Second))
	}
	switch {
	case !ms.me.isModerator():
		return refuse(insufficient)
	case !ms.timer.over():
		return refuse("timer_already_running")
	}
	err := ms.putDoc(ctx, docTimer, t, ms.timer.docVersion())
	if bridge.CodeOf(err) == bridge.Exists {
		return refuse("timer_already_running")
	}
	return err
}

func (ms *membership) stopTimer(ctx context.Context, q stopTimer) error {
	if !ms.me.isModerator() {
		return refuse(insufficient)
	}
	me, reason := ms.me.info().ID, bridge.Truncate(q.Reason, longestLabel)
	return ms.changeTimer(ctx, q.ID, func(t *timer) {
		t.Stopped, t.Reason = &me, reason
	})
}

func (ms *membership) setReady(ctx context.Context, q setReady) error {
	return ms.changeTimer(ctx, q.ID, func(t *timer) {
		ready := map[string]bool{ms.me.info().ID.String(): *q.Status}
		for who, status := range t.Ready {
			if _, mine := ready[who]; !mine {
				ready[who] = status
			}
		}
		t.Ready = ready
	})
}

// changeTimer changes the running timer. It does nothing if that timer has another ID.
func (ms *membership) changeTimer(ctx context.Context, id bridge.MessageID, change func(*timer)) error {
	return ms.retry(ctx, nsTimer, attempts, func(ctx context.Context) error {
		if ms.timer.over() || ms.timer.ID != id {
			return nil
		}
		t := *ms.timer
		change(&t)
		return ms.putDoc(ctx, docTimer, t, t.version)
	})
}

// timerChanged stores the new state of the timer and notifies the client of the change.
func (ms *membership) timerChanged(now *timer) error {
	was := ms.timer
	was.stop()
	ms.timer = now
	now.scheduleEnd(ms)
	switch {
	case now == nil:
		return nil
	case was == nil || was.ID != now.ID:
		if now.over() {
			return nil
		}
		return ms.handler.send(nsTimer, "started", now.timerDoc)
	case now.Stopped != nil && was.Stopped == nil:
		return ms.handler.send(nsTimer, "stopped", timerStopped{now.ID, "by_moderator", now.Stopped, now.Reason})
	}
	return ms.handler.sendReadyChanges(was, now)
}

func (h *connHandler) sendReadyChanges(was, now *timer) error {
	for _, who := range sortedKeys(now.Ready) {
		status := now.Ready[who]
		if before, known := was.Ready[who]; known && before == status {
			continue
		}
		if err := h.send(nsTimer, "updated_ready_status", timerReady{now.ID, who, status}); err != nil {
			return err
		}
	}
	return nil
}
