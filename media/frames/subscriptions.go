package frames

import (
	"context"
	"time"

	"dragoman/bridge"
)

const (
	commandTimeout = 5 * time.Second
	commandRetry   = 500 * time.Millisecond
)

// Subscriptions requests layers from a room, so that publishers with dynacast send them. A goroutine sends the commands,
// because a distant room must not delay the caller's next event. The zero value is ready. It is not safe for concurrent use.
type Subscriptions struct {
	requested map[bridge.PublicationID]string
	sending   chan struct{} // closed when the goroutine, which owns requested meanwhile, has ended; nil: there is none
}

// Update subscribes to the layers, by RID, and ends all other subscriptions. It does nothing while it is sending earlier
// changes, so the caller repeats it after Sent. That also repeats a failed command.
func (s *Subscriptions) Update(ctx context.Context, room bridge.Link, layers map[bridge.PublicationID]string) {
	if s.sending != nil {
		select {
		case <-s.sending:
			s.sending = nil
		default:
			return
		}
	}
	var commands []bridge.Command
	for id := range s.requested {
		if _, ok := layers[id]; !ok {
			commands = append(commands, bridge.Unsubscribe{ID: id})
		}
	}
	for id, rid := range layers {
		if old, ok := s.requested[id]; !ok || old != rid {
			commands = append(commands, bridge.Want{ID: id, Layer: rid})
		}
	}
	if len(commands) == 0 {
		return
	}
	if s.requested == nil {
		s.requested = map[bridge.PublicationID]string{}
	}
	s.sending = make(chan struct{})
	go s.send(ctx, room, commands, s.sending)
}

func (s *Subscriptions) send(ctx context.Context, room bridge.Link, commands []bridge.Command, done chan<- struct{}) {
	defer close(done)
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	hasFailed := false
	for _, command := range commands {
		if room.Do(ctx, command) != nil {
			hasFailed = true
			continue
		}
		switch c := command.(type) {
		case bridge.Want:
			s.requested[c.ID] = c.Layer
		case bridge.Unsubscribe:
			delete(s.requested, c.ID)
		}
	}
	if hasFailed {
		bridge.Sleep(ctx, commandRetry)
	}
}

// Sent returns a channel that is closed when the latest changes have been sent. It is nil if there were none.
func (s *Subscriptions) Sent() <-chan struct{} { return s.sending }

// Wait waits for the goroutine, whose context the caller has cancelled.
func (s *Subscriptions) Wait() {
	if s.sending != nil {
		<-s.sending
	}
}
