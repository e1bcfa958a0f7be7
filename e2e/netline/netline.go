// Package netline emulates a wide-area line between two network namespaces, on kernels without netem.
package netline

import (
	"bytes"
	"io"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	maxFrame    = 1 << 16 // bytes
	maxInFlight = 1 << 14 // frames in one direction; further frames count as dropped
	glidePeriod = 500 * time.Millisecond
)

// Shape describes one direction of a line. The zero value forwards every frame immediately. Frames are never reordered.
type Shape struct {
	Kbps  int           // includes the Ethernet header; 0: unlimited
	Queue time.Duration // a frame that would wait longer for the rate limit is dropped
	Delay time.Duration // half of the round trip
	Glide time.Duration // a further delay moves linearly to a random value below Glide, twice a second
	Loss  float64       // probability of losing a frame before the queue
	Cut   bool          // every new frame is lost
}

// Counters describes the frames that have entered one direction.
type Counters struct {
	Frames, Bytes int           // accepted for delivery
	Dropped       int           // by the full queue
	Lost          int           // by Loss or Cut
	Queued        time.Duration // sum of the accepted frames' times in the queue
}

// Since returns the growth since an earlier reading.
func (c Counters) Since(earlier Counters) Counters {
	c.Frames -= earlier.Frames
	c.Bytes -= earlier.Bytes
	c.Dropped -= earlier.Dropped
	c.Lost -= earlier.Lost
	c.Queued -= earlier.Queued
	return c
}

// MeanQueue returns the mean time that an accepted frame spent in the queue.
func (c Counters) MeanQueue() time.Duration { return c.Queued / time.Duration(max(c.Frames, 1)) }

// DroppedPercent returns the percentage of the frames at the queue that it dropped.
func (c Counters) DroppedPercent() float64 {
	return 100 * float64(c.Dropped) / float64(max(c.Frames+c.Dropped, 1))
}

// Line carries frames between two devices. Its methods, and those of its directions, may be called concurrently.
type Line struct {
	Down *Direction // from the first device to the second
	Up   *Direction

	devices []io.Closer
	closed  chan struct{}
	workers sync.WaitGroup
}

// start connects two devices, on which each read or write is one frame.
func start(first, second io.ReadWriteCloser) *Line {
	l := &Line{Down: newDirection(1), Up: newDirection(2), devices: []io.Closer{first, second}, closed: make(chan struct{})}
	l.workers.Go(func() { l.Down.readFrames(first) })
	l.workers.Go(func() { l.Down.writeFrames(second, l.closed) })
	l.workers.Go(func() { l.Up.readFrames(second) })
	l.workers.Go(func() { l.Up.writeFrames(first, l.closed) })
	return l
}

func (l *Line) stop() {
	close(l.closed)
	for _, device := range l.devices {
		device.Close()
	}
	l.workers.Wait()
}

// Set gives both directions a shape.
func (l *Line) Set(s Shape) {
	l.Down.Set(s)
	l.Up.Set(s)
}

// Direction is one half of a line, with its own queue.
type Direction struct {
	seed     uint64
	inFlight chan frame

	mu       sync.Mutex
	shape    Shape
	shapedAt time.Time
	idleAt   time.Time // when the queue will be empty
	losses   *rand.Rand
	counters Counters
}

type frame struct {
	data []byte
	due  time.Time
}

func newDirection(seed uint64) *Direction {
	return &Direction{seed: seed, inFlight: make(chan frame, maxInFlight), losses: rand.New(rand.NewPCG(seed, 0))}
}

// Set changes the shape for the frames that enter from now on. A gliding delay takes the same course after each call.
func (d *Direction) Set(s Shape) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shape = s
	d.shapedAt = time.Now()
}

// Counters returns the totals since the line was created.
func (d *Direction) Counters() Counters {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counters
}

func (d *Direction) readFrames(device io.Reader) {
	defer close(d.inFlight)
	buffer := make([]byte, maxFrame)
	for {
		n, err := device.Read(buffer)
		if err != nil {
			return
		}
		d.enqueue(buffer[:n])
	}
}

func (d *Direction) enqueue(data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	chance := d.losses.Float64()
	if d.shape.Cut || chance < d.shape.Loss {
		d.counters.Lost++
		return
	}
	now := time.Now()
	wait := max(d.idleAt.Sub(now), 0)
	limited := d.shape.Kbps > 0
	if limited && wait > d.shape.Queue || len(d.inFlight) == maxInFlight {
		d.counters.Dropped++
		return
	}
	d.idleAt = now.Add(wait)
	if limited {
		d.idleAt = d.idleAt.Add(time.Duration(8*len(data)) * time.Millisecond / time.Duration(d.shape.Kbps))
	}
	d.counters.Frames++
	d.counters.Bytes += len(data)
	d.counters.Queued += wait
	d.inFlight <- frame{bytes.Clone(data), d.idleAt.Add(d.shape.Delay + d.glideAt(d.idleAt))}
}

// glideAt returns the gliding delay, which depends only on the time and not on the traffic.
func (d *Direction) glideAt(at time.Time) time.Duration {
	if d.shape.Glide == 0 {
		return 0
	}
	level := func(step uint64) float64 { return rand.New(rand.NewPCG(d.seed, step)).Float64() }
	elapsed := at.Sub(d.shapedAt)
	step := uint64(elapsed / glidePeriod)
	progress := float64(elapsed%glidePeriod) / float64(glidePeriod)
	return time.Duration(float64(d.shape.Glide) * ((1-progress)*level(step) + progress*level(step+1)))
}

func (d *Direction) writeFrames(device io.Writer, closed <-chan struct{}) {
	for f := range d.inFlight {
		select {
		case <-time.After(time.Until(f.due)):
			_, _ = device.Write(f.data) // a device that is down loses the frame
		case <-closed:
			return
		}
	}
}
