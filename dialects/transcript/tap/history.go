package tap

import (
	"time"
	"unique"

	"dragoman/dialects"
)

// history holds the latest events of a connection, up to a size limit. Every connection has one and most frames
// are broadcast to a whole room, so equal frames are interned.
type history struct {
	dialed time.Time // zero once the dial event has been evicted
	frames []pastFrame
	size   int // sum of event.size
}

type pastFrame struct {
	at     int64 // Unix time in nanoseconds
	data   string
	handle unique.Handle[string] // keeps data interned; zero for a frame from the frameCache
	dir    dialects.Direction
	binary bool
}

func newPastFrame(e event) pastFrame {
	f := pastFrame{at: e.at.UnixNano(), dir: e.dir, binary: e.frame.Binary}
	if e.dir == dialects.Out && len(e.frame.Data) <= maxShortFrame { // a client's password must not outlast its history
		f.data = e.conn.hub.frames.intern(e.frame.Data)
		return f
	}
	f.handle = unique.Make(string(e.frame.Data))
	f.data = f.handle.Value()
	return f
}

// add stores an event of kind dialed or framed.
func (h *history) add(e event, limit int) {
	if e.size() > limit { // it would evict all events, and then itself
		*h = history{}
		return
	}
	if h.size += e.size(); e.kind == dialed {
		h.dialed = e.at
	} else {
		h.frames = append(h.frames, newPastFrame(e))
	}
	if h.size > limit && !h.dialed.IsZero() {
		h.dialed = time.Time{}
		h.size -= event{kind: dialed, conn: e.conn}.size()
	}
	for h.size > limit {
		h.size -= eventOverhead + len(h.frames[0].data)
		h.frames[0] = pastFrame{}
		h.frames = h.frames[1:]
	}
}

// events returns the stored events, oldest first.
func (h *history) events(c *conn) (all []event) {
	if !h.dialed.IsZero() {
		all = append(all, event{kind: dialed, conn: c, at: h.dialed})
	}
	for _, f := range h.frames {
		all = append(all, event{
			kind: framed, conn: c, at: time.Unix(0, f.at), dir: f.dir, frame: dialects.Frame{Binary: f.binary, Data: []byte(f.data)},
		})
	}
	return all
}
