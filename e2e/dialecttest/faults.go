package dialecttest

import (
	"context"
	"runtime"

	"dragoman/bridge"
)

// ErrUnreachable returns the error of a command that cannot reach the node that owns the room.
func ErrUnreachable() error {
	return bridge.Errorf(bridge.Unavailable, "the room cannot be reached")
}

// FailCommands makes the dialect's commands fail with the error that fail returns for them. A
// command for which it returns nil is applied. Call it before Open. Guests are not affected.
func (w *World) FailCommands(fail func(bridge.Command) error) {
	w.Env.Host = faultyHost{Host: w.Env.Host, command: fail}
}

// FailJoins is FailCommands for the dialect's join requests.
func (w *World) FailJoins(fail func(bridge.JoinRequest) error) {
	w.Env.Host = faultyHost{Host: w.Env.Host, join: fail}
}

// Unreachable is an argument for FailCommands that fails all commands of type C.
func Unreachable[C bridge.Command](c bridge.Command) error {
	if _, ok := c.(C); ok {
		return ErrUnreachable()
	}
	return nil
}

type faultyHost struct {
	bridge.Host
	join    func(bridge.JoinRequest) error // may be nil
	command func(bridge.Command) error     // may be nil
}

func (h faultyHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if h.join != nil {
		if err := h.join(req); err != nil {
			return nil, err
		}
	}
	s, err := h.Host.Join(ctx, req)
	if err == nil && h.command != nil {
		s.Link = faultyLink{s.Link, h.command}
	}
	return s, err
}

type faultyLink struct {
	bridge.Link
	fail func(bridge.Command) error
}

func (l faultyLink) Do(ctx context.Context, c bridge.Command) error {
	if err := l.fail(c); err != nil {
		return err
	}
	return l.Link.Do(ctx, c)
}

// HeapGrowth returns by how many bytes the live heap of the process has grown after f. A test
// that calls it must not be parallel.
func HeapGrowth(f func()) int64 {
	before := liveHeap()
	f()
	return liveHeap() - before
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second collection empties sync.Pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Allocated returns how many bytes the process allocates during f, garbage included. A test
// that calls it must not be parallel.
func Allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
