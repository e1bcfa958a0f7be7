//go:build !race || long

package livekit

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/testkit"
	"dragoman/media"
	"dragoman/media/synth"
)

func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// until polls until the condition holds.
func until(ctx context.Context, t testing.TB, what string, holds func() bool) {
	t.Helper()
	for tick := time.NewTicker(10 * time.Millisecond); !holds(); {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatal("timed out waiting for", what)
		}
	}
}

func testLog() *slog.Logger {
	if os.Getenv("MEDIA_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// mediaNode is a media engine that the test drives in place of a room.
type mediaNode struct {
	*media.Engine
	t testing.TB
}

func newMediaNode(t testing.TB) mediaNode {
	t.Helper()
	cfg := media.Default()
	cfg.UDP, cfg.TCP = "127.0.0.1:0", ""
	e, err := media.New(cfg)
	must(t, err)
	t.Cleanup(func() { must(t, e.Close()) })
	return mediaNode{e, t}
}

// client is a local test client that publishes or subscribes.
type client struct {
	side bridge.Peer
	pc   *synth.Peer
	dev  *synth.Client
	id   bridge.PublicationID
}

func (n mediaNode) peer(cfg synth.Config, o bridge.PeerOptions) client {
	n.t.Helper()
	return n.peerOf(bridge.NewParticipantID(), cfg, o)
}

func (n mediaNode) peerOf(owner bridge.ParticipantID, cfg synth.Config, o bridge.PeerOptions) client {
	n.t.Helper()
	c := client{dev: synth.NewClient(cfg), id: bridge.NewPublicationID()}
	n.t.Cleanup(c.dev.Close)
	var err error
	c.side, err = n.NewPeer(n.t.Context(), bridge.PeerConfig{
		ID: bridge.NewPeerID(), Room: "room", Owner: owner, Notify: func(bridge.Event) {}, PeerOptions: o,
	})
	must(n.t, err)
	n.t.Cleanup(func() { c.side.Close() })
	c.pc, err = c.dev.Peer()
	must(n.t, err)
	return c
}

// join negotiates a peer connection, with the engine as the offerer.
func (c client) join(ctx context.Context, t testing.TB) {
	t.Helper()
	offer, err := c.side.Offer(ctx)
	must(t, err)
	answer, err := c.pc.Answer(ctx, string(offer))
	must(t, err, c.side.Accept(ctx, bridge.SDP(answer)))
}

// publish lets a client publish its camera and its microphone.
func (n mediaNode) publish(ctx context.Context, simulcast bool) client {
	n.t.Helper()
	c := n.peer(synth.Config{Simulcast: simulcast, Level: 20}, bridge.PeerOptions{Simulcast: simulcast})
	c.publishCamera(ctx, n.t)
	return c
}

// publishCamera publishes the client's audio and video.
func (c client) publishCamera(ctx context.Context, t testing.TB) {
	t.Helper()
	must(t, c.side.Receive(c.id, bridge.Camera))
	offer, err := c.side.Offer(ctx)
	must(t, err, c.pc.Publish(true, true))
	answer, err := c.pc.Answer(ctx, string(offer))
	must(t, err, c.side.Accept(ctx, bridge.SDP(answer)))
}

// watch lets a client receive a publication.
func (n mediaNode) watch(ctx context.Context, id bridge.PublicationID) client {
	n.t.Helper()
	c := n.peer(synth.Config{}, bridge.PeerOptions{})
	c.id = id
	must(n.t, c.side.Send(id, bridge.SendOptions{}))
	c.join(ctx, n.t)
	must(n.t, c.pc.WaitConnected(ctx))
	return c
}

func (c client) video() synth.Stats { return c.pc.Stats()[c.id.String()+"/video"] }

// dial joins a room of a server, as the federation does.
func dial(ctx context.Context, s *livekittest.Server, id string, grant auth.VideoGrant, cb *lksdk.RoomCallback, more ...lksdk.ConnectOption) (*lksdk.Room, error) {
	token, err := Settings{Key: livekittest.Key, Secret: bridge.Secret(s.Secret())}.token(identity{id: id, grant: grant})
	if err != nil {
		return nil, err
	}
	room := lksdk.NewRoom(cb)
	return room, room.JoinWithContextAndToken(ctx, s.URL(), string(token), append(more,
		lksdk.WithAutoSubscribe(false), lksdk.WithDisableRegionDiscovery(), lksdk.WithConnectTimeout(testkit.Timeout),
		lksdk.WithRetransmitBufferSize(256), lksdk.WithLogger(quiet.Logger()))...)
}

// tracksFixture is a tracks attached to a LiveKit room.
type tracksFixture struct {
	*tracks
	room  *lksdk.Room
	mu    sync.Mutex
	mutes []bridge.Track // tracks muted by LiveKit moderators
}

func newTracksFixture(ctx context.Context, t testing.TB, n mediaNode, s *livekittest.Server, room string, transit bool) *tracksFixture {
	t.Helper()
	p := &tracksFixture{}
	remote := newServer(Settings{URL: s.URL(), Key: livekittest.Key, Secret: bridge.Secret(s.Secret())}, &counts{}, quietLog())
	remote.exporter = newExporter(n.Engine)
	p.tracks = newTracks(tracksConfig{engine: n.Engine, exporter: remote.exporter, room: "room", transit: transit, log: testLog(), onMuted: func(_ bridge.PublicationID, track bridge.Track) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mutes = append(p.mutes, track)
	}})
	cb := &lksdk.RoomCallback{ParticipantCallback: p.callbacks(), OnLocalTrackSubscribed: p.subscribed, OnReconnected: p.reconnected}
	grant := puppetGrant(s.Room(room), bridge.PublishAudio|bridge.PublishVideo|bridge.PublishScreen)
	var err error
	p.room, err = remote.dial(ctx, identity{id: "ours/puppet", grant: grant}, cb, nil)
	must(t, err)
	p.attach(p.room)
	quit, done := make(chan struct{}), make(chan struct{})
	go func() { // as the puppet does
		defer close(done)
		for tick := time.NewTicker(200 * time.Millisecond); ; {
			select {
			case now := <-tick.C:
				p.poll(now)
			case <-quit:
				return
			}
		}
	}()
	t.Cleanup(func() {
		close(quit)
		<-done
		p.close()
		sdkhook.Disconnect(p.room)
	})
	return p
}

func (p *tracksFixture) muted() []bridge.Track {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.mutes)
}

// viewer is a views that the test drives in place of the room actor.
type viewer struct {
	*views
	t       testing.TB
	mu      sync.Mutex
	gates   map[bridge.PublicationID][2]bool
	always  map[bridge.PublicationID]media.Demand // demands in addition to those of clients
	talking []string
}

func idOf(who string, src bridge.Source) bridge.PublicationID {
	return publicationID("server", "room", who, src)
}

func newViewer(t testing.TB, n mediaNode, s *livekittest.Server, room string) *viewer {
	t.Helper()
	v := &viewer{t: t, gates: map[bridge.PublicationID][2]bool{}}
	v.views = newViews(viewsConfig{
		engine: n.Engine, log: testLog(), ids: func(who string, info *livekit.TrackInfo) bridge.PublicationID {
			src, _ := sourceOf(info)
			return idOf(who, src)
		},
		dial: func(ctx context.Context, name string, cb *lksdk.RoomCallback, option lksdk.ConnectOption) (*lksdk.Room, error) {
			return dial(ctx, s, "ours/node/"+name, observerGrant(s.Room(room)), cb, option)
		},
		speakers: func(all []string) {
			v.mu.Lock()
			defer v.mu.Unlock()
			v.talking = all
		},
	})
	quit, done := make(chan struct{}), make(chan struct{})
	go func() { // as the room's actor does
		defer close(done)
		wished := n.DemandChanged()
		for tick := time.NewTicker(200 * time.Millisecond); ; {
			select {
			case <-wished:
			case <-tick.C:
			case <-quit:
				return
			}
			wishes := n.Demands()
			v.mu.Lock()
			maps.Copy(wishes, v.always)
			v.mu.Unlock()
			v.setDemands(wishes)
		}
	}()
	t.Cleanup(func() {
		close(quit)
		<-done
		v.close()
	})
	return v
}

// open opens or closes the gates of a participant's microphone and camera.
func (v *viewer) open(who string, sound, picture bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.gates[idOf(who, bridge.Camera)] = [2]bool{sound, picture}
	v.setGates(maps.Clone(v.gates))
}

func (v *viewer) talks() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.talking
}

func pubOf(c client, audio, video bridge.TrackState) bridge.Publication {
	return bridge.Publication{ID: c.id, Source: bridge.Camera, Audio: audio, Video: video}
}

// Tests of simulcast layers do not run in parallel: the forwarded layers depend on the bandwidth estimate, which
// depends on the host's load.
