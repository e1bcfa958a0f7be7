package livekittest

import (
	"context"
	"testing"

	"dragoman/bridge/bridgetest"
	"dragoman/cluster/livekit/guest"
)

// The types of package guest are here, too, so that tests need this package only.
type (
	// Client is a client of LiveKit's own.
	Client = guest.Client
	// JoinOptions say how it joins.
	JoinOptions = guest.JoinOptions
	// Flow is what has come of a track.
	Flow = guest.Flow
	// Told is something that the client was told.
	Told = guest.Told
	// What says of what sort that is.
	What = guest.What
)

// Sources, and what clients are told: see package guest.
const (
	Camera       = guest.Camera
	Microphone   = guest.Microphone
	Screen       = guest.Screen
	ScreenSound  = guest.ScreenSound
	ChatTopic    = guest.ChatTopic
	Came         = guest.Came
	Left         = guest.Left
	Said         = guest.Said
	Sent         = guest.Sent
	Muted        = guest.Muted
	Unmuted      = guest.Unmuted
	Published    = guest.Published
	Unpublished  = guest.Unpublished
	Talks        = guest.Talks
	Attributes   = guest.Attributes
	Reconnecting = guest.Reconnecting
	Reconnected  = guest.Reconnected
	Gone         = guest.Gone
)

// Join lets somebody into a room, and out of it at the end of the test.
func (s *Server) Join(t testing.TB, room, identity string, o JoinOptions) *Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), bridgetest.Timeout)
	defer cancel()
	c, err := s.Dial(ctx, room, identity, o)
	if err != nil {
		t.Fatalf("%s joins the LiveKit room %s: %v", identity, room, err)
	}
	t.Cleanup(c.Leave)
	return c
}

// Door is the server as clients know it.
func (s *Server) Door() guest.Door {
	return guest.Door{URL: s.URL(), Key: Key, Secret: Secret, Rooms: s.rooms}
}

// Dial lets somebody into a room, who has to Leave.
func (s *Server) Dial(ctx context.Context, room, identity string, o JoinOptions) (*Client, error) {
	return s.Door().Dial(ctx, room, identity, o)
}

// Token returns what lets somebody into a room, for clients that are not of this package.
func (s *Server) Token(room, identity string, o JoinOptions) (string, error) {
	return s.Door().Token(room, identity, o)
}
