package serve

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// closeTimeout bounds the context that all stop and close functions of one shutdown share.
const closeTimeout = 10 * time.Second

// lifecycle owns the goroutines of the services, and shuts the services down in three steps:
//
//  1. The stop functions run, in reverse order. They end the meetings while the listeners are still open, so that
//     clients and webhook receivers are notified.
//  2. ctx is cancelled, and the tasks end.
//  3. The close functions run, in reverse order. They release sockets, files and the database.
type lifecycle struct {
	ctx    context.Context // parent of all tasks and requests
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	up, closing atomic.Bool

	// starting is full during start-up. It is no mutex, because virtual time stands still while a goroutine waits for one.
	starting      chan struct{}
	stops, closes []func(context.Context) error
}

func newLifecycle() *lifecycle {
	l := &lifecycle{starting: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// onStop adds a stop function. Only a starting service may call it.
func (l *lifecycle) onStop(f func(context.Context) error) { l.stops = append(l.stops, f) }

// onClose adds a close function. Only a starting service may call it.
func (l *lifecycle) onClose(f func(context.Context) error) { l.closes = append(l.closes, f) }

// spawn runs a task in a goroutine. The task must return when its context ends.
func (l *lifecycle) spawn(task func(context.Context)) { l.tasks.Go(func() { task(l.ctx) }) }

// start runs the services in order, until one fails.
func (l *lifecycle) start(ctx context.Context, s *Server, all []service) error {
	l.starting <- struct{}{}
	defer func() { <-l.starting }()
	if l.up.Load() || l.closing.Load() {
		return errors.New("cannot start the server: it was already started or closed")
	}
	for _, start := range all {
		if err := start(ctx, s); err != nil {
			return err
		}
	}
	l.up.Store(true)
	return nil
}

// waitForStart waits for a start-up in progress, and reports whether all services have started. A starting service
// must not call it.
func (l *lifecycle) waitForStart() bool {
	if l.up.Load() {
		return true
	}
	l.starting <- struct{}{}
	defer func() { <-l.starting }()
	return l.up.Load()
}

// shutdown shuts down the services that have started. It must be called only once.
func (l *lifecycle) shutdown() (err error) {
	l.closing.Store(true)
	l.waitForStart()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for _, f := range slices.Backward(l.stops) {
		err = errors.Join(err, f(ctx))
	}
	l.cancel()
	l.tasks.Wait()
	for _, f := range slices.Backward(l.closes) {
		err = errors.Join(err, f(ctx))
	}
	return err
}
