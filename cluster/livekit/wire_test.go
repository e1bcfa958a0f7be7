//go:build !race || long

package livekit

import (
	"context"
	"slices"
	"testing"

	protocol "github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/media/synth"
)

// startWithMedia starts a federation with a media engine.
func startWithMedia(t *testing.T, n mediaNode, servers ...Settings) (*Federation, *bridge.Local) {
	t.Helper()
	return startCluster(t, "here", n, servers...)
}

func startCluster(t *testing.T, name string, n mediaNode, servers ...Settings) (*Federation, *bridge.Local) {
	t.Helper()
	local := bridge.NewLocal(bridge.LocalConfig{Media: n.Engine})
	f, err := Start(Config{Servers: servers, Cluster: name, Node: "n1", Host: local, Local: local, Media: n.Engine, Log: testLog()})
	must(t, err)
	t.Cleanup(func() {
		f.Close()
		must(t, local.Close(context.Background()))
	})
	return f, local
}

func serverAt(s *livekittest.Server, name string) Settings {
	c := DefaultSettings()
	c.Name, c.URL, c.Key, c.Secret, c.Rooms, c.DisableTURN = name, s.URL(), livekittest.Key, bridge.Secret(s.Secret()), []string{"*"}, false
	c.Room = s.Room(c.Room)
	return c
}

// joinAndPublish joins a local participant that publishes c's media. The returned function waits for a matching
// event.
func joinAndPublish(ctx context.Context, t *testing.T, f *Federation, local *bridge.Local, c client, name string) (*bridge.Session, func(func(bridge.Event) bool)) {
	t.Helper()
	s, err := f.Host(local).Join(ctx, bridge.JoinRequest{
		Room: "room", Create: &bridge.Spec{}, Name: name, Kind: bridge.Guest, Dialect: "k3k",
	})
	must(t, err, s.Do(ctx, bridge.Publish{Publication: bridge.Publication{ID: c.id, Audio: bridge.Live, Video: bridge.Live}}))
	var told []bridge.Event
	return s, func(met func(bridge.Event) bool) {
		t.Helper()
		for {
			for i, e := range told {
				if met(e) {
					told = told[i+1:]
					return
				}
			}
			select {
			case <-s.Ready():
				events, err := s.Drain(ctx)
				told = append(told, events...)
				must(t, err)
			case <-ctx.Done():
				t.Fatalf("%s timed out; received %+v", name, told)
			}
		}
	}
}

// restartSpeaking mutes and unmutes a client, because LiveKit reports active speakers to new participants only on
// a change.
func restartSpeaking(ctx context.Context, t *testing.T, c *livekittest.Client) {
	t.Helper()
	must(t, c.Mute(livekittest.Microphone, true))
	until(ctx, t, "silence to be noticed", func() bool {
		return !slices.ContainsFunc(c.Room.ActiveSpeakers(), func(p lksdk.Participant) bool { return p.Identity() == c.Identity() })
	})
	must(t, c.Mute(livekittest.Microphone, false))
}

// Media flows in both directions, active speakers are reported and traffic is counted. A LiveKit moderator's mute
// becomes a mute request, even though every local participant is a moderator.
func TestMediaEndToEnd(t *testing.T) {
	t.Parallel()
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	f, local := startWithMedia(t, n, serverAt(s, "server"))
	lucy := s.Join(t, "room", "lucy", livekittest.JoinOptions{Media: synth.Config{Level: 10}})
	must(t, lucy.Publish(livekittest.Camera), lucy.Publish(livekittest.Microphone))
	c := n.publish(ctx, false)
	ann, told := joinAndPublish(ctx, t, f, local, c, "Ann")
	who := puppetIdentity("here", ann.At.Self.ID)
	must(t, lucy.WaitVideo(ctx, who, livekittest.Camera, 10), lucy.WaitSound(ctx, who, livekittest.Microphone))

	cam, seat := publicationID("server", "room", "lucy", bridge.Camera), participantID("server", "lucy")
	v := n.watch(ctx, cam)
	until(ctx, t, "Lucy's video", func() bool { return v.video().Frames > 10 })
	until(ctx, t, "Lucy's audio", func() bool { return v.pc.Stats()[cam.String()+"/audio"].Packets > 10 })
	must(t, lucy.Mute(livekittest.Microphone, true))
	told(func(e bridge.Event) bool {
		is, ok := e.(bridge.PublicationChanged)
		return ok && is.Pub.Audio == bridge.Muted
	})
	restartSpeaking(ctx, t, lucy)
	told(func(e bridge.Event) bool { talk, ok := e.(bridge.Talking); return ok && talk.ID == seat && talk.On })
	until(ctx, t, "all to be counted", func() bool {
		is := f.Stats()
		return is.Views >= 2 && is.BytesIn > 0 && is.BytesOut > 0 && is.Puppets == 1 && is.Seated == 1 && f.Feeds("room", cam) && !f.Feeds("room", c.id) && !f.Feeds("another", cam)
	})
	mute := func(src protocol.TrackSource) {
		_, err := s.API().MutePublishedTrack(ctx, &protocol.MuteRoomTrackRequest{
			Room: s.Room("room"), Identity: who, TrackSid: lucy.Track(who, src).Sid, Muted: true,
		})
		must(t, err)
	}
	mute(livekittest.Microphone)
	told(func(e bridge.Event) bool { asked, ok := e.(bridge.MuteAsked); return ok && asked.Track == bridge.Audio })
	must(t, ann.Leave(ctx, bridge.ByWish))
	until(ctx, t, "all to be gone", func() bool { is := f.Stats(); return is.Puppets == 0 && is.Seated == 0 })
}

// With transit, media from one LiveKit room reaches another.
func TestTransitMedia(t *testing.T) {
	t.Parallel()
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	one, two := serverAt(s, "one"), serverAt(s, "two")
	one.Room, two.Room, one.Transit, two.Transit = s.Room("{room}-1"), s.Room("{room}-2"), true, true
	f, local := startWithMedia(t, n, one, two)
	lucy := s.Join(t, "room-1", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	max := s.Join(t, "room-2", "max", livekittest.JoinOptions{Name: "Max"})
	must(t, lucy.Publish(livekittest.Camera))
	joinAndPublish(ctx, t, f, local, n.peer(synth.Config{}, bridge.PeerOptions{}), "Ann")
	id, err := max.WaitNamed(ctx, "Lucy")
	must(t, err, max.WaitVideo(ctx, id, livekittest.Camera, 10))
}

// Events and desired states are merged on their way to a puppet, so it may never see the track muted.
func TestUnmuteImmediatelyAfterRemoteMute(t *testing.T) {
	t.Parallel()
	s, ctx, n := livekittest.Share(t), within(t), newMediaNode(t)
	f, local := startWithMedia(t, n, serverAt(s, "server"))
	lucy := s.Join(t, "room", "lucy", livekittest.JoinOptions{})
	c := n.publish(ctx, false)
	ann, wait := joinAndPublish(ctx, t, f, local, c, "Ann")
	who := &protocol.RoomParticipantIdentity{Room: s.Room("room"), Identity: puppetIdentity("here", ann.At.Self.ID)}
	var camera *protocol.TrackInfo
	isLive := func() bool {
		p, _ := s.API().GetParticipant(ctx, who)
		return slices.ContainsFunc(p.GetTracks(), func(track *protocol.TrackInfo) bool {
			camera = track
			return track.Source == livekittest.Camera && !track.Muted
		})
	}
	until(ctx, t, "the camera", isLive)
	for range 10 {
		// The server's state alone does not show that Ann's latest unmute has arrived.
		must(t, lucy.WaitVideo(ctx, who.Identity, livekittest.Camera, 10))
		muted := make(chan error, 1)
		go func() {
			_, err := s.API().MutePublishedTrack(ctx, &protocol.MuteRoomTrackRequest{Room: who.Room, Identity: who.Identity, TrackSid: camera.Sid, Muted: true})
			muted <- err
		}()
		wait(func(e bridge.Event) bool {
			asked, ok := e.(bridge.MuteAsked)
			return ok && asked.Stopped
		})
		must(t, ann.Do(ctx, bridge.SetTrack{ID: c.id, Track: bridge.Video}), <-muted)
		wait(func(e bridge.Event) bool { // the session forwards media again when it reads this event
			changed, ok := e.(bridge.PublicationChanged)
			return ok && changed.Pub.Video == bridge.Live
		})
		until(ctx, t, "the unmute", isLive)
	}
}
