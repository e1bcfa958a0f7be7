package dialecttest

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

// Guest is a participant of another dialect: a bare session of the room model.
type Guest struct {
	*bridge.Session
	Seen    []bridge.Event                  // all events that Events has returned
	Streams map[string]bridge.PublicationID // publications created by acts: "camera", "screen"

	t testing.TB
}

// TryJoin joins a guest to a room. Its dialect is "other" unless the request names one.
func (w *World) TryJoin(req bridge.JoinRequest) (*Guest, error) {
	req.Dialect = cmp.Or(req.Dialect, "other")
	s, err := w.Rooms.Join(context.Background(), req)
	if err != nil {
		return nil, err
	}
	return &Guest{Session: s, Streams: map[string]bridge.PublicationID{}, t: w.T}, nil
}

// Join is like TryJoin but fails the test on error.
func (w *World) Join(req bridge.JoinRequest) *Guest {
	w.T.Helper()
	g, err := w.TryJoin(req)
	if err != nil {
		w.T.Fatal(err)
	}
	return g
}

// Events calls synctest.Wait and returns the events since the last call.
func (g *Guest) Events() []bridge.Event {
	synctest.Wait()
	events, _ := g.Drain(context.Background()) // a closed session still returns its last events
	g.Seen = append(g.Seen, events...)
	return events
}

// Must posts a command that the room must accept.
func (g *Guest) Must(c bridge.Command) {
	g.t.Helper()
	if err := g.Do(context.Background(), c); err != nil {
		g.t.Errorf("%T: %v", c, err)
	}
}

// Share publishes a new stream and returns its id.
func (g *Guest) Share(src bridge.Source, audio, video bridge.TrackState) bridge.PublicationID {
	g.t.Helper()
	id := bridge.NewPublicationID()
	g.Must(bridge.Publish{Publication: bridge.Publication{ID: id, Source: src, Audio: audio, Video: video}})
	return id
}

// find returns the latest participant of a name that the guest has seen join or knock.
func (g *Guest) find(name string) (id bridge.ParticipantID, ok bool) {
	g.Events()
	known := slices.Clone(g.At.Participants)
	for _, e := range g.Seen {
		switch e := e.(type) {
		case bridge.Joined:
			known = append(known, e.P)
		case bridge.Knocked:
			known = append(known, e.P)
		}
	}
	for _, p := range slices.Backward(known) {
		if p.Name == name {
			return p.ID, true
		}
	}
	return id, false
}
