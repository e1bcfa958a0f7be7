package dialects

import "time"

// heartbeat is a transport that sends an empty binary frame periodically. A browser's scripts cannot see pings. It has
// its own goroutine, because a handler that waits for its room must not look like a dead connection.
type heartbeat struct {
	transport
	writing chan struct{} // a lock
}

// startHeartbeat wraps a transport. Call stop after closing the connection.
func startHeartbeat(t transport, cork *corkConn, interval time.Duration) (_ transport, stop func()) {
	h := heartbeat{t, make(chan struct{}, 1)}
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for h.write(Frame{Binary: true}, DefaultLimits.Write) == nil && cork.flush() == nil {
			select {
			case <-time.After(interval):
			case <-quit:
				return
			}
		}
	}()
	return h, func() {
		close(quit)
		<-done
	}
}

func (h heartbeat) write(f Frame, within time.Duration) error {
	h.writing <- struct{}{}
	defer func() { <-h.writing }()
	return h.transport.write(f, within)
}
