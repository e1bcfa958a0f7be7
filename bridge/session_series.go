package bridge

import (
	"context"
	"sync"
)

// A Starter is a Link that can apply a command without waiting for the store.
type Starter interface {
	// Start is the first half of Do: it returns when the room has applied or refused the command. Unless wait is nil, the
	// caller must call it before it responds. wait takes a bounded time, and fails if a failover may have lost the command.
	Start(ctx context.Context, c Command) (wait func() error, err error)
}

// IsSeriesCommand reports whether a command is a moderator's decision that clients repeat for each participant.
func IsSeriesCommand(c Command) bool {
	switch c.(type) {
	case Admit, SendToWaiting, Kick, Mute, StopCamera, SetRole, Permit, Amend, AssignGroup:
		return true
	}
	return false
}

// A Series lets consecutive commands of one client share a write. Under the context of Bind, Session.Do returns as soon as
// a command with IsSeriesCommand is applied. The owner of the Series must then send nothing to the client until Wait
// has succeeded. The zero value is ready for use.
type Series struct {
	mu      sync.Mutex
	closed  bool
	last    chan struct{} // closed when all commands so far are stored; nil: there are none
	failure error
}

type seriesKey struct{}

// Bind returns a context whose commands belong to the series until Close.
func (s *Series) Bind(ctx context.Context) context.Context {
	return context.WithValue(ctx, seriesKey{}, s)
}

// Stored returns a channel that is closed when Wait no longer blocks for the commands so far, or nil if there are none.
func (s *Series) Stored() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// Wait waits for the commands so far. After an error, their success must not be reported.
func (s *Series) Wait() error {
	if stored := s.Stored(); stored != nil {
		<-stored
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Close makes later commands wait for their own writes.
func (s *Series) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// add takes over the wait for a command, unless the series is closed.
func (s *Series) add(wait func() error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	previous, done := s.last, make(chan struct{})
	s.last = done
	go func() {
		defer close(done)
		if err := wait(); err != nil {
			s.mu.Lock()
			s.failure = err
			s.mu.Unlock()
		}
		if previous != nil {
			<-previous
		}
	}()
	return true
}

// doInSeries is Link.Do, but leaves the wait for the store to the context's Series, if it has one.
func doInSeries(ctx context.Context, l Link, c Command) error {
	starter, ok := l.(Starter)
	if !ok || !IsSeriesCommand(c) {
		return l.Do(ctx, c)
	}
	series, _ := ctx.Value(seriesKey{}).(*Series)
	if series == nil {
		return l.Do(ctx, c)
	}
	wait, err := starter.Start(ctx, c)
	if wait == nil || series.add(wait) {
		return err
	}
	if lost := wait(); lost != nil {
		return lost
	}
	return err
}

// Start implements Starter.
func (l localLink) Start(ctx context.Context, c Command) (wait func() error, err error) {
	r := l.room.submit(ctx, request{from: l.member, cmd: c})
	if r.followUp == nil {
		return nil, r.err
	}
	return func() error { return response{followUp: r.followUp}.finish(ctx) }, r.err
}
