package mcu

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/e2e/testkit"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/livetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a room whose viewers have fake peers. Its pictures use a real engine and a fake FFmpeg.
type world struct {
	*testing.T
	room    *bridgetest.Room
	engine  *media.Engine
	service *Service
	ffmpeg  livetest.FFmpeg
	isBusy  atomic.Bool
	viewers []*watcher
}

type watcher struct {
	*bridgetest.Member
	peer      bridge.Peer
	fake      *bridgetest.Peer
	isStalled bool // its session is not drained
}

func newWorld(t *testing.T, edit ...func(*Config)) *world {
	t.Parallel()
	w := &world{T: t, room: bridgetest.NewRoom(t, bridge.Spec{})}
	settings := media.Default()
	settings.UDP, settings.TCP, settings.Engine = "127.0.0.1:0", "", "portable"
	var err error
	w.engine, err = media.New(settings)
	w.check(err)
	cfg := Config{
		Rooms: w.room.Local, Media: w.engine, FFmpeg: os.Args[0], StartProcess: w.ffmpeg.Start, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Admit: func(_, _ int) bool { return !w.isBusy.Load() },
	}
	for _, f := range edit {
		f(&cfg)
	}
	w.service = New(cfg)
	w.room.SetPictures(w.service)
	t.Cleanup(func() {
		w.service.Close()
		if w.check(w.engine.Close()); w.ffmpeg.Count(livetest.VideoEncoder) > 0 {
			t.Error("an encoder has outlived the service")
		}
	})
	return w
}

func (w *world) check(errs ...error) {
	w.Helper()
	if err := errors.Join(errs...); err != nil {
		w.Fatal(err)
	}
}

// until drains the viewers' sessions until a condition holds.
func (w *world) until(what string, met func() bool) {
	w.Helper()
	for end := time.Now().Add(testkit.Timeout); ; <-time.After(5 * time.Millisecond) { // polls
		for _, v := range w.viewers {
			if !v.isStalled {
				v.Unread()
			}
		}
		if met() {
			return
		}
		if time.Now().After(end) {
			w.Fatal("timed out waiting until", what)
		}
	}
}

func (w *world) connect(m *bridgetest.Member, o bridge.PeerOptions) *watcher {
	o.SwitchVideo, o.Waits = true, true
	peer, err := m.Connect(w.Context(), o)
	w.check(err)
	v := &watcher{Member: m, peer: peer, fake: w.room.Media.Peer(peer.ID())}
	w.viewers = append(w.viewers, v)
	return v
}

func (w *world) watch(name string, layout bridge.Layout) *watcher {
	v := w.connect(w.room.Enter(name, bridge.Speaker), bridge.PeerOptions{})
	w.check(v.ShowPicture(v.peer, layout))
	return v
}

// picture returns the picture that a viewer is shown, or zero.
func (w *world) picture(v *watcher) bridge.PublicationID {
	if id := v.fake.Shown(); w.engine.Availability(id).FromInlet {
		return id
	}
	return bridge.PublicationID{}
}

func (w *world) awaitPicture(v *watcher) bridge.PublicationID {
	w.Helper()
	w.until(v.At.Self.Name+" has a picture", func() bool { return !w.picture(v).IsZero() })
	return w.picture(v)
}

func (w *world) awaitNoPicture(v *watcher) {
	w.Helper()
	w.until(v.At.Self.Name+" has no picture", func() bool { return len(v.fake.Sends()) == 0 })
}

// awaitDecoded waits until the pictures subscribe to exactly these videos.
func (w *world) awaitDecoded(pubs ...bridge.PublicationID) {
	w.Helper()
	w.until("the videos are decoded", func() bool {
		decoded := slices.Collect(maps.Keys(w.engine.Demands()))
		return len(decoded) == len(pubs) && !slices.ContainsFunc(pubs, func(id bridge.PublicationID) bool { return !slices.Contains(decoded, id) })
	})
}

func (w *world) awaitEncoders(n int) {
	w.Helper()
	w.until("the number of encoders is right", func() bool { return w.ffmpeg.Count(livetest.VideoEncoder) == n })
}

func publish(m *bridgetest.Member, edit func(*bridge.Publication)) bridge.Publication {
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Camera, Audio: bridge.Live, Video: bridge.Live}
	edit(&pub)
	m.Does(bridge.Publish{Publication: pub})
	return pub
}

func onlyFor(viewers ...*watcher) func(*bridge.Publication) {
	return func(p *bridge.Publication) {
		p.Audience = &bridge.Audience{}
		for _, v := range viewers {
			p.Audience.Video = append(p.Audience.Video, v.At.Self.ID)
		}
	}
}

func TestViewersShareAPicture(t *testing.T) {
	w := newWorld(t)
	camera := w.room.Enter("Ann", bridge.Speaker).Shares(bridge.Camera)
	first := w.watch("Ben", bridge.GridLayout)
	grid := w.awaitPicture(first)
	for range 99 {
		w.watch("viewer", bridge.GridLayout)
	}
	w.until("all have the picture", func() bool {
		return !slices.ContainsFunc(w.viewers, func(v *watcher) bool { return v.fake.Shown() != grid })
	})
	w.awaitDecoded(camera)
	if n, stats := w.ffmpeg.Count(livetest.VideoEncoder), w.service.Stats(); n != 1 || stats != (Stats{Pictures: 1, Viewers: 100}) {
		t.Errorf("%d encoders, and %+v", n, stats)
	}

	w.check(first.ShowPicture(first.peer, bridge.SpeakerLayout))
	if w.awaitPicture(first) == grid {
		t.Error("the layout has not changed")
	}
	w.check(first.peer.Send(camera, bridge.SendOptions{}), first.ShowPicture(first.peer, ""))
	if first.fake.Shown() != camera {
		t.Error("the switched video has not returned")
	}
	w.awaitEncoders(1)
	for i, v := range w.viewers {
		if i%2 == 0 {
			v.Leaves()
		} else {
			w.check(v.peer.Close())
		}
	}
	w.awaitEncoders(0)
	w.awaitDecoded()
	w.until("the picture has left the room", func() bool { return w.room.Stats().Sessions == 51 })
}

func TestContent(t *testing.T) {
	w := newWorld(t)
	boss, viewer := w.room.Enter("Ann", bridge.Moderator), w.watch("Ben", bridge.GridLayout)
	objector := w.room.Enter("Cem", bridge.Speaker)
	caller := w.room.Join(bridge.JoinRequest{Name: "Dora", Shows: bridge.PrivateCalls})
	boss.Does(bridge.Record{On: true})
	objector.Does(bridge.SetConsent{Consent: bridge.ConsentNo})
	publish(caller, func(p *bridge.Publication) {
		p.Audience = &bridge.Audience{Video: []bridge.ParticipantID{boss.At.Self.ID}}
	})
	publish(boss, onlyFor())
	own, objectors := viewer.Shares(bridge.Camera), objector.Shares(bridge.Camera)
	w.awaitDecoded(own, objectors)
	objector.Does(bridge.SetTrack{ID: objectors, Track: bridge.Video, Muted: true})
	w.awaitDecoded(own)
	w.awaitPicture(viewer)
}

// Even if all viewers take part in a private call, no picture has it.
func TestPrivateCallKeepsTheSwitchedVideo(t *testing.T) {
	w := newWorld(t)
	party, caller := w.watch("Ann", bridge.GridLayout), w.room.Join(bridge.JoinRequest{Name: "Ben", Shows: bridge.PrivateCalls})
	w.awaitPicture(party)
	call := publish(caller, onlyFor(party))
	w.awaitNoPicture(party)
	w.awaitDecoded(w.room.Enter("Cem", bridge.Speaker).Shares(bridge.Camera))
	caller.Does(bridge.Unpublish{ID: call.ID})
	w.awaitPicture(party)
}

// The picture has what most viewers may watch, but only after the others have dropped it.
func TestRestrictedVideo(t *testing.T) {
	w := newWorld(t)
	excluded, ben, cem := w.watch("Ann", bridge.GridLayout), w.watch("Ben", bridge.GridLayout), w.watch("Cem", bridge.GridLayout)
	grid := w.awaitPicture(excluded)
	excluded.isStalled = true
	publisher := w.room.Enter("Dora", bridge.Speaker)
	restricted, later := publish(publisher, onlyFor(ben, cem)), w.room.Enter("Eve", bridge.Speaker).Shares(bridge.Camera)
	w.awaitDecoded(later)
	excluded.isStalled = false
	w.awaitDecoded(later, restricted.ID)
	if len(excluded.fake.Sends()) > 0 || w.awaitPicture(ben) != grid || w.awaitPicture(cem) != grid {
		t.Error("the wrong viewers have the picture")
	}

	ended := time.Now()
	publisher.Does(bridge.Unpublish{ID: restricted.ID})
	if w.awaitPicture(excluded); time.Since(ended) < restrictedHold {
		t.Error("a viewer could start at a key frame with the restricted video")
	}
	publish(publisher, onlyFor(excluded))
	w.awaitNoPicture(excluded) // it would lack a video
	w.awaitDecoded(later)
}

func TestPermissions(t *testing.T) {
	w := newWorld(t)
	boss, viewer := w.room.Enter("Ann", bridge.Moderator), w.watch("Ben", bridge.GridLayout)
	w.awaitPicture(viewer)
	boss.Does(bridge.Permit{Target: viewer.At.Self.ID, Remove: bridge.Subscribing})
	w.awaitNoPicture(viewer)
	w.awaitEncoders(0)
	boss.Does(bridge.Permit{Target: viewer.At.Self.ID, Add: bridge.Subscribing})
	w.awaitPicture(viewer)

	boss.Does(bridge.SetWaitingRoom{On: true})
	waiting := w.connect(w.room.Join(bridge.JoinRequest{Name: "Cem"}), bridge.PeerOptions{})
	if w.check(waiting.ShowPicture(waiting.peer, bridge.GridLayout)); !waiting.At.Waiting || w.service.Stats().Viewers != 1 {
		t.Fatal("a waiting participant watches the picture")
	}
	boss.Does(bridge.Admit{Target: waiting.At.Self.ID, OK: true})
	bridgetest.ExpectEvent[bridge.Admitted](waiting.Member, nil)
	w.check(waiting.Enter(t.Context()))
	w.awaitPicture(waiting)
}

func TestPictureFollowsItsViewer(t *testing.T) {
	w := newWorld(t)
	boss, viewer := w.room.Enter("Ann", bridge.Moderator), w.connect(w.room.Join(bridge.JoinRequest{Name: "Ben"}), bridge.PeerOptions{})
	w.check(viewer.ShowPicture(viewer.peer, bridge.GridLayout))
	stays, own := boss.Shares(bridge.Camera), viewer.Shares(bridge.Camera)
	main := w.awaitPicture(viewer)
	boss.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Name: "group", Members: []bridge.ParticipantID{viewer.At.Self.ID}}}})
	w.until("the move", func() bool { return viewer.Room() != w.room.ID })
	if w.awaitPicture(viewer) == main {
		t.Error("the viewer has the main room's picture")
	}
	w.awaitDecoded(own)
	boss.Does(bridge.CloseBreakouts{})
	w.awaitDecoded(stays, own)
	main = w.awaitPicture(viewer)

	w.check(viewer.Move(t.Context(), bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}, Name: "Ben"}))
	if slices.Contains(viewer.fake.Sends(), main) {
		t.Error("the viewer gets the picture after its move")
	}
	w.awaitPicture(viewer)
	w.awaitDecoded(own)
}

func TestCodecs(t *testing.T) {
	w := newWorld(t)
	codecOf := func(v *watcher) string { return w.engine.Availability(w.awaitPicture(v)).Codecs[bridge.Video] }
	usual := w.watch("Ann", bridge.GridLayout)
	pinned := w.connect(w.room.Enter("Ben", bridge.Speaker), bridge.PeerOptions{VideoCodec: "H264"})
	if w.check(pinned.ShowPicture(pinned.peer, bridge.GridLayout)); codecOf(usual) != "VP8" || codecOf(pinned) != "H264" {
		t.Fatalf("the codecs are %s and %s", codecOf(usual), codecOf(pinned))
	}
	usual.fake.Fire(bridge.PeerUndecodable{Pub: w.picture(usual), Track: bridge.Video, Codec: "VP8"})
	w.until("the change to H.264", func() bool { return w.picture(usual) == w.picture(pinned) })
	w.awaitEncoders(1)
	usual.fake.Fire(bridge.PeerUndecodable{Pub: w.picture(usual), Track: bridge.Video, Codec: "H264"})
	w.awaitNoPicture(usual)
	if err := usual.ShowPicture(usual.peer, bridge.GridLayout); bridge.CodeOf(err) != bridge.NotSupported {
		t.Errorf("without a codec, the error is %v", err)
	}
}

// A smaller layer is encoded when a subscriber needs it, and the engine does not look for the picture on other nodes.
func TestLayersStartOnDemand(t *testing.T) {
	w := newWorld(t)
	id := w.awaitPicture(w.watch("Ann", bridge.GridLayout))
	for i, rid := range []string{"f", "h", "q"} {
		var packets atomic.Int64
		outlet, err := w.engine.NewOutlet(media.OutletConfig{Publication: id, Track: bridge.Video, RID: rid, Write: func(*rtp.Header, []byte, uint8, bool) error {
			packets.Add(1)
			return nil
		}})
		w.check(err)
		defer outlet.Close()
		w.until("the layer flows", func() bool { return packets.Load() > 2 })
		w.awaitEncoders(i + 1)
	}
	w.awaitDecoded()
}

func TestWithoutFFmpeg(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.FFmpeg = "" })
	camera := w.room.Enter("Ann", bridge.Speaker).Shares(bridge.Camera)
	v := w.connect(w.room.Enter("Ben", bridge.Speaker), bridge.PeerOptions{})
	w.check(v.peer.Send(camera, bridge.SendOptions{}))
	if err := v.ShowPicture(v.peer, bridge.GridLayout); bridge.CodeOf(err) != bridge.NotSupported || v.fake.Shown() != camera {
		t.Errorf("the error is %v, and the video is %v", err, v.fake.Shown())
	}
}

// A busy node starts no picture, but adds viewers to a running one.
func TestBusyNode(t *testing.T) {
	w := newWorld(t)
	w.awaitPicture(w.watch("Ann", bridge.GridLayout))
	w.isBusy.Store(true)
	w.awaitPicture(w.watch("Ben", bridge.GridLayout))
	v := w.connect(w.room.Enter("Cem", bridge.Speaker), bridge.PeerOptions{})
	if err := v.ShowPicture(v.peer, bridge.SpeakerLayout); bridge.CodeOf(err) != bridge.Unavailable || w.service.Stats().Refused == 0 {
		t.Errorf("the error is %v, with %+v", err, w.service.Stats())
	}
	w.isBusy.Store(false)
	w.awaitPicture(v)
}

// The picture that a change of the layout replaces does not count against its successor, but another room's does.
func TestAdmissionCountsOtherRooms(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Admit = func(running, starting int) bool { return running+starting == 0 } })
	v := w.watch("Ann", bridge.GridLayout)
	w.check(v.ShowPicture(v.peer, bridge.SpeakerLayout))
	other := w.connect(w.room.Join(bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}, Name: "Ben"}), bridge.PeerOptions{})
	if err := other.ShowPicture(other.peer, bridge.GridLayout); bridge.CodeOf(err) != bridge.Unavailable {
		t.Errorf("in another room, the error is %v", err)
	}
}

func TestFailingEncoder(t *testing.T) {
	var isBroken atomic.Bool
	w := newWorld(t, func(c *Config) {
		start := c.StartProcess
		c.StartProcess = func(job ffmpeg.Job) (ffmpeg.Process, error) {
			if isBroken.Load() {
				return nil, errors.New("no such program")
			}
			return start(job)
		}
	})
	camera := w.room.Enter("Ann", bridge.Speaker).Shares(bridge.Camera)
	v := w.watch("Ben", bridge.GridLayout)
	w.check(v.peer.Send(camera, bridge.SendOptions{}))
	w.awaitPicture(v)
	isBroken.Store(true)
	w.ffmpeg.Kill(livetest.VideoEncoder)
	w.until("the switched video returns", func() bool { return v.fake.Shown() == camera && w.service.Stats().Failed == 1 })
	if err := v.ShowPicture(v.peer, bridge.GridLayout); err == nil {
		t.Error("a failed picture reports no error")
	}
}

// The picture shows later publishers too, so it ends for a viewer whose session does not apply the room's decision.
func TestStalledViewerLosesThePicture(t *testing.T) {
	w := newWorld(t)
	boss, stays := w.room.Enter("Ann", bridge.Moderator), w.watch("Ben", bridge.GridLayout)
	waits, forbidden := w.watch("Cem", bridge.GridLayout), w.watch("Dora", bridge.GridLayout)
	for _, v := range w.viewers {
		w.awaitPicture(v)
	}
	waits.isStalled, forbidden.isStalled = true, true
	boss.Does(bridge.SendToWaiting{Target: waits.At.Self.ID}, bridge.Permit{Target: forbidden.At.Self.ID, Remove: bridge.Subscribing})
	w.awaitNoPicture(waits)
	w.awaitNoPicture(forbidden)

	boss.Does(bridge.Permit{Target: forbidden.At.Self.ID, Add: bridge.Subscribing})
	if forbidden.isStalled = false; w.awaitPicture(forbidden) != w.picture(stays) {
		t.Error("the viewers have different pictures")
	}
}

// Some builds of FFmpeg lack libx264.
func TestFailingCodecSparesTheOther(t *testing.T) {
	w := newWorld(t, func(c *Config) {
		start := c.StartProcess
		c.StartProcess = func(job ffmpeg.Job) (ffmpeg.Process, error) {
			if slices.Contains(job.Args, "libx264") {
				return nil, errors.New("unknown encoder")
			}
			return start(job)
		}
	})
	usual := w.watch("Ann", bridge.GridLayout)
	grid := w.awaitPicture(usual)
	pinned := w.connect(w.room.Enter("Ben", bridge.Speaker), bridge.PeerOptions{VideoCodec: "H264"})
	w.until("the encoder has failed", func() bool { return pinned.ShowPicture(pinned.peer, bridge.GridLayout) != nil })
	if w.check(usual.ShowPicture(usual.peer, bridge.GridLayout)); w.picture(usual) != grid {
		t.Error("the viewer with VP8 has lost the picture")
	}
	usual.Leaves()
	w.until("the picture has stopped", func() bool { return w.service.Stats().Pictures == 0 })
}
