package k3k

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// testQueue is a queue in virtual time that records the slots it opens. Its timers run in the test's goroutine, as
// a connection's timers run in the connection's goroutine.
type testQueue struct {
	*queue
	t      *testing.T
	opened []string
	keys   map[string]sessionKey
	timers []*timeout
}

type timeout struct {
	at time.Time
	f  func(context.Context) error
}

func inQueue(t *testing.T, f func(l *testQueue)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &testQueue{t: t, keys: map[string]sessionKey{}}
		l.queue = &queue{after: func(d time.Duration, f func(context.Context) error) func() {
			own := &timeout{time.Now().Add(d), f}
			l.timers = append(l.timers, own)
			return func() { l.timers = slices.DeleteFunc(l.timers, func(o *timeout) bool { return o == own }) }
		}}
		f(l)
		l.stop()
		if len(l.timers) > 0 {
			t.Errorf("%d timers are left", len(l.timers))
		}
	})
}

func (l *testQueue) key(name string) sessionKey {
	k, ok := l.keys[name]
	if !ok {
		k = sessionKey{bridge.NewParticipantID(), camera}
		l.keys[name] = k
	}
	return k
}

func (l *testQueue) announce(names ...string) {
	l.t.Helper()
	for _, name := range names {
		l.put(name, subscribeTime, nil)
	}
}

func (l *testQueue) put(name string, d time.Duration, then func() error) {
	l.t.Helper()
	err := l.add(l.t.Context(), slot{key: l.key(name), time: d, open: func(context.Context) error {
		l.opened = append(l.opened, name)
		if then != nil {
			return then()
		}
		return nil
	}})
	if err != nil {
		l.opened = append(l.opened, err.Error())
	}
}

func (l *testQueue) ends(name string) {
	l.t.Helper()
	if err := l.done(l.t.Context(), l.key(name)); err != nil {
		l.t.Error(err)
	}
}

func (l *testQueue) forgets(name string) {
	l.t.Helper()
	if err := l.drop(l.t.Context(), l.key(name)); err != nil {
		l.t.Error(err)
	}
}

// advance advances the clock by d and runs the timers that are due.
func (l *testQueue) advance(d time.Duration) {
	for end := time.Now().Add(d); ; {
		var next *timeout
		for _, o := range l.timers {
			if !o.at.After(end) && (next == nil || o.at.Before(next.at)) {
				next = o
			}
		}
		if next == nil {
			time.Sleep(time.Until(end)) // synctest
			return
		}
		time.Sleep(time.Until(next.at)) // synctest
		l.timers = slices.DeleteFunc(l.timers, func(o *timeout) bool { return o == next })
		if err := next.f(l.t.Context()); err != nil {
			l.opened = append(l.opened, err.Error())
		}
	}
}

func (l *testQueue) want(names string) {
	l.t.Helper()
	if got := strings.Join(l.opened, " "); got != names {
		l.t.Errorf("opened %q, want %q", got, names)
	}
}

func TestQueueOneAtATime(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.announce("a", "b", "c")
		l.want("a")
		l.ends("b") // not its turn yet
		l.want("a")
		l.ends("a")
		l.want("a b")
		l.ends("a") // has already ended
		l.want("a b")
		l.ends("b")
		l.want("a b c")
	})
}

func TestQueueTimes(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.announce("a", "b", "c")
		l.advance(subscribeTime - 1)
		l.want("a")
		l.advance(1)
		l.want("a b")
		l.extend(l.key("b"), connectTime) // subscribed
		l.extend(l.key("c"), time.Hour)   // not its turn
		l.advance(connectTime - 1)
		l.want("a b")
		l.advance(1)
		l.want("a b c")
		l.ends("c")
		l.advance(time.Hour)
		l.announce("d")
		l.want("a b c d")
	})
}

func TestQueueDropAndReplace(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.announce("a", "b", "c")
		l.forgets("b")
		l.forgets("x")
		if l.waits(l.key("b")) || !l.waits(l.key("c")) || l.waits(l.key("a")) {
			t.Error("want only c to be waiting")
		}
		l.put("c", connectTime, nil) // replaces the waiting slot and keeps its position
		l.announce("d")
		l.forgets("a")
		l.want("a c")
		l.advance(subscribeTime)
		l.want("a c") // the replacement's timeout applies
		l.put("c", connectTime, nil)
		l.want("a c d") // the current slot ends, and the new one goes to the back
		l.ends("d")
		l.want("a c d c")
	})
}

func TestQueueOccupy(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.occupy(l.key("a"), subscribeTime)
		l.occupy(l.key("b"), time.Hour) // ignored: the queue is busy
		l.announce("c")
		l.want("")
		l.advance(subscribeTime)
		l.want("c")
	})
}

// A slot may end inside its open function. An error from open stops next, but the queue stays usable.
func TestQueueSlotEndsDuringOpen(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.announce("a")
		l.put("b", connectTime, func() error { return l.done(t.Context(), l.key("b")) })
		l.put("c", connectTime, func() error { return errors.New("broken") })
		l.put("d", connectTime, nil)
		l.advance(subscribeTime)
		l.want("a b c broken")
		l.ends("c")
		l.want("a b c broken d")
	})
}

func TestQueueStop(t *testing.T) {
	inQueue(t, func(l *testQueue) {
		l.announce("a", "b")
		l.stop()
		l.advance(time.Hour)
		l.want("a")
	})
}

// FuzzQueue checks that at most one slot is current, that no slot waits while the queue is idle, and that every
// slot that is not dropped is opened.
func FuzzQueue(f *testing.F) {
	f.Add([]byte{0, 1, 2, 16, 33, 50, 99})
	f.Fuzz(func(t *testing.T, steps []byte) {
		inQueue(t, func(l *testQueue) {
			waiting := map[string]bool{}
			for _, b := range steps {
				name := fmt.Sprint(b % 8)
				before := len(l.opened)
				switch b >> 4 % 5 {
				case 0, 1:
					waiting[name] = true
					l.announce(name)
				case 2:
					l.ends(name)
				case 3:
					delete(waiting, name)
					l.forgets(name)
				case 4:
					l.advance(subscribeTime)
				}
				for _, opened := range l.opened[before:] {
					if !waiting[opened] {
						t.Fatalf("slot %s was opened, but was not queued", opened)
					}
				}
				if l.current == nil && len(l.waiting) > 0 {
					t.Fatal("a slot is waiting while the queue is idle")
				}
				if slices.ContainsFunc(l.waiting, func(s slot) bool { return l.isCurrent(s.key) }) {
					t.Fatal("a key is both current and waiting")
				}
			}
			l.advance(10 * subscribeTime)
			if len(l.waiting) > 0 {
				t.Fatal("a slot was never opened")
			}
		})
	})
}
