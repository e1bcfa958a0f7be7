//go:build !race || long

package livekit_test

import (
	"testing"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
)

// A local moderator's actions on a LiveKit participant are applied in LiveKit.
func TestLocalModerationAppliesInLiveKit(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann", proven)
	must(t, lucy.Publish(livekittest.Microphone))
	id := ann.waitNamed("Lucy").ID
	is := func(want bridge.TrackState) bool {
		for _, p := range ann.pubs {
			if p.Owner == id {
				return p.Audio == want
			}
		}
		return false
	}
	audio := func(want bridge.TrackState) {
		t.Helper()
		ann.wait("the state of Lucy's sound", func() bool { return is(want) })
	}
	// A pending API call may mute the participant again, so retry until the unmute holds.
	unmutes := func() {
		t.Helper()
		s.until(ctx, "Lucy's sound to be on", func() bool {
			must(t, lucy.Mute(livekittest.Microphone, false))
			ann.mu.Lock()
			defer ann.mu.Unlock()
			return is(bridge.Live)
		})
	}
	audio(bridge.Live)
	ann.do(bridge.Mute{Targets: []bridge.ParticipantID{id}, Track: bridge.Audio})
	audio(bridge.Muted)
	muted := func() bool { return lucy.Room.LocalParticipant.GetTrackPublication(livekittest.Microphone).IsMuted() }
	must(t, lucy.Wait(ctx, "to be muted", muted))
	unmutes()
	ann.do(bridge.Mute{Targets: []bridge.ParticipantID{id}, Track: bridge.Audio, Force: true})
	audio(bridge.ForceMuted)
	must(t, lucy.Wait(ctx, "to be muted", muted), lucy.Mute(livekittest.Microphone, false))
	must(t, lucy.Wait(ctx, "to be muted again", muted))
	waitRemoteNotice(t, lucy, livekit.NoticeForceMuted)
	ann.do(bridge.Mute{Targets: []bridge.ParticipantID{id}, Track: bridge.Audio, Off: true})
	unmutes()

	ann.do(bridge.Kick{Target: id, Reason: "enough"})
	must(t, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Gone, Text: protocol.DisconnectReason_PARTICIPANT_REMOVED.String()}))
	ann.sees()
	lucy = server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann.sees("Lucy") // she was not banned
	ann.do(bridge.Kick{Target: id, Ban: true})
	must(t, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Gone}))
	server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	s.until(ctx, "her to be refused", func() bool { return s.Stats().Unseated > 0 })
	ann.sees()
}

// A LiveKit moderator's actions on a local participant are applied locally, unless the target is a moderator or
// the setting moderates is off.
func TestLiveKitModerationAppliesLocally(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	must(t, s.local.Create(ctx, bridge.Spec{ID: "meeting", Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}))
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann", func(q *bridge.JoinRequest) { q.Secret = "m" })
	ben := s.join("meeting", "Ben", func(q *bridge.JoinRequest) { q.Grant.Role = bridge.Speaker })
	remove := func(name string) {
		t.Helper()
		id, err := lucy.WaitNamed(ctx, name)
		must(t, err)
		_, err = server.API().RemoveParticipant(ctx, &protocol.RoomParticipantIdentity{Room: server.Room("meeting"), Identity: id})
		must(t, err)
		must(t, lucy.Wait(ctx, name+" to be gone", func() bool { return len(lucy.Named(name)) == 0 }))
	}
	ann.waitNamed("Lucy")
	s.until(ctx, "both puppets", func() bool { p := s.Peerings(); return len(p) == 1 && p[0].Puppets == 2 })
	remove("Ann")
	remove("Ben")
	event(ben, "to be kicked", func(e bridge.Kicked) bool { return e.Reason != "" })
	ann.do(bridge.RaiseHand{Up: true}) // she is still in the room
	if n := s.Stats().Removed; n != 1 {
		t.Errorf("%d were removed", n)
	}

	set := settings(server, "other")
	set.Moderates = false
	other := newSite(t, "yonder", set)
	cem := other.join("meeting", "Cem", func(q *bridge.JoinRequest) { q.Grant.Role = bridge.Speaker })
	cem.waitNamed("Lucy")
	remove("Cem")
	other.until(ctx, "him to be out of LiveKit", func() bool { p := other.Peerings(); return len(p) == 1 && p[0].Puppets == 0 })
	if _, err := other.local.Lookup(ctx, "meeting"); err != nil || other.Stats().Removed > 0 {
		t.Errorf("removed: %d, %v", other.Stats().Removed, err)
	}
	cem.do(bridge.RaiseHand{Up: true})
}

func TestDeletedRoomIsReported(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	server.Join(t, "meeting", "lucy", livekittest.JoinOptions{})
	ann := newSite(t, "here", settings(server, "there")).join("meeting", "Ann")
	ann.sees("lucy")
	_, err := server.API().DeleteRoom(within(t), &protocol.DeleteRoomRequest{Room: server.Room("meeting")})
	must(t, err)
	ann.waitNotice(livekit.NoticeDeleted)
	ann.sees()
}
