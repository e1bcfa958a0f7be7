// Package clientloop runs the scripted clients of all dialects. One goroutine, the loop, owns a
// client's state: it handles the frames of a WebSocket and the functions that other goroutines
// hand to it, so that a client needs no lock.
package clientloop

import (
	"context"
	"errors"
	"time"

	"github.com/gorilla/websocket"
)

// ErrClosed is returned once the loop has ended.
var ErrClosed = errors.New("the connection is closed")

// Config holds a client's callbacks, which run in the loop. Only Frame is required.
type Config struct {
	Frame func(data []byte)

	// Tick is called at each Interval while there is a connection.
	Tick     func()
	Interval time.Duration

	// Backlog is the capacity of Post's queue. Overflow is called when the loop finds the queue full.
	Backlog  int
	Overflow func()

	// Lost is called when the connection breaks, and the loop goes on: see Attach. Without Lost, the
	// loop ends with its connection.
	Lost func(err error)

	// Ended is called when the loop ends, with the code of the server's close frame, or 0. Tasks
	// may still run. Cleanup is called after the last of them.
	Ended   func(closeCode int)
	Cleanup func()
}

// Loop is the goroutine of one client. Methods that must be called "in the loop" may only be called from the
// functions of Config, Do and Post; all others may be called from any other goroutine.
type Loop struct {
	cfg  Config
	ctx  context.Context
	stop context.CancelFunc

	calls    chan func()
	posts    chan func()
	finished chan struct{} // one value per task
	ended    chan struct{} // closed after Config.Ended
	done     chan struct{} // closed after Config.Cleanup

	// Owned by the loop.
	socket *socket
	frames <-chan []byte // nil: there is no connection
	tasks  int
}

// New returns a loop that ends with ctx at the latest. Start runs it.
func New(ctx context.Context, cfg Config) *Loop {
	l := &Loop{
		cfg: cfg, calls: make(chan func()), posts: make(chan func(), cfg.Backlog),
		finished: make(chan struct{}), ended: make(chan struct{}), done: make(chan struct{}),
	}
	l.ctx, l.stop = context.WithCancel(ctx)
	return l
}

// Start runs the loop on a connection, and closes the connection when the loop ends.
func (l *Loop) Start(ws *websocket.Conn) {
	l.Attach(ws)
	go func() { l.end(l.run()) }()
}

func (l *Loop) run() error {
	var ticks <-chan time.Time
	if l.cfg.Tick != nil {
		ticker := time.NewTicker(l.cfg.Interval)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for {
		select {
		case data, ok := <-l.frames:
			if err := l.received(data, ok); err != nil {
				return err
			}
		case f := <-l.calls:
			f()
		case f := <-l.posts:
			if len(l.posts) == cap(l.posts)-1 && l.cfg.Overflow != nil {
				l.cfg.Overflow()
			}
			f()
		case <-ticks:
			if l.frames != nil {
				l.cfg.Tick()
			}
		case <-l.finished:
			l.tasks--
		case <-l.ctx.Done():
			return ErrClosed
		}
	}
}

// received handles a frame, or the end of the connection. An error ends the loop.
func (l *Loop) received(data []byte, ok bool) error {
	switch {
	case ok:
		l.cfg.Frame(data)
	case l.cfg.Lost == nil:
		return l.socket.err
	default:
		l.Detach()
		l.cfg.Lost(l.socket.err)
	}
	return nil
}

func (l *Loop) end(why error) {
	defer close(l.done)
	l.Detach()
	if l.cfg.Ended != nil {
		code := 0
		if e, ok := errors.AsType[*websocket.CloseError](why); ok {
			code = e.Code
		}
		l.cfg.Ended(code)
	}
	close(l.ended)
	l.stop()
	for ; l.tasks > 0; l.tasks-- {
		<-l.finished
	}
	if l.cfg.Cleanup != nil {
		l.cfg.Cleanup()
	}
}

// Context returns a context that is canceled when the loop ends, for the client's background work.
func (l *Loop) Context() context.Context { return l.ctx }

// Done is closed when the loop and all its tasks have ended.
func (l *Loop) Done() <-chan struct{} { return l.done }

// Stop drops the connection without a close frame, and waits for Done.
func (l *Loop) Stop() {
	l.stop()
	<-l.done
}

// Do runs f in the loop and waits for it. After an error, f has not run.
func (l *Loop) Do(ctx context.Context, f func()) error {
	done := make(chan struct{})
	select {
	case l.calls <- func() { f(); close(done) }:
		<-done
		return nil
	case <-l.ended:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Read is Do for an f that changes nothing. It also works once the loop has ended.
func (l *Loop) Read(ctx context.Context, f func()) error {
	if l.Do(ctx, f) == nil {
		return nil
	}
	if ctx.Err() == nil {
		select {
		case <-l.done:
			f()
			return nil
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Post queues f for the loop and never blocks: beyond Config.Backlog, f is dropped.
func (l *Loop) Post(f func()) {
	select {
	case l.posts <- f:
	default:
	}
}

// After runs f in the loop once d has passed, unless the loop has ended.
func (l *Loop) After(d time.Duration, f func()) (cancel func()) {
	t := time.AfterFunc(d, func() { _ = l.Do(l.ctx, f) })
	return func() { t.Stop() }
}

// Go runs a blocking task in its own goroutine. The task must return when its context is done. Go must be called
// in the loop.
func (l *Loop) Go(task func(context.Context)) {
	l.tasks++
	go func() {
		task(l.ctx)
		l.finished <- struct{}{}
	}()
}
