package tap

import (
	"time"
	"unique"

	"dragoman/dialects"
)

// history is the latest events of a connection, up to a size. Every connection has one, and most
// frames are told to a whole room, so equal ones are kept once.
type history struct {
	dialed time.Time // zero: that event is forgotten
	frames []pastFrame
	size   int // as the events have it
}

type pastFrame struct {
	at     int64 // Unix time in nanoseconds
	data   unique.Handle[string]
	dir    dialects.Direction
	binary bool
}

// add takes an event of the kinds dialed and framed.
func (h *history) add(e event, limit int) {
	if h.size += e.size(); e.kind == dialed {
		h.dialed = e.at
	} else {
		h.frames = append(h.frames, pastFrame{e.at.UnixNano(), unique.Make(string(e.frame.Data)), e.dir, e.frame.Binary})
	}
	if h.size > limit && !h.dialed.IsZero() {
		h.dialed = time.Time{}
		h.size -= event{kind: dialed, conn: e.conn}.size()
	}
	for h.size > limit {
		h.size -= eventOverhead + len(h.frames[0].data.Value())
		h.frames[0] = pastFrame{}
		h.frames = h.frames[1:]
	}
}

// events returns what is kept of a connection, oldest first.
func (h *history) events(c *conn) (all []event) {
	if !h.dialed.IsZero() {
		all = append(all, event{kind: dialed, conn: c, at: h.dialed})
	}
	for _, f := range h.frames {
		all = append(all, event{
			kind: framed, conn: c, at: time.Unix(0, f.at), dir: f.dir, frame: dialects.Frame{Binary: f.binary, Data: []byte(f.data.Value())},
		})
	}
	return all
}
