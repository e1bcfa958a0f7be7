package livekittest

import (
	"context"
	"fmt"
	"slices"
	"testing"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/testkit"
)

// Aliases for the types of package guest, so that tests need only this package.
type (
	// Client is a client built on LiveKit's SDK.
	Client = guest.Client
	// JoinOptions configures a Client.
	JoinOptions = guest.JoinOptions
	// Flow holds a track's receive statistics.
	Flow = guest.Flow
	// Told is an event that a Client has received.
	Told = guest.Told
	// What is the type of such an event.
	What = guest.What
)

// Track sources and event types; see package guest.
const (
	Camera       = guest.Camera
	Microphone   = guest.Microphone
	Screen       = guest.Screen
	ScreenSound  = guest.ScreenSound
	ChatTopic    = guest.ChatTopic
	Came         = guest.Came
	Left         = guest.Left
	Said         = guest.Said
	Whispered    = guest.Whispered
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

// Join joins a room. The client leaves when the test ends.
func (s *Server) Join(t testing.TB, room, identity string, o JoinOptions) *Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	c, err := s.Dial(ctx, room, identity, o)
	if err != nil {
		t.Fatalf("%s could not join the LiveKit room %s: %v", identity, room, err)
	}
	t.Cleanup(c.Leave)
	return c
}

// Door returns the server's address and API key.
func (s *Server) Door() guest.Door {
	return guest.Door{URL: s.URL(), Key: Key, Secret: Secret, Rooms: s.rooms}
}

// Dial joins a room. The caller must call Leave.
func (s *Server) Dial(ctx context.Context, room, identity string, o JoinOptions) (*Client, error) {
	return s.Door().Dial(ctx, room, identity, o)
}

// Token returns an access token for a room, for use by other clients.
func (s *Server) Token(room, identity string, o JoinOptions) (string, error) {
	return s.Door().Token(room, identity, o)
}

// Send sends a reliable data packet to the given identities, or to all participants.
func Send(c *Client, p lksdk.DataPacket, to ...string) error {
	return c.Room.LocalParticipant.PublishDataPacket(p, lksdk.WithDataPublishReliable(true), lksdk.WithDataPublishDestination(to))
}

// WaitPeople waits until the other participants of a client's room are exactly the given ones.
func WaitPeople(ctx context.Context, c *Client, identities ...string) error {
	want := slices.Sorted(slices.Values(identities))
	return c.Wait(ctx, fmt.Sprint("only ", want), func() bool { return slices.Equal(c.People(), want) })
}
