//go:build !race || long

package livekit_test

import (
	"slices"
	"testing"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
)

// Chat from LiveKit is received even if no local participant is exported.
func TestChatWithoutPuppets(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	set := settings(server, "there")
	set.Export = "none"
	s := newSite(t, "here", set)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann")
	ann.sees("Lucy")
	lucy.Say("hello")
	event(ann, "Lucy's message", func(e bridge.Said) bool { return e.Name == "Lucy" && e.Text == "hello" })
}

// A LiveKit moderator can kick a local participant who is a moderator only because the room has no moderator
// password. A moderator by password stays in the local room.
func TestModeratedWhereAllAreModerators(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	must(t, s.local.Create(ctx, bridge.Spec{ID: "secured", Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}))
	for room, stays := range map[bridge.RoomID]bool{"open": false, "secured": true} {
		lucy := server.Join(t, string(room), "lucy", livekittest.JoinOptions{Name: "Lucy"})
		ann := s.join(room, "Ann", func(q *bridge.JoinRequest) { q.Secret = "m" })
		ben := s.join(room, "Ben")
		id, err := lucy.WaitNamed(ctx, "Ann")
		must(t, err)
		// A change of permissions is sent to LiveKit.
		ann.do(bridge.Permit{Target: ann.At.Self.ID, Remove: bridge.PublishScreen})
		s.until(ctx, "LiveKit to update the permissions", func() bool {
			info, err := server.API().GetParticipant(ctx, &protocol.RoomParticipantIdentity{Room: server.Room(string(room)), Identity: id})
			return err == nil && !slices.Contains(info.GetPermission().GetCanPublishSources(), protocol.TrackSource_SCREEN_SHARE)
		})
		lucy.Say("for you", id)
		event(ann, "a private message", func(e bridge.Said) bool { return e.Text == "for you" && !e.To.IsZero() })
		_, err = server.API().RemoveParticipant(ctx, &protocol.RoomParticipantIdentity{Room: server.Room(string(room)), Identity: id})
		must(t, err)
		must(t, lucy.Wait(ctx, "Ann to be gone", func() bool { return len(lucy.Named("Ann")) == 0 }))
		if stays {
			ben.sees("Ann", "Lucy")
			continue
		}
		event(ann, "to be kicked", func(e bridge.Kicked) bool { return e.Reason != "" })
		ben.sees("Lucy")
	}
}

// Reach reports the server's version for the doctor command.
func TestReachNamesTheVersion(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	got, err := livekit.Reach(within(t), settings(server, "there"))
	if err != nil || got.Version == "" {
		t.Errorf("%+v, %v", got, err)
	}
}
