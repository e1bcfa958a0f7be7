package output

import (
	"slices"
	"sync"
	"time"

	"dragoman/media/live"
)

const (
	queueDuration = 2 * time.Second
	// queueLength bounds the queue if timestamps do not advance.
	queueLength = 1024
)

// frameQueue holds the frames for one connection. Its first frame, and the first after an overflow, is a key frame.
type frameQueue struct {
	format live.Format
	ready  chan struct{} // signals that the queue has frames

	mu         sync.Mutex
	frames     []live.Frame
	hasStarted bool
	isSkipping bool
}

func newFrameQueue(format live.Format) *frameQueue {
	return &frameQueue{format: format, ready: make(chan struct{}, 1), isSkipping: true}
}

// push adds a frame, and returns the number of frames that an overflow has dropped.
func (q *frameQueue) push(f live.Frame) (dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isSkipping && !isEntry(q.format, f) {
		if q.hasStarted {
			return 1
		}
		return 0
	}
	q.hasStarted, q.isSkipping = true, false
	q.frames = append(q.frames, f)
	if f.Time-q.frames[0].Time > queueDuration || len(q.frames) > queueLength {
		dropped = len(q.frames) - 1
		for dropped > 0 && !isEntry(q.format, q.frames[dropped]) {
			dropped--
		}
		if dropped == 0 {
			dropped, q.isSkipping = len(q.frames), true
		}
		q.frames = slices.Delete(q.frames, 0, dropped)
	}
	select {
	case q.ready <- struct{}{}:
	default:
	}
	return dropped
}

func (q *frameQueue) pop() (f live.Frame, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.frames) == 0 {
		return f, false
	}
	f = q.frames[0]
	q.frames = slices.Delete(q.frames, 0, 1)
	return f, true
}
