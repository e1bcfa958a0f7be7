//go:build long && !race

package main

import (
	"context"
	"fmt"
	"testing"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestLiveKitMigration follows docs/reference/dialects/livekit.md: it records a meeting at a real LiveKit server, learns it
// there, and replays it against Dragoman.
func TestLiveKitMigration(t *testing.T) {
	quiet.SDK()
	old := livekittest.Start(t, livekittest.Options{})
	file, output, err := recordVisit(t, old.URL(), "livekit", func(at string) { holdLiveKitMeeting(t, at) })
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	oldKey := write(t, "keys", fmt.Sprintf("%s: %q", livekittest.Key, livekittest.Secret))
	contains(t, want(t, exitOK, "learn", file, "--target", old.URL(), "--livekit-key-file", oldKey), " 0 varying values", " 0 steps dropped")
	target := node.Start(t, node.Options{}).URL() + "/livekit"
	contains(t, want(t, exitOK, "replay", file, "--target", target, "--livekit-key-file", write(t, "keys", "devkey: secret")), "matches")
}

// holdLiveKitMeeting lets a client with two peer connections meet a client with one, while a backend moderates.
func holdLiveKitMeeting(t *testing.T, at string) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	door := guest.Door{URL: "ws://" + at, Key: livekittest.Key, Secret: livekittest.Secret}
	api := lksdk.NewRoomServiceClient("http://"+at, door.Key, door.Secret)
	_, err := api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "team", Metadata: "agenda", MaxParticipants: 10})
	must(err)
	anna, err := door.Dial(ctx, "team", "anna", guest.JoinOptions{})
	must(err)
	defer anna.Leave()
	must(anna.Publish(guest.Microphone))
	must(anna.Publish(guest.Camera))
	ben, err := door.Dial(ctx, "team", "ben", guest.JoinOptions{Single: true, Metadata: "guest"})
	must(err)
	defer ben.Leave()
	// Frames may never decode: this client can miss LiveKit's first key frame, and requests no other.
	waitForPackets := func(source livekit.TrackSource) {
		must(ben.Wait(ctx, "packets of "+source.String(), func() bool { return ben.Received("anna", source).Packets >= 10 }))
	}
	waitForPackets(guest.Camera)
	must(ben.Publish(guest.Microphone))
	must(anna.WaitSound(ctx, "ben", guest.Microphone))
	must(anna.Mute(guest.Microphone, true))
	must(ben.WaitTold(ctx, guest.Told{What: guest.Muted, Who: "anna"}))
	must(anna.Mute(guest.Microphone, false))
	must(ben.WaitTold(ctx, guest.Told{What: guest.Unmuted, Who: "anna"}))
	must(anna.Publish(guest.Screen))
	waitForPackets(guest.Screen)
	must(anna.Unpublish(guest.Screen))
	must(ben.Wait(ctx, "the end of the screen share", func() bool { return ben.Track("anna", guest.Screen) == nil }))
	_, err = api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: "team", Identity: "ben", TrackSid: anna.Track("ben", guest.Microphone).GetSid(), Muted: true})
	must(err)
	must(anna.WaitTold(ctx, guest.Told{What: guest.Muted, Who: "ben"}))
	_, err = api.RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: "team", Identity: "ben"})
	must(err)
	must(anna.WaitTold(ctx, guest.Told{What: guest.Left, Who: "ben"}))
}
