package bridge_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// connected is a scene in which one peer receives Ann's camera and another sends it to Bob.
type connected struct {
	*scene
	up, down   bridge.Peer
	upF, downF *bridgetest.Peer // the fake peers behind up and down
}

func connect(t *testing.T, s bridge.Spec, o bridge.PeerOptions) *connected {
	t.Helper()
	c := &connected{scene: newScene(t, s)}
	var err error
	c.up, err = c.ann.Connect(ctx(t), o)
	expectCode(t, err, 0)
	expectCode(t, c.up.Receive(c.cam, bridge.Camera), 0)
	c.down, err = c.bob.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	expectCode(t, c.down.Send(c.cam, bridge.SendOptions{}), 0)
	c.upF, c.downF = c.Media.Peer(c.up.ID()), c.Media.Peer(c.down.ID())
	return c
}

// expectGates checks whether the audio and video of Ann's camera are forwarded.
func (c *connected) expectGates(t *testing.T, audio, video bool) {
	t.Helper()
	c.ann.Lost() // drains and enforces the events
	equal(t, "audio is open", c.Media.Open(c.cam, bridge.Audio), audio)
	equal(t, "video is open", c.Media.Open(c.cam, bridge.Video), video)
}

func (c *connected) expectAudio(t *testing.T, want bridge.TrackState) {
	t.Helper()
	c.bob.Lost() // drains the events
	equal(t, "audio", c.bob.View.Publication(c.cam).Audio, want)
}

func TestGates(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	at := []bridge.ParticipantID{id(c.ann)}
	c.expectGates(t, true, true)
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio, Muted: true})
	c.expectGates(t, false, true)
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio})
	c.expectGates(t, true, true)
	c.mo.Does(bridge.Mute{Targets: at, Track: bridge.Video, Force: true})
	c.expectGates(t, true, false)
	c.mo.Does(bridge.Mute{Targets: at, Track: bridge.Video, Off: true})
	c.expectGates(t, true, false) // muted now: its owner may unmute
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Video})
	c.expectGates(t, true, true)
	c.mo.Does(bridge.Permit{Target: id(c.ann), Remove: bridge.PublishVideo})
	c.expectGates(t, true, false)
	c.mo.Does(bridge.Permit{Target: id(c.ann), Add: bridge.PublishVideo})
	c.expectGates(t, true, true)
	c.mo.Does(bridge.Unpublish{ID: c.cam})
	c.expectGates(t, false, false)
	c.ann.Does(camera(c.cam, bridge.Live, bridge.Live))
	c.expectGates(t, true, true)
	// Events that change no gate cause no calls to Media.Gate.
	n := len(c.Media.Gates())
	c.ann.Does(bridge.Rename{Name: "x"})
	c.mo.Does(bridge.Permit{Target: id(c.ann), Remove: bridge.RaisingHand})
	c.expectGates(t, true, true)
	equal(t, "calls", len(c.Media.Gates()), n)
	equal(t, "peer is open", c.upF.Closed(), false)
}

// Republishing an ended stream reopens its gates, even if no peer of the session receives it. The engine may still
// have the closed state because of the stream's subscribers.
func TestGateOpensAgain(t *testing.T) {
	s := newScene(t, bridge.Spec{})
	cam := bridge.NewPublicationID()
	for range 2 {
		s.mo.Does(camera(cam, bridge.Live, bridge.Live))
		s.mo.Lost() // drains and enforces the events
		equal(t, "open", s.Media.Open(cam, bridge.Audio) && s.Media.Open(cam, bridge.Video), true)
		s.mo.Does(bridge.Unpublish{ID: cam})
		s.mo.Lost()
		equal(t, "open after the end", s.Media.Open(cam, bridge.Audio) || s.Media.Open(cam, bridge.Video), false)
	}
}

// The gate state is sent again when a peer starts to receive an existing publication, and when another peer takes
// it over.
func TestGateIsRepeatedForEachPeer(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio, Muted: true})
	c.ann.Lost()
	n := len(c.Media.Gates())
	for range 2 {
		p, err := c.ann.Connect(ctx(t), bridge.PeerOptions{})
		expectCode(t, err, 0)
		expectCode(t, p.Receive(c.cam, bridge.Camera), 0)
		n += 2
		equal(t, "calls", len(c.Media.Gates()), n)
		equal(t, "open", c.Media.Open(c.cam, bridge.Audio), false)
	}
	peers := c.ann.Peers()
	equal(t, "peers", len(peers), 2)
	first, _ := c.ann.Carries(peers[0].ID())
	second, _ := c.ann.Carries(peers[1].ID())
	equal(t, "first receives", len(first), 0)
	equal(t, "second receives", slices.Contains(second, c.cam), true)
	expectCode(t, peers[0].Close(), 0)
	equal(t, "published", len(c.ann.Published()), 1)
	equal(t, "state", c.ann.Published()[0].Audio, bridge.Muted)
}

func TestPeersAndPermissions(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	p, err := c.lis.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	fresh := bridge.NewPublicationID()
	expectCode(t, p.Receive(fresh, bridge.Camera), bridge.Forbidden)
	expectCode(t, p.Receive(fresh, bridge.Screen), bridge.Forbidden)
	expectCode(t, p.Send(fresh, bridge.SendOptions{}), bridge.NotFound)
	expectCode(t, p.Send(c.cam, bridge.SendOptions{}), 0)
	c.mo.Does(bridge.Permit{Target: id(c.lis), Remove: bridge.Subscribing})
	expectCode(t, p.Send(c.cam, bridge.SendOptions{}), bridge.Forbidden)
	f := c.Media.Peer(p.ID())
	equal(t, "sends", len(f.Sends()), 1)
	c.lis.Lost() // enforces
	equal(t, "sends", len(f.Sends()), 0)
	equal(t, "is open", f.Closed(), false)

	// Without PublishVideo, no video is forwarded even if the client sends it.
	c.mo.Does(bridge.Permit{Target: id(c.bob), Remove: bridge.PublishVideo})
	c.bob.Lost()
	p, err = c.bob.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	expectCode(t, p.Receive(fresh, bridge.Camera), 0)
	equal(t, "audio before Publish", c.Media.Open(fresh, bridge.Audio), false)
	c.bob.Does(bridge.Publish{Publication: bridge.Publication{ID: fresh, Audio: bridge.Live}})
	c.bob.Lost()
	equal(t, "audio", c.Media.Open(fresh, bridge.Audio), true)
	equal(t, "video", c.Media.Open(fresh, bridge.Video), false)
}

func TestPeersAreCounted(t *testing.T) {
	media := &bridgetest.Media{}
	l := newLocal(t, bridge.LocalConfig{Media: media, Peers: 2})
	s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	var peers []bridge.Peer
	for range 2 {
		p, err := s.Connect(ctx(t), bridge.PeerOptions{})
		expectCode(t, err, 0)
		peers = append(peers, p)
	}
	_, err = s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, bridge.TooMany)
	expectCode(t, peers[0].Close(), 0)
	expectCode(t, peers[0].Close(), 0)
	media.Refuse = bridge.Errorf(bridge.Unavailable, "no ports")
	_, err = s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, bridge.Unavailable)
	media.Refuse = nil
	p, err := s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	equal(t, "peers", l.Stats().Peers, 2)
	for range 2 * bridge.MaxPublications {
		expectCode(t, p.Receive(bridge.NewPublicationID(), bridge.Camera), 0)
	}
	expectCode(t, p.Receive(bridge.NewPublicationID(), bridge.Camera), bridge.TooMany)
	expectCode(t, s.Leave(ctx(t), bridge.ByWish), 0)
	equal(t, "peers", l.Stats().Peers, 0)
	expectCode(t, p.Receive(bridge.NewPublicationID(), bridge.Camera), bridge.Closed)
	expectCode(t, p.Send(bridge.NewPublicationID(), bridge.SendOptions{}), bridge.Closed)
	_, err = s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, bridge.Closed)
}

func TestRoomLimitsTheBitrate(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{MaxBitrate: 1000}})
	for asked, want := range map[int]int{0: 1000, 500: 500, 2000: 1000} {
		p, err := c.ann.Connect(ctx(t), bridge.PeerOptions{MaxBitrate: asked})
		expectCode(t, err, 0)
		equal(t, "bitrate", c.Media.Peer(p.ID()).Config.MaxBitrate, want)
	}
}

func TestRoomPrefersCodecs(t *testing.T) {
	for list, want := range map[string]string{"": "", "PCMA,H264": "PCMA H264"} {
		c := newScene(t, bridge.Spec{Attrs: map[string]string{bridge.AttrCodecs: list}})
		p, err := c.ann.Connect(ctx(t), bridge.PeerOptions{})
		expectCode(t, err, 0)
		equal(t, "preferred codecs", strings.Join(c.Media.Peer(p.ID()).Config.Preferred, " "), want)
	}
}

func TestNoMedia(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{})
	s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	expectCode(t, s.Do(ctx(t), camera(bridge.NewPublicationID(), bridge.Muted, bridge.Live)), 0)
	_, err = s.Drain(ctx(t))
	expectCode(t, err, 0)
	_, err = s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, bridge.NotSupported)
}

// A subscription lasts as long as one of the session's peers sends the publication.
func TestSubscriptions(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	c.ann.Does(camera(c.cam, bridge.Live, bridge.Live, "q", "f"))
	var peers []bridge.Peer
	for range 2 {
		p, err := c.bob.Connect(ctx(t), bridge.PeerOptions{})
		expectCode(t, err, 0)
		expectCode(t, p.Send(c.cam, bridge.SendOptions{}), 0)
		expectCode(t, p.Send(c.cam, bridge.SendOptions{NoVideo: true}), 0)
		peers = append(peers, p)
	}
	c.bob.Does(bridge.Want{ID: c.cam, Layer: "f"})
	wanted := func(want string) {
		t.Helper()
		equal(t, "wanted", bridgetest.ExpectEvent[bridge.Wanted](c.ann, nil).Layer, want)
	}
	wanted("f")
	_, sends := c.bob.Carries(peers[0].ID())
	equal(t, "sends", len(sends), 1)
	expectCode(t, peers[0].Drop(c.cam), 0)
	equal(t, "ann", eventTypes(c.ann), "")
	expectCode(t, peers[1].Close(), 0)
	wanted("")
	expectCode(t, peers[1].Drop(c.cam), bridge.Closed)
	expectCode(t, peers[0].Drop(c.cam), 0)

	// If the engine refuses Send, no subscription remains.
	stuck := refusingMedia{c.Media}
	l := newLocal(t, bridge.LocalConfig{Media: stuck})
	s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	expectCode(t, s.Do(ctx(t), camera(c.cam, bridge.Live, bridge.Live)), 0)
	p, err := s.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	expectCode(t, p.Send(c.cam, bridge.SendOptions{}), bridge.NotSupported)
	expectCode(t, p.Receive(c.cam, bridge.Camera), bridge.NotSupported)
	receives, sends := s.Carries(p.ID())
	equal(t, "carries", len(receives)+len(sends), 0)
	receives, sends = s.Carries(bridge.NewPeerID())
	equal(t, "carries", len(receives)+len(sends), 0)
}

// refusingMedia creates peers whose Receive and Send fail.
type refusingMedia struct{ *bridgetest.Media }

func (m refusingMedia) NewPeer(ctx context.Context, cfg bridge.PeerConfig) (bridge.Peer, error) {
	p, err := m.Media.NewPeer(ctx, cfg)
	return refusingPeer{p}, err
}

type refusingPeer struct{ bridge.Peer }

func (refusingPeer) Receive(bridge.PublicationID, bridge.Source, ...string) error {
	return bridge.Errorf(bridge.NotSupported, "no")
}

func (refusingPeer) Send(bridge.PublicationID, bridge.SendOptions) error {
	return bridge.Errorf(bridge.NotSupported, "no")
}

func TestPeersCloseWithTheMembership(t *testing.T) {
	ends := map[string]func(*connected){
		"leave": func(c *connected) { c.bob.Leaves() },
		"kick":  func(c *connected) { c.mo.Does(bridge.Kick{Target: id(c.bob)}) },
		"end":   func(c *connected) { c.mo.Does(bridge.CloseRoom{}) },
		"wait":  func(c *connected) { c.mo.Does(bridge.SendToWaiting{Target: id(c.bob)}) },
		"replaced": func(c *connected) {
			c.Join(bridge.JoinRequest{ID: id(c.bob), Grant: bridge.Grant{Role: bridge.Speaker}, Name: "Bob"})
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
			end(c)
			c.bob.Lost() // enforces
			equal(t, "closed", c.downF.Closed(), true)
			equal(t, "peers", len(c.bob.Peers()), 0)
			equal(t, "others are closed", c.upF.Closed(), false)
		})
	}
}

// A waiting participant has no peers, and may create them again after admission.
func TestPeersAndTheWaitingRoom(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	c.mo.Does(bridge.SendToWaiting{Target: id(c.ann)})
	c.ann.Lost()
	equal(t, "closed", c.upF.Closed(), true)
	_, err := c.ann.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, bridge.Forbidden)
	c.mo.Does(bridge.Admit{Target: id(c.ann), OK: true})
	c.ann.Does(bridge.Enter{})
	c.ann.Lost()
	p, err := c.ann.Connect(ctx(t), bridge.PeerOptions{})
	expectCode(t, err, 0)
	expectCode(t, p.Receive(c.cam, bridge.Camera), 0)
	c.ann.Does(camera(c.cam, bridge.Live, bridge.Live))
	c.ann.Lost()
	equal(t, "open", c.Media.Open(c.cam, bridge.Audio), true)
}

func TestPeerEvents(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	c.drainAll()
	fire := func() {
		c.upF.Fire(bridge.PeerChanged{State: bridge.PeerConnected})
		c.upF.Fire(bridge.PeerTrack{Pub: c.cam, Live: true})
		c.upF.Fire(bridge.PeerChannel{Label: "default", Open: true})
		c.upF.Fire(bridge.PeerMessage{Label: "default"})
		c.upF.Fire(bridge.PeerCandidate{})
		c.upF.Fire(bridge.PeerNegotiate{})
	}
	fire()
	equal(t, "ann", eventTypes(c.ann), "PeerChanged PeerTrack PeerChannel PeerMessage PeerCandidate PeerNegotiate")
	equal(t, "bob", eventTypes(c.bob), "")
	fire()
	expectCode(t, c.up.Close(), 0) // unread events of a closed peer are dropped
	equal(t, "ann", eventTypes(c.ann), "")
}

// Peer events count towards the outbox limit like room events.
func TestFloodingPeerEndsTheSession(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	c.drainAll()
	long := make([]byte, bridge.MaxText)
	for range bridge.DefaultOutbox + 1 {
		c.upF.Fire(bridge.PeerMessage{Label: "default", Data: long})
	}
	expectCode(t, c.ann.Lost(), bridge.Lagged)
	equal(t, "closed", c.upF.Closed(), true)
	equal(t, "why", bridgetest.ExpectEvent[bridge.Left](c.bob, nil).Reason, bridge.TooSlow)
}

func TestTalkingIsReported(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	talks := func(want string) {
		t.Helper()
		c.ann.Lost() // drains the engine's detection events
		equal(t, "bob", eventTypes(c.bob), want)
		c.ann.Unread()
	}
	hear := func(on bool) { c.upF.Fire(bridge.PeerHeard{Pub: c.cam, Talking: on}) }
	hear(true)
	talks("Talking")
	hear(true)
	talks("")
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio, Muted: true})
	talks("PublicationChanged Talking")
	hear(false)
	talks("")
	hear(true) // still muted
	talks("")
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio})
	talks("PublicationChanged Talking")
	hear(false)
	talks("Talking")
	c.upF.Fire(bridge.PeerHeard{Pub: bridge.NewPublicationID(), Talking: true}) // an unknown publication
	talks("")
}

// A talking report that failed is retried with the next event.
func TestTalkingIsReportedLater(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{})
	c.drainAll()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	c.upF.Fire(bridge.PeerHeard{Pub: c.cam, Talking: true})
	_, err := c.ann.Drain(ended)
	expectCode(t, err, 0)
	equal(t, "bob", eventTypes(c.bob), "")
	c.ann.Unread()
	equal(t, "bob", eventTypes(c.bob), "Talking")
}

// The engine detects a mute that the client does not signal. That mute leaves the gate open, so that the unmute
// can be detected too (dialects/ahoy/PROTOCOL.md 8.2).
func TestMuteIsDetected(t *testing.T) {
	c := connect(t, bridge.Spec{}, bridge.PeerOptions{DetectMute: true})
	silent := func(on bool) {
		c.upF.Fire(bridge.PeerSilence{Pub: c.cam, Silent: on})
		if s := eventTypes(c.ann); s != "" && s != "PublicationChanged" {
			t.Errorf("the dialect received %s", s)
		}
	}
	mute := func(m bridge.Mute) {
		m.Targets = []bridge.ParticipantID{id(c.ann)}
		c.mo.Does(m)
		c.ann.Unread()
	}
	c.ann.Unread()
	silent(true)
	c.expectAudio(t, bridge.Muted)
	c.expectGates(t, true, true)
	silent(false)
	c.expectAudio(t, bridge.Live)
	c.expectGates(t, true, true)

	// A forced mute takes precedence.
	mute(bridge.Mute{Force: true})
	silent(true)
	silent(false)
	c.expectAudio(t, bridge.ForceMuted)
	c.expectGates(t, false, true)
	// After it is lifted, the track follows the detection, because the client cannot signal an unmute.
	mute(bridge.Mute{Off: true})
	c.expectGates(t, true, true)
	c.expectAudio(t, bridge.Live)
	mute(bridge.Mute{Force: true})
	silent(true)
	mute(bridge.Mute{Off: true})
	c.expectAudio(t, bridge.Muted)
	c.expectGates(t, true, true)
	silent(false)
	c.expectAudio(t, bridge.Live)

	// Detection does not end a mute that the client signalled.
	c.ann.Does(bridge.SetTrack{ID: c.cam, Track: bridge.Audio, Muted: true})
	c.expectGates(t, false, true)
	silent(true)
	silent(false)
	c.expectAudio(t, bridge.Muted)
	c.expectGates(t, false, true)
}

// Silence that was detected before Publish takes effect when the stream is published.
func TestSilenceBeforePublishing(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	pub := bridge.NewPublicationID()
	p, err := c.bob.Connect(ctx(t), bridge.PeerOptions{DetectMute: true})
	expectCode(t, err, 0)
	expectCode(t, p.Receive(pub, bridge.Camera), 0)
	c.Media.Peer(p.ID()).Fire(bridge.PeerSilence{Pub: pub, Silent: true})
	c.bob.Lost()
	c.bob.Does(camera(pub, bridge.Live, bridge.Live))
	c.bob.Lost()
	c.bob.Lost()
	equal(t, "audio", c.bob.View.Publication(pub).Audio, bridge.Muted)
	equal(t, "open", c.Media.Open(pub, bridge.Audio), true)
	// No state remains after Drop and Unpublish.
	expectCode(t, p.Drop(pub), 0)
	c.bob.Does(bridge.Unpublish{ID: pub})
	c.bob.Lost()
	equal(t, "published", len(c.bob.Published()), 0)
}

func TestReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newScene(t, bridge.Spec{})
		wake := make(chan struct{}, 1)
		x := c.Join(bridge.JoinRequest{Name: "x", Wake: wake})
		y := c.Join(bridge.JoinRequest{Name: "y", Wake: wake})
		<-wake // y's join
		_, _ = x.Drain(ctx(t))
		c.ann.Says("hello")
		select {
		case <-wake:
		case <-time.After(time.Second):
			t.Fatal("not woken")
		}
		equal(t, "x", eventTypes(x), "Said")
		equal(t, "y", eventTypes(y), "Said")
		other := make(chan struct{}, 1)
		y.WakeBy(other)
		c.ann.Says("hello")
		<-other
		<-wake
	})
}

// A command returns before any event that it caused is read, and a session receives no event older than its
// snapshot.
func TestOrder(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	before, _ := c.ann.Fresh(ctx(t))
	c.ann.Does(bridge.Rename{Name: "1"}, bridge.Rename{Name: "2"})
	late := c.Join(bridge.JoinRequest{Name: "late"})
	if late.At.Version <= before.Version {
		t.Errorf("version %d after %d", late.At.Version, before.Version)
	}
	equal(t, "events of the late joiner", eventTypes(late), "")
	c.ann.Does(bridge.Rename{Name: "3"})
	equal(t, "events of the late joiner", eventTypes(late), "Changed")
}

func TestLeaveDuringConnect(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	slow := slowMedia{c.Media, make(chan struct{}), make(chan struct{})}
	l := newLocal(t, bridge.LocalConfig{Media: slow})
	s, err := l.Join(ctx(t), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	answer := make(chan error, 1)
	go func() {
		_, err := s.Connect(context.Background(), bridge.PeerOptions{})
		answer <- err
	}()
	<-slow.asked
	expectCode(t, s.Leave(ctx(t), bridge.ByWish), 0)
	close(slow.answer)
	expectCode(t, <-answer, bridge.Closed)
	equal(t, "closed", c.Media.Peers()[0].Closed(), true)
}

// slowMedia blocks in NewPeer until the test releases it.
type slowMedia struct {
	*bridgetest.Media
	asked, answer chan struct{}
}

func (m slowMedia) NewPeer(ctx context.Context, cfg bridge.PeerConfig) (bridge.Peer, error) {
	close(m.asked)
	<-m.answer
	return m.Media.NewPeer(ctx, cfg)
}
