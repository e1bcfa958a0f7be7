package transport

import (
	"bytes"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// callLog records the packets of each write.
type callLog struct {
	net.Conn
	calls [][][]byte
}

func (l *callLog) Write(b []byte) (int, error) {
	l.writeSegments(b, len(b))
	return len(b), nil
}

func (l *callLog) writeSegments(b []byte, size int) bool {
	l.calls = append(l.calls, slices.Collect(slices.Chunk(slices.Clone(b), size)))
	return true
}

func TestFragmentsAreSentTogether(t *testing.T) {
	const full, data, alert = 1225, 23, 21
	for name, tt := range map[string]struct {
		sizes          []int // negative: an alert
		overTCP        bool
		calls, delayed int
	}{
		"small messages":     {sizes: []int{100, 100}, calls: 2},
		"a message":          {sizes: []int{full, full, full, 80}, calls: 1},
		"a large message":    {sizes: append(slices.Repeat([]int{full}, 55), 80), calls: 3},
		"a closed window":    {sizes: []int{full, full}, delayed: 1},
		"a longer packet":    {sizes: []int{full, full + 3, 80}, calls: 2},
		"an alert":           {sizes: []int{full, full, -full}, calls: 2},
		"a message over TCP": {sizes: []int{full, full, 80}, overTCP: true, calls: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			log := &callLog{}
			c := &burstConn{Conn: log, writeSegments: func(b []byte, size int) bool { return !tt.overTCP && log.writeSegments(b, size) }}
			var written [][]byte
			for i, size := range tt.sizes {
				packet := bytes.Repeat([]byte{byte(i)}, max(size, -size))
				if packet[0] = data; size < 0 {
					packet[0] = alert
				}
				_, err := c.Write(packet)
				must(t, err)
				written = append(written, packet)
			}
			c.mu.Lock()
			calls := len(log.calls)
			c.mu.Unlock()
			time.Sleep(burstDelay) // synctest
			synctest.Wait()
			if calls != tt.calls || len(log.calls) != tt.calls+tt.delayed {
				t.Errorf("%s: %d calls immediately, and %d in total", name, calls, len(log.calls))
			}
			if !slices.EqualFunc(slices.Concat(log.calls...), written, bytes.Equal) {
				t.Errorf("%s: the packets or their order have changed", name)
			}
		})
	}
}
