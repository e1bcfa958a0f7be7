package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/roomlist"
)

// Limits of event streams.
const (
	MaxStreams = 20  // concurrent event streams
	MaxWatched = 500 // rooms that one stream watches; it reports the others from the room list

	pollInterval = time.Second      // between the ticks, the checks of peerings, and the attempts to join a room
	keepalive    = 15 * time.Second // so that proxies do not close an idle stream
	writeTimeout = 10 * time.Second // for one write
	flushSize    = 32 << 10         // bytes of events that start a write
)

// streamEvent is one event of an event stream.
type streamEvent struct {
	Kind        string       `json:"-"`
	Room        string       `json:"room,omitempty"`
	Is          *Room        `json:"is,omitempty"`
	Participant *Participant `json:"participant,omitempty"`
	Stream      *Stream      `json:"stream,omitempty"`
	Peering     *Peering     `json:"peering,omitempty"`
	ID          string       `json:"id,omitempty"`
	On          *bool        `json:"on,omitempty"`
	Reason      string       `json:"reason,omitempty"`
	Banned      bool         `json:"banned,omitempty"`
	Unanswered  []Unanswered `json:"unanswered,omitempty"`
}

// events streams room activity as server-sent events. For each existing or new room it sends "room" with all
// participants, then the changes, and finally "closed". It also reports state changes of this node's peerings.
// ?room= restricts the stream to one room, and ?unlisted=true adds the unlisted rooms. With ?overview=true it first sends
// all rooms without their participants, then watches only the occupied ones, and sends "tick". Chat is never included.
func (d *Dialect) events(w http.ResponseWriter, r *http.Request) error {
	s, err := d.newStream(w, r)
	if err != nil {
		return err
	}
	select {
	case d.streams <- struct{}{}:
		defer func() { <-d.streams }()
	default:
		return bridge.Errorf(bridge.TooMany, "too many event streams: the limit is %d", MaxStreams)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	if err := s.run(r.Context()); err != nil {
		if !s.started {
			return err
		}
		d.log.Debug("admin event stream ended", "err", err)
	}
	return nil
}

// stream is the state of one event consumer. It watches a room as a hidden participant.
type stream struct {
	dialect *Dialect
	w       http.ResponseWriter
	ctl     *http.ResponseController
	out     []byte // the events since the last flush
	started bool   // the response has been started
	ready   bool   // "ready" has been sent

	only     bridge.RoomID // empty for all rooms
	unlisted bool
	overview bool
	mask     *nameMask

	feed *roomlist.Subscription // nil with only
	listState

	wake    chan struct{}
	watched map[bridge.RoomID]*watch
	joining roomSet
	tasks   int // goroutines whose result has not been handled
	results chan joinResult

	peerings map[peeringKey]Peering // as last reported
}

func (d *Dialect) newStream(w http.ResponseWriter, r *http.Request) (s *stream, err error) {
	s = &stream{
		dialect: d, w: w, ctl: http.NewResponseController(w), listState: newListState(), wake: make(chan struct{}, 1),
		watched: map[bridge.RoomID]*watch{}, joining: roomSet{}, results: make(chan joinResult, MaxWatched),
	}
	if s.unlisted, err = wantsUnlisted(r); err != nil {
		return nil, err
	}
	if s.overview, err = readFlag(r, "overview"); err != nil {
		return nil, err
	}
	if only := r.URL.Query().Get("room"); only != "" {
		s.only, err = bridge.Normalize(only)
	} else {
		s.mask = d.newNameMask(r)
	}
	return s, err
}

func (s *stream) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer s.leaveAll(ctx)
	defer cancel()
	look, alive := time.NewTicker(pollInterval), time.NewTicker(keepalive)
	defer look.Stop()
	defer alive.Stop()
	var changed <-chan struct{}
	if s.only == "" {
		s.feed = s.dialect.rooms.feed.Subscribe(ctx)
		defer s.feed.Close()
		changed = s.feed.Changed
	}
	for err := s.poll(ctx); ; {
		if err == nil && len(s.results) == 0 { // joins finish in bursts
			err = s.flush()
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			err = s.poll(ctx)
		case <-look.C:
			err = cmp.Or(s.poll(ctx), s.sendTick())
		case <-alive.C:
			s.out = append(s.out, ": still here\n\n"...)
		case r := <-s.results:
			err = s.finishJoin(r)
		case <-s.wake:
			err = s.drain(ctx)
		}
	}
}

// poll applies the changes of the room list, repeats failed joins, and reports changed peerings.
func (s *stream) poll(ctx context.Context) (err error) {
	s.mask.expireLookups()
	if s.only == "" {
		update, ok := s.feed.Take()
		if !ok {
			return nil
		}
		err = s.applyUpdate(ctx, update)
	} else if len(s.watched)+len(s.joining) == 0 {
		err = s.watchRooms(ctx, []bridge.RoomID{s.only})
	}
	if err != nil {
		return err
	}
	return s.sendReady()
}

// sendReady reports changed peerings, and then sends "ready" unless the stream has sent it.
func (s *stream) sendReady() error {
	if err := s.reportPeerings(); err != nil || s.ready {
		return err
	}
	s.ready = true
	return cmp.Or(s.send(streamEvent{Kind: "ready"}), s.flush())
}

func (s *stream) sendTick() error {
	if !s.overview {
		return nil
	}
	return s.send(streamEvent{Kind: "tick", Unanswered: unansweredOf(s.absent)})
}

func (s *stream) send(t streamEvent) error {
	data, err := json.Marshal(s.mask.applyToEvent(t))
	if err != nil {
		return err
	}
	s.out = fmt.Appendf(s.out, "event: %s\ndata: %s\n\n", t.Kind, data)
	if len(s.out) < flushSize {
		return nil
	}
	return s.flush()
}

func (s *stream) flush() error {
	if len(s.out) == 0 {
		return nil
	}
	if err := s.ctl.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	s.started = true
	_, err := s.w.Write(s.out)
	s.out = s.out[:0]
	if err != nil {
		return err
	}
	return s.ctl.Flush()
}

// renderInRoom is render for a session's events, whose bridge.Recording also covers streams. It tracks the changes in room.
func renderInRoom(room *bridge.Info, e bridge.Event) (events []streamEvent) {
	wasRecorded := room.IsRecorded()
	switch e := e.(type) {
	case bridge.RoomChanged:
		recording := room.Recording // its own event follows
		*room, events = e.Room, render(e)
		room.Recording = recording
	case bridge.Recording:
		room.Recording = e.On
	default:
		return render(e)
	}
	if room.IsRecorded() != wasRecorded {
		events = append(events, render(bridge.Recording{On: !wasRecorded})...)
	}
	return events
}

// render converts a room event to stream events. Most room events have none.
func render(e bridge.Event) []streamEvent {
	switch e := e.(type) {
	case bridge.RoomChanged:
		is := roomOf(e.Room)
		return []streamEvent{{Kind: "changed", Is: &is}}
	case bridge.Joined:
		return []streamEvent{participantEvent("joined", e.P, false)}
	case bridge.Changed:
		return []streamEvent{participantEvent("participant", e.P, false)}
	case bridge.Knocked:
		if e.Gone {
			return []streamEvent{{Kind: "left", ID: e.P.ID.String(), Reason: "waited"}}
		}
		return []streamEvent{participantEvent("joined", e.P, true)}
	case bridge.Left:
		return []streamEvent{{Kind: "left", ID: e.P.ID.String(), Reason: enumName(reasonNames, e.Reason), Banned: e.Banned}}
	case bridge.Elsewhere:
		return []streamEvent{elsewhereEvent(e)}
	case bridge.Published:
		return []streamEvent{publicationEvent("stream", e.Pub)}
	case bridge.PublicationChanged:
		return []streamEvent{publicationEvent("stream", e.Pub)}
	case bridge.Unpublished:
		return []streamEvent{publicationEvent("unpublished", e.Pub)}
	case bridge.Talking:
		return []streamEvent{{Kind: "talking", ID: e.ID.String(), On: &e.On}}
	case bridge.Recording:
		return []streamEvent{{Kind: "recording", On: &e.On}}
	}
	return nil
}

// elsewhereEvent reports that a participant has entered or left a breakout room.
func elsewhereEvent(e bridge.Elsewhere) streamEvent {
	if e.Gone {
		return streamEvent{Kind: "left", ID: e.P.ID.String(), Reason: "left breakout room", Banned: e.Banned}
	}
	return participantEvent("joined", e.P, false)
}

func participantEvent(kind string, p bridge.Participant, waiting bool) streamEvent {
	v := participantOf(p, waiting)
	return streamEvent{Kind: kind, Participant: &v}
}

func publicationEvent(kind string, p bridge.Publication) streamEvent {
	v := streamOf(p)
	return streamEvent{Kind: kind, Stream: &v}
}
