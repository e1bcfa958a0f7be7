package tap

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/record"
)

// logLife is how long a node keeps the log of a tap that another node has started, and may have forgotten.
const logLife = 24 * time.Hour

// An entry is one fact of a meeting. Nodes exchange entries as JSON, and skip those that they do not know.
type entry struct {
	At   time.Duration   // since the node's Hub.epoch
	Conn dialects.ConnID `json:",omitempty"` // unique on its node
	Out  bool            `json:",omitempty"` // from the server to a client

	// One of the following is set.
	Dial     *dialEntry       `json:",omitempty"`
	Frame    *dialects.Frame  `json:",omitempty"`
	Closed   *dialects.Ending `json:",omitempty"`
	Exchange *exchangeEntry   `json:",omitempty"`
	Person   *personEntry     `json:",omitempty"`
	Join     *joinEntry       `json:",omitempty"`
	Poll     *record.Poll     `json:",omitempty"`
	Room     *roomEntry       `json:",omitempty"` // only one that no client of the meeting has created
	Media    *mediaEntry      `json:",omitempty"`
	Operator string           `json:",omitempty"` // an action through the admin API
	Cut      string           `json:",omitempty"` // why the rest of the meeting is not recorded

	node int // set by the node that merges the logs
}

// dialEntry is the head of a request. URI starts at the node's root, and is empty for plain TCP.
type dialEntry struct {
	Dialect, Method, URI string
	Header               http.Header
	Companion            bool `json:",omitempty"` // it carries the media of another connection's participant
}

type exchangeEntry struct {
	dialEntry
	Status         int
	ResponseHeader http.Header
	Body, Answer   []byte
}

// size estimates the bytes of memory that the entry keeps alive.
func (e *entry) size() int {
	const overhead, headSize = 256, 4096
	switch {
	case e.Frame != nil:
		return overhead + len(e.Frame.Data)
	case e.Media != nil:
		return overhead + len(e.Media.Data)
	case e.Exchange != nil:
		return headSize + len(e.Exchange.Body) + len(e.Exchange.Answer)
	case e.Dial != nil, e.Room != nil:
		return headSize
	}
	return overhead
}

// meetingLog holds one node's part of a meeting.
type meetingLog struct {
	hub     *Hub
	tap     *tap
	created time.Time // of the room, if it existed when the tap started
	hosted  string    // transcript.Room.Hosted, if the room is a host's

	// The tap's goroutine owns these until tap.done is closed.
	entries []entry
	size    int
	people  map[personEntry]bool // the other participants that entries has
	pubs    map[bridge.PublicationID]bool

	// Hub.mu guards these.
	expiry *time.Timer                   // nil if this node has started the tap
	clocks map[bridge.NodeID]clockOffset // measured at the start
}

// openLog returns the log of a room, and starts it if there is none. own means that this node starts the tap.
func (h *Hub) openLog(ctx context.Context, room string, own bool) (*meetingLog, error) {
	l := &meetingLog{hub: h, tap: newTap(admin.Selection{Room: room}, h.cfg.Buffer)}
	l.people, l.pubs = map[personEntry]bool{}, map[bridge.PublicationID]bool{}
	l.tap.meeting, l.hosted = l, transcript.HostedRoom
	if h.site.IsScheduled != nil && h.site.IsScheduled(ctx, bridge.RoomID(room)) {
		l.hosted = transcript.HostedMeeting
	}
	if h.site.Lookup != nil {
		info, _ := h.site.Lookup(ctx, bridge.RoomID(room)) // a client may create the room later
		l.created = info.Created
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if running := h.meetings[room]; running != nil {
		return running, nil
	}
	if len(h.meetings) >= h.cfg.Taps {
		return nil, bridge.Errorf(bridge.TooMany, "too many rooms are tapped; stop a tap or raise transcripts.taps")
	}
	if err := h.add(l.tap); err != nil {
		return nil, err
	}
	if !own {
		l.expiry = time.AfterFunc(logLife, func() { h.takeLog(room) })
		h.cfg.Log.Info("transcript tap started by another node", "room", room)
	}
	h.meetings[room] = l
	h.writers.Go(l.run)
	return l, nil
}

// stopLog stops the log of a room and returns it, or nil.
func (h *Hub) stopLog(room string) *meetingLog {
	h.mu.Lock()
	l := h.meetings[room]
	h.mu.Unlock()
	if l != nil {
		l.tap.stop(nil)
		<-l.tap.done
	}
	return l
}

// takeLog is stopLog, and also removes the log from the hub.
func (h *Hub) takeLog(room string) *meetingLog {
	l := h.stopLog(room)
	h.mu.Lock()
	defer h.mu.Unlock()
	if l == nil || h.meetings[room] != l {
		return nil
	}
	if l.expiry != nil {
		l.expiry.Stop()
	}
	delete(h.meetings, room)
	return l
}

func (l *meetingLog) run() {
	defer close(l.tap.done)
	room := l.tap.of.Room
	filter := newRoomFilter(room, l.hub.cfg.Buffer, l.write)
	// A k3k client may request its ticket from another node. RoomService's messages start with the room's name.
	for _, marker := range []string{quirks.K3KID("room", room), quirks.K3KID("invite", room), "/rooms/" + room + "/", "\n" + string(rune(len(room))) + room} {
		filter.markers = append(filter.markers, []byte(marker))
	}
	l.tap.stop(l.tap.drain(filter.handleEvent))
	l.hub.remove(l.tap)
	if why := l.tap.failure(); why != "" {
		cut := entry{Cut: why}
		for i := range l.entries {
			cut.At = max(cut.At, l.entries[i].At)
		}
		l.entries = append(l.entries, cut)
		l.hub.cfg.Log.Warn("transcript of a meeting stopped", "room", room, "reason", why)
	}
}

func (l *meetingLog) write(e event) error {
	x, ok := l.entryOf(e)
	if !ok {
		return nil
	}
	if l.size += x.size(); int64(l.size) > l.hub.cfg.FileSize {
		return errors.New("the meeting's signalling has reached transcripts.file_size")
	}
	switch e.kind { // the effects of a request precede its response
	case requested:
		e.at = e.exchange.started
	case dialed:
		e.at = e.conn.started
	}
	if e.conn != nil {
		x.Conn = e.conn.id
	}
	x.At = e.at.Sub(l.hub.epoch)
	l.entries = append(l.entries, x)
	return nil
}

func (l *meetingLog) entryOf(e event) (_ entry, ok bool) {
	switch e.kind {
	case dialed:
		return entry{Dial: new(l.headOf(e.conn.dialect, e.conn.request))}, true
	case framed:
		return entry{Frame: new(e.frame), Out: e.dir == dialects.Out}, len(e.frame.Data) > 0
	case closed:
		return entry{Closed: new(e.ending), Out: e.ending.ByServer}, true
	case requested:
		x := e.exchange
		return entry{Exchange: &exchangeEntry{l.headOf(x.dialect, x.request), x.response.StatusCode, x.response.Header, x.body, x.answer}}, hasEffect(x.request)
	case noted:
		return *e.note, l.acceptNote(e.note)
	}
	return entry{}, false
}

// acceptNote rejects a participant that is known already, and the publications of other rooms.
func (l *meetingLog) acceptNote(e *entry) bool {
	switch {
	case e.Person != nil && !e.Person.Self:
		known := l.people[*e.Person]
		l.people[*e.Person] = true
		return !known
	case e.Media != nil && e.Media.Fact == published:
		l.pubs[e.Media.Pub] = true
	case e.Media != nil && e.Media.Fact == forwarded:
		return l.pubs[e.Media.Pub]
	}
	return true
}

func (l *meetingLog) headOf(dialect string, r *http.Request) dialEntry {
	if r == nil {
		return dialEntry{Dialect: dialect}
	}
	uri := strings.TrimSuffix(l.hub.site.Prefixes[dialect], "/") + r.URL.RequestURI()
	if dialect != "livekit" && strings.HasPrefix(r.URL.Path, dialects.CompanionPath+"/") {
		return dialEntry{"livekit", r.Method, uri, r.Header, true}
	}
	return dialEntry{dialect, r.Method, uri, r.Header, false}
}

// hasEffect reports whether a request can change a meeting. The responses to the others describe the site.
func hasEffect(r *http.Request) bool {
	for _, part := range []string{"/turn", "Service/List", "Service/Get"} {
		if strings.Contains(r.URL.Path, part) {
			return false
		}
	}
	return r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
}
