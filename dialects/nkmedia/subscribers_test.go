//go:build !race

package nkmedia_test

import (
	"bytes"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/crowdtest"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/testkit"
)

// audience is a conference with one speaker of another dialect, and clients that only subscribe to its events.
type audience struct {
	tb       testing.TB
	w        *world
	speaker  *bridge.Session
	clients  []*websocket.Conn
	readers  sync.WaitGroup
	messages chan struct{} // one value for each msglog_new_msg event that a client has received
	started  atomic.Int64  // started_member events that all clients together have received
	wait     func()        // waits until the server has handled all events
}

func newAudience(tb testing.TB, wait func()) *audience {
	a := &audience{tb: tb, w: newWorld(tb), messages: make(chan struct{}, 1<<12), wait: wait}
	a.w.Env.Limits = dialects.Limits{Rate: 1e6, Burst: 1e6}
	a.w.OpenForCrowd(nkmedia.New())
	last, _ := bridge.ParticipantIDFrom(bytes.Repeat([]byte{0xff}, 16)) // the worst case for a search of the roster
	var err error
	a.speaker, err = a.w.Rooms.Join(tb.Context(), bridge.JoinRequest{Room: "x", ID: last, Name: "Ann", Dialect: "other", Create: &bridge.Spec{}})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		a.leave(len(a.clients))
		a.readers.Wait()
	})
	return a
}

// join adds n subscribers, and waits until all events have been handled.
func (a *audience) join(n int) {
	a.tb.Helper()
	for range n {
		ws, _, err := dialecttest.Dialer(a.w.Local).Dial("ws://nkmedia.test/", nil)
		for _, q := range []string{
			fmt.Sprintf(`"class":"core","subclass":"user","cmd":"login","data":{"user":"user%d","pass":"s"}`, len(a.clients)),
			`"class":"media","subclass":"conf","cmd":"msglog_get","data":{"conf_id":"x"}`,
			`"class":"core","subclass":"event","cmd":"subscribe","data":{"class":"media","subclass":"conf","obj_id":"x"}`,
		} {
			if err == nil {
				err = call(ws, q)
			}
		}
		if err != nil {
			a.tb.Fatal(err)
		}
		a.clients = append(a.clients, ws)
		a.readers.Go(func() { a.read(ws) })
		a.settle()
	}
}

func (a *audience) read(ws *websocket.Conn) {
	for {
		_, frame, err := ws.ReadMessage()
		if err != nil {
			return
		}
		if r := reply(frame); r != nil && ws.WriteMessage(websocket.TextMessage, r) != nil {
			return
		}
		if bytes.Contains(frame, []byte(`"msglog_new_msg"`)) {
			a.messages <- struct{}{}
		} else if bytes.Contains(frame, []byte(`"started_member"`)) {
			a.started.Add(1)
		}
	}
}

// leave disconnects n subscribers at the same time, and waits until all events have been handled.
func (a *audience) leave(n int) {
	stay := len(a.clients) - n
	for _, ws := range a.clients[stay:] {
		ws.Close()
	}
	a.clients = a.clients[:stay]
	a.settle()
}

func (a *audience) settle() {
	a.wait()
	_, _ = a.speaker.Drain(a.tb.Context())
}

func (a *audience) say() {
	if err := a.speaker.Do(a.tb.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: "still there?"}); err != nil {
		a.tb.Fatal(err)
	}
}

// flush sends a message and waits until every subscriber has received it, and therefore all earlier events.
func (a *audience) flush() {
	a.say()
	timeout := time.After(testkit.Timeout)
	for i := range a.clients {
		select {
		case <-a.messages:
		case <-timeout:
			a.tb.Fatalf("only %d of %d subscribers received a message", i, len(a.clients))
		}
	}
}

// allocationsPerClient returns the allocations of one join and leave, divided by the number of subscribers.
func (a *audience) allocationsPerClient() float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	a.join(1)
	a.leave(1)
	runtime.ReadMemStats(&after)
	return float64(after.Mallocs-before.Mallocs) / float64(len(a.clients))
}

func TestManySubscribers(t *testing.T) { checkSubscribers(t, 240) }

// checkSubscribers checks that the work per subscriber does not grow with the room, and that no other client is
// disconnected when five eighths of n leave. Virtual time hides CPU time, so allocations stand for the work.
func checkSubscribers(t *testing.T, n int) {
	synctest.Test(t, func(t *testing.T) {
		a := newAudience(t, synctest.Wait)
		a.join(40)
		small := a.allocationsPerClient()
		a.join(n - 40)
		if large := a.allocationsPerClient(); large > 1.5*small {
			t.Errorf("a join and a leave cause %.0f allocations per subscriber among %d, and %.0f among 40", large, n, small)
		}
		a.leave(n * 5 / 8)
		a.say()
		a.settle()
		if got := len(a.messages); got != len(a.clients) {
			t.Errorf("%d of the remaining %d subscribers received a message", got, len(a.clients))
		}
	})
}

// BenchmarkSubscribers measures a join and a leave among clients that only subscribe to a conference. It includes
// one chat message, which shows that all clients have handled both.
func BenchmarkSubscribers(b *testing.B) {
	for _, n := range []int{100, 200, 800} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			a := newAudience(b, func() {})
			for len(a.clients) < n {
				a.join(10)
				a.flush()
			}
			for a.started.Load() < int64(n*(n-1)/2) { // readers are announced after a delay
				a.flush()
			}
			done := crowdtest.MeasureCPU(b)
			for b.Loop() {
				a.join(1)
				a.leave(1)
				a.flush()
			}
			done()
		})
	}
}
