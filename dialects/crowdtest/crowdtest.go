// Package crowdtest puts many signaling-only participants in one room. It measures the cost for a dialect's
// clients and the server, and checks that no client is disconnected.
package crowdtest

import (
	"bytes"
	"fmt"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// Clients describes how a dialect's clients behave in one room.
type Clients struct {
	// Join connects client i and returns when it has joined.
	Join func(i int) (*websocket.Conn, error)
	// InTurn makes clients join sequentially, for dialects that send a client the other participants before its
	// join completes.
	InTurn bool
	// Joined is a substring of the one frame that notifies each other client of a join.
	Joined string
	// Change returns the first client's nth frame that changes its state. Every other client is then notified by a
	// frame that contains Changed.
	Change  func(n int) string
	Changed string
	// Reply returns a client's automatic response to a frame, or nil for none. Reply itself may be nil.
	Reply func(frame []byte) []byte

	Host bridge.Host // the room's host, for participants of other dialects
	Room bridge.RoomID
	// Ask is a frame that gets an immediate response containing Answer.
	Ask, Answer string
}

// Run benchmarks rooms of several sizes. It measures the total memory, including the clients' connections, and the
// time until all clients are notified of a join and of a change.
func Run(b *testing.B, open func(tb testing.TB) Clients) {
	for _, n := range []int{100, 400, 1000, 2000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			c := &crowd{Clients: open(b), notified: make(chan struct{}, 1<<22)}
			heapBefore, stacksBefore := measureMemory()
			defer c.close()
			c.fill(b, n)
			heap, stacks := measureMemory()
			b.Run("join", func(b *testing.B) {
				done := MeasureCPU(b)
				for b.Loop() {
					c.join(b)
					c.wait(len(c.all) - 1)
				}
				done()
				b.ReportMetric((heap-heapBefore+stacks-stacksBefore)/(1<<20), "MB")
				b.ReportMetric((heap-heapBefore)/(1<<10)/float64(n), "heap-KiB/client")
			})
			b.Run("change", func(b *testing.B) {
				done := MeasureCPU(b)
				for i := 0; b.Loop(); i++ {
					if err := c.all[0].write([]byte(c.Change(i))); err != nil {
						b.Fatal(err)
					}
					c.wait(len(c.all) - 1)
				}
				done()
			})
		})
	}
}

// crowd is a set of clients in one room that read all their frames.
type crowd struct {
	Clients
	all      []*client
	notified chan struct{} // one value per join or change notification received
}

// client is one client of a crowd.
type client struct {
	*websocket.Conn
	writes chan struct{} // write lock; capacity 1
}

func (c *client) write(frame []byte) error {
	c.writes <- struct{}{}
	defer func() { <-c.writes }()
	return c.WriteMessage(websocket.TextMessage, frame)
}

// fill joins more clients, several at a time, and waits for all notifications.
func (c *crowd) fill(tb testing.TB, more int) {
	tb.Helper()
	was := len(c.all)
	in := make(chan error)
	var next atomic.Int64
	c.all = append(c.all, make([]*client, more)...)
	for range c.joinConcurrency() {
		go func() {
			for i := was + int(next.Add(1)) - 1; i < was+more; i = was + int(next.Add(1)) - 1 {
				var err error
				c.all[i], err = c.enter(i)
				in <- err
			}
		}()
	}
	for range more {
		if err := <-in; err != nil {
			tb.Fatal(err)
		}
	}
	c.wait((len(c.all)*(len(c.all)-1) - was*(was-1)) / 2)
}

// joinConcurrency returns the number of concurrent joins.
func (c *crowd) joinConcurrency() int {
	if c.InTurn {
		return 1
	}
	return 16
}

// join joins one more client.
func (c *crowd) join(tb testing.TB) {
	tb.Helper()
	one, err := c.enter(len(c.all))
	if err != nil {
		tb.Fatal(err)
	}
	c.all = append(c.all, one)
}

func (c *crowd) enter(i int) (*client, error) {
	ws, err := c.Join(i)
	if err != nil {
		return nil, fmt.Errorf("client %d: %w", i, err)
	}
	one := &client{ws, make(chan struct{}, 1)}
	go c.read(one, i == 0)
	return one, nil
}

// read reads until the connection ends. changes is true for the first client, which sends the changes.
func (c *crowd) read(one *client, changes bool) {
	for {
		_, data, err := one.ReadMessage()
		if err != nil {
			return
		}
		if c.Reply != nil {
			if r := c.Reply(data); r != nil && one.write(r) != nil {
				return
			}
		}
		if bytes.Contains(data, []byte(c.Joined)) || !changes && bytes.Contains(data, []byte(c.Changed)) {
			c.notified <- struct{}{}
		}
	}
}

func (c *crowd) wait(times int) {
	for range times {
		<-c.notified
	}
}

func (c *crowd) close() {
	for _, one := range c.all {
		if one != nil { // nil if it never joined
			one.Close()
		}
	}
}

// measureMemory returns the memory in use after garbage collection, in bytes.
func measureMemory() (heap, stacks float64) {
	runtime.GC() // twice, because sync.Pool contents survive one collection
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc), float64(m.StackInuse)
}

// MeasureCPU returns a function that reports the CPU time per operation. Unlike wall time, that is stable on a
// busy host.
func MeasureCPU(b *testing.B) func() {
	begin := cpuTime()
	return func() { b.ReportMetric(float64((cpuTime()-begin).Microseconds())/1000/float64(b.N), "cpu-ms/op") }
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
