package bridge

import "slices"

// A session's peers stop reading their data channels while this many of their messages, or
// bytes, are unread. SCTP flow control then slows the client down.
const (
	intakeMessages = 64
	intakeBytes    = 256 << 10
)

// intake is the flow control of PeerMessage events. The outbox's mutex guards it.
type intake struct {
	messages, bytes int // unread
	paused          bool
	changed         chan struct{}    // closed when a reader may continue; nil: no reader waits
	retain          func(Event) bool // see Session.RetainMessages; may be nil
}

func (in *intake) wakeReaders() {
	if in.changed != nil {
		close(in.changed)
		in.changed = nil
	}
}

// awaitIntake implements PeerConfig.AwaitIntake.
func (o *Outbox) awaitIntake(done <-chan struct{}) {
	for in := &o.intake; ; {
		o.mu.Lock()
		accepts := !in.paused && in.messages < intakeMessages && in.bytes < intakeBytes
		if o.end != nil || accepts {
			o.mu.Unlock()
			return
		}
		if in.changed == nil {
			in.changed = make(chan struct{})
		}
		changed := in.changed
		o.mu.Unlock()
		select {
		case <-changed:
		case <-done:
			return
		}
	}
}

// PauseIntake stops or resumes reading the data channels of the session's peers. Messages that
// were already read are still delivered.
func (s *Session) PauseIntake(paused bool) {
	o := s.state.out
	o.mu.Lock()
	defer o.mu.Unlock()
	o.intake.paused = paused
	o.intake.wakeReaders()
}

// RetainMessages selects the Data, Said, Caption and PeerMessage events that stay queued between Detach
// and Resume. By default they are discarded. Other goroutines call match, so it must depend only
// on its argument.
func (s *Session) RetainMessages(match func(Event) bool) {
	for _, o := range [...]*Outbox{s.state.out, s.state.currentOutbox()} {
		o.mu.Lock()
		o.intake.retain = match
		o.mu.Unlock()
	}
}

// Requeue takes back drained events that were not handled because the connection ended. Those
// that RetainMessages selects go to the front of the queue.
func (s *Session) Requeue(events []Event) {
	if s.state.heldBy(s) {
		events = s.state.untrack(events)
	}
	o := s.state.currentOutbox()
	o.mu.Lock()
	defer o.mu.Unlock()
	events = slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return !o.retains(e) })
	if len(events) == 0 {
		return
	}
	for _, e := range append(events, o.reset()...) {
		if e != nil {
			o.add(e, e.key())
		}
	}
	o.signal()
}

// takeRetained removes and returns the room's messages that RetainMessages selects.
func (o *Outbox) takeRetained() (taken []Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.intake.retain == nil {
		return nil
	}
	for _, e := range o.reset() {
		if o.retains(e) && !isPeerEvent(e) {
			taken = append(taken, e)
		} else if e != nil {
			o.add(e, e.key())
		}
	}
	return taken
}

// retains reports whether an event stays queued for a detached session. The mutex is held.
func (o *Outbox) retains(e Event) bool {
	switch e.(type) {
	case ChatConfirmed: // must not overtake its retained message
		return o.intake.retain != nil
	case Data, Said, Caption, PeerMessage:
		return o.intake.retain != nil && o.intake.retain(e)
	}
	return false
}
