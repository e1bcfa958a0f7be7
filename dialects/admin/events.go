package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
)

// Limits of event streams.
const (
	MaxStreams = 20  // concurrent event streams
	MaxWatched = 500 // rooms that one stream watches; it polls the others

	pollInterval = time.Second      // how often a stream checks for new rooms
	keepalive    = 15 * time.Second // so that proxies do not close an idle stream
	writeTimeout = 10 * time.Second // for one write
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
}

// events streams room activity as server-sent events. For each existing or new room it sends "room" with all
// participants, then the changes, and finally "closed". It also reports state changes of this node's peerings.
// ?room= restricts the stream to one room, and ?unlisted=true adds the unlisted rooms. Chat is never included.
func (d *Dialect) events(w http.ResponseWriter, r *http.Request) error {
	unlisted, err := wantsUnlisted(r)
	if err != nil {
		return err
	}
	select {
	case d.streams <- struct{}{}:
		defer func() { <-d.streams }()
	default:
		return bridge.Errorf(bridge.TooMany, "too many event streams: the limit is %d", MaxStreams)
	}
	s := newStream(d, w)
	if only := r.URL.Query().Get("room"); only != "" {
		id, err := bridge.Normalize(only)
		if err != nil {
			return err
		}
		s.only = id
	} else {
		s.unlisted, s.mask = unlisted, d.newNameMask(r)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	defer func() { s.leaveRooms(r.Context(), slices.Collect(maps.Keys(s.rooms))) }()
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
	started bool          // the response has been started
	only    bridge.RoomID // empty for all rooms
	wake    chan struct{}
	rooms   map[bridge.RoomID]*bridge.Session

	unlisted bool
	mask     *nameMask

	polled   map[string]Room        // the rooms that are not watched, as last reported
	peerings map[peeringKey]Peering // as last reported
}

func newStream(d *Dialect, w http.ResponseWriter) *stream {
	return &stream{dialect: d, w: w, ctl: http.NewResponseController(w), wake: make(chan struct{}, 1), rooms: map[bridge.RoomID]*bridge.Session{}}
}

func (s *stream) run(ctx context.Context) error {
	look, alive := time.NewTicker(pollInterval), time.NewTicker(keepalive)
	defer look.Stop()
	defer alive.Stop()
	if err := s.poll(ctx); err != nil {
		return err
	}
	if err := s.write("event: ready\ndata: {}\n\n"); err != nil {
		return err
	}
	for {
		var err error
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
			err = s.poll(ctx)
		case <-alive.C:
			err = s.write(": still here\n\n")
		case <-s.wake:
			err = s.drain(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// poll joins new rooms and reports changed peerings.
func (s *stream) poll(ctx context.Context) error {
	if err := s.pollRooms(ctx); err != nil {
		return err
	}
	return s.reportPeerings()
}

// drain emits the pending events of all rooms. If a session has ended, because its room closed or the consumer was
// too slow, the next poll tries to join again.
func (s *stream) drain(ctx context.Context) error {
	for id, x := range s.rooms {
		events, lost := x.Drain(ctx)
		for _, e := range events {
			for _, t := range renderInRoom(&x.At.Room, e) {
				t.Room = string(id)
				if err := s.send(t); err != nil {
					return err
				}
			}
		}
		if lost != nil {
			delete(s.rooms, id)
			if err := s.send(streamEvent{Kind: "closed", Room: string(id), Reason: bridge.MessageOf(lost)}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *stream) send(t streamEvent) error {
	data, err := json.Marshal(s.mask.applyToEvent(t))
	if err != nil {
		return err
	}
	return s.write(fmt.Sprintf("event: %s\ndata: %s\n\n", t.Kind, data))
}

func (s *stream) write(text string) error {
	if err := s.ctl.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	s.started = true
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	return s.ctl.Flush()
}

// renderInRoom is render for a session's events, whose bridge.Recording also covers streams. It tracks both in room.
func renderInRoom(room *bridge.Info, e bridge.Event) (events []streamEvent) {
	wasRecorded := room.IsRecorded()
	switch e := e.(type) {
	case bridge.RoomChanged:
		room.Stream, events = e.Room.Stream, render(e)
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
		return []streamEvent{{Kind: "left", ID: e.P.ID.String(), Reason: enumName(reasonNames, e.Reason)}}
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
		return streamEvent{Kind: "left", ID: e.P.ID.String(), Reason: "left breakout room"}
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
