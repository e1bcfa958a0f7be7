package bridge

import "time"

// Activities holds a meeting's latest poll and timer. Each may be nil or over. A breakout group has its own.
type Activities struct {
	Poll  *Poll
	Timer *Timer

	Results *PollResults // may be nil; see Session.ReadableResults
}

// Events that carry a new state of Snapshot.Activities. The state may equal the previous one.
type (
	// PollChanged reports the start, the live result or the end of a poll. Poll is nil after a move to a room without one.
	PollChanged struct {
		Poll    *Poll
		Results *PollResults
	}
	// TimerChanged is the same for a timer.
	TimerChanged struct{ Timer *Timer }
)

// Only changes of Timer.Ready are merged, so that a slow client misses no start and no result.
func (PollChanged) key() string { return "" }

func (e TimerChanged) key() string {
	if e.Timer.IsRunning() && len(e.Timer.Ready) > 0 {
		return "ready/" + string(e.Timer.ID.uuid[:])
	}
	return ""
}

// Apply updates a with an event of any type.
func (a *Activities) Apply(e Event) {
	switch e := e.(type) {
	case PollChanged:
		a.Poll, a.Results = e.Poll, e.Results
	case TimerChanged:
		a.Timer = e.Timer
	}
}

// Diff returns the events that turn a into next.
func (a Activities) Diff(next Activities) (events []Event) {
	if !a.Poll.equal(next.Poll) || !a.Results.equal(next.Results) {
		events = append(events, PollChanged{next.Poll, next.Results})
	}
	if !a.Timer.equal(next.Timer) {
		events = append(events, TimerChanged{next.Timer})
	}
	return events
}

// NextEnd returns when the first running activity expires, or zero.
func (a Activities) NextEnd() (at time.Time) {
	if a.Timer.IsRunning() {
		at = a.Timer.Ends
	}
	if a.Poll.IsRunning() && (at.IsZero() || a.Poll.Ends.Before(at)) {
		at = a.Poll.Ends
	}
	return at
}

// Activities returns the polls and the timer.
func (d MeetingDecisions) Activities() Activities {
	return Activities{d.Poll.Value, d.Timer.Value, d.Results.Value}
}

// announceActivities notifies the members after a change of the poll or the timer in r.current.
func (r *room) announceActivities() {
	r.updateResults()
	next := r.current.Activities()
	if !next.Poll.IsRunning() {
		r.ballots = ballotBox{}
	} else if r.ballots.poll != next.Poll.ID {
		r.ballots = newBallotBox(next.Poll)
	}
	for _, e := range r.announced.Diff(next) {
		r.broadcast(e)
	}
	r.announced = next
}

// loadActivities completes room.decode.
func (r *room) loadActivities(c Checkpoint) {
	r.updateResults() // the list may lack the latest poll, or precede a merged clearing of the chat
	if r.announced = r.current.Activities(); r.announced.Poll.IsRunning() {
		r.ballots = newBallotBox(r.announced.Poll)
		r.ballots.put(c.Ballots...)
	}
}

// advanceActivities runs at Activities.NextEnd and at ballotBox.due.
func (r *room) advanceActivities(past func(time.Time) bool) {
	if t := r.current.Timer.Value; t.IsRunning() && past(t.Ends) {
		r.amendTimer(t.expired())
		r.changes.mark()
	}
	switch p := r.current.Poll.Value; {
	case !p.IsRunning():
	case past(p.Ends):
		// Of two copies of the room, the one with more votes has the result.
		r.current.Poll = amend(r, r.current.Poll, r.ballots.close(p, false), 1+len(r.ballots.byVoter))
		r.changes.mark()
		r.announceActivities()
	case past(r.ballots.due):
		r.publishResult()
		r.sendPollStatus()
	}
}

// amend returns a decision with a value that no moderator has set. A new stamp would override a moderator's later decision
// in another copy of the room.
func amend[T comparable](r *room, d Decision[T], value T, steps int) Decision[T] {
	d = Decision[T]{value, d.At + Stamp(steps)}
	r.decided.Latest.advance(d.At)
	return d
}
