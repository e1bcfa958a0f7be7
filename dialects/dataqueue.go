package dialects

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// congestedBytes is the backlog, beyond the transport's own buffer, at which senders are paused.
	congestedBytes = 256 << 10
	// minProgress is how many bytes a congested client must read within Limits.DataStall.
	minProgress = 128 << 10
	// queueOverhead is added to a message's size, which bounds the number of small messages.
	queueOverhead = 64
)

// DataQueue holds the messages that a reliable data channel cannot accept yet. It delivers all of them in order,
// or fails, unless DropBelow is set.
type DataQueue struct {
	// DropBelow, if not 0, is a rate in bit/s. A congested client that reads more slowly for Limits.DataStall loses the
	// queued messages, and stays connected.
	DropBelow int
	// OnDrop, if not nil, is called when the client loses messages and stays connected.
	OnDrop func()

	flow     *DataFlow
	write    func(data []byte) error // nil: the channel has not opened
	inFlight func() (int, error)     // see bridge.Peer.Unacknowledged
	failed   func(context.Context, error) error

	position  int64 // see Position
	messages  [][]byte
	bytes     int
	congested bool      // from congestedBytes until the queue is empty
	since     time.Time // start of the period in which progress is measured; zero: none
	progress  int       // bytes written since then
	payload   int       // the same without queueOverhead
	overflow  bool
	closed    bool
}

// NewQueue adds a queue to the flow. If the client stalls, the queue is closed and failed is
// called with a Lagged error; it must disconnect the client.
func (f *DataFlow) NewQueue(failed func(context.Context, error) error) *DataQueue {
	q := &DataQueue{flow: f, failed: failed}
	f.queues = append(f.queues, q)
	return q
}

// Open starts delivery on a peer's channel.
func (q *DataQueue) Open(p bridge.Peer, label string, text bool) {
	q.write = func(data []byte) error { return p.Message(label, text, data) }
	q.inFlight = func() (int, error) { return p.Unacknowledged(label) }
	q.flush()
	q.flow.schedule()
}

// Empty reports whether the channel has accepted all messages.
func (q *DataQueue) Empty() bool { return len(q.messages) == 0 }

// Position returns the number of bytes that Send has accepted.
func (q *DataQueue) Position() int64 { return q.position }

// HasDelivered reports whether the client has acknowledged the messages up to a Position, except those that were dropped.
func (q *DataQueue) HasDelivered(position int64) bool {
	if q.write == nil || q.overflow {
		return false
	}
	inFlight, err := q.inFlight()
	queued := q.bytes - queueOverhead*len(q.messages)
	return err == nil && q.position-int64(queued+inFlight) >= position
}

func (q *DataQueue) reportDrop() {
	if q.OnDrop != nil {
		q.OnDrop()
	}
}

// Send writes or queues a message. The caller must not modify data afterwards.
func (q *DataQueue) Send(ctx context.Context, data []byte) {
	f, size := q.flow, len(data)+queueOverhead
	if q.closed || q.overflow {
		return
	}
	q.overflow = f.bytes+size > f.conn.limits.DataBuffer
	if !q.overflow {
		q.messages = append(q.messages, data)
		q.position += int64(len(data))
		q.bytes += size
		f.bytes += size
	}
	was := q.congested
	if q.flush(); q.congested != was {
		f.reportCongestion(ctx)
	}
	f.schedule()
}

// Close discards the queue.
func (q *DataQueue) Close() {
	f := q.flow
	f.bytes -= q.bytes
	f.queues = slices.DeleteFunc(f.queues, func(o *DataQueue) bool { return o == q })
	*q = DataQueue{flow: f, closed: true}
}

// flush writes as many messages as the channel accepts.
func (q *DataQueue) flush() {
	f := q.flow
	for q.write != nil && !q.Empty() {
		data := q.messages[0]
		if err := q.write(data); bridge.CodeOf(err) == bridge.BadRequest {
			// Disconnecting the receiver would let any sender remove it from the room.
			f.conn.Log.Warn("data message not delivered", "bytes", len(data), "err", err)
			f.conn.Refused()
			q.reportDrop()
		} else if err != nil {
			break
		}
		size := len(data) + queueOverhead
		q.messages[0] = nil
		q.messages, q.bytes, q.progress = q.messages[1:], q.bytes-size, q.progress+size
		q.payload += len(data)
		f.bytes, f.retry = f.bytes-size, minRetry
	}
	// A client that is still connecting has the chat history queued, and must not pause senders.
	threshold := f.conn.limits.DataBuffer / 2
	if q.write != nil {
		threshold = min(threshold, congestedBytes)
	}
	q.congested = !q.Empty() && (q.congested || q.bytes > threshold)
	if !q.congested {
		q.since = time.Time{}
	}
}

func (q *DataQueue) needsTimer() bool {
	return q.overflow || q.congested || q.write != nil && !q.Empty()
}

// checkProgress fails the queue if it has overflowed or the client has stalled.
func (q *DataQueue) checkProgress(ctx context.Context) error {
	c := q.flow.conn
	var err error
	switch {
	case q.overflow:
		err = bridge.Errorf(bridge.Lagged, "data channel too slow: more than %d bytes are queued (limits.data_buffer)", c.limits.DataBuffer)
	case !q.congested:
	case q.DropBelow > 0:
		q.dropIfSlow()
	case q.since.IsZero() || q.progress >= minProgress:
		q.since, q.progress = time.Now(), 0
	case time.Since(q.since) >= c.limits.DataStall:
		err = bridge.Errorf(bridge.Lagged, "data channel stalled: less than %d bytes were read in %s (limits.data_stall)", minProgress, c.limits.DataStall)
	}
	if err == nil {
		return nil
	}
	c.Log.Warn("disconnecting a slow data channel receiver", "err", err)
	if n := c.Env.Counts; n != nil {
		n.DataStalled.Add(1)
	}
	failed := q.failed
	q.Close()
	return failed(ctx, err)
}

// dropIfSlow applies DropBelow to a congested queue.
func (q *DataQueue) dropIfSlow() {
	c, elapsed := q.flow.conn, time.Since(q.since)
	switch {
	case elapsed < c.limits.DataStall:
	case q.since.IsZero() || float64(8*q.payload) >= float64(q.DropBelow)*elapsed.Seconds():
		q.since, q.payload = time.Now(), 0
	default:
		c.Log.Warn("dropping messages for a slow data channel receiver", "messages", len(q.messages), "min_bitrate", q.DropBelow)
		if n := c.Env.Counts; n != nil {
			n.DataStalled.Add(1)
		}
		q.flow.bytes -= q.bytes
		q.messages, q.bytes, q.congested, q.since = nil, 0, false, time.Time{}
		q.reportDrop()
	}
}
