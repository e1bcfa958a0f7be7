package stage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"dragoman/dialects/transcript/lkview"
	"dragoman/e2e/transcript/replay"
	"dragoman/media/synth"
)

// maxCandidates bounds the ICE candidates of a peer connection that wait for their SDP.
const maxCandidates = 256

// session negotiates like a LiveKit SDK (dialects/livekit/PROTOCOL.md 5). It implements replay.Session.
type session struct {
	stage      *Stage
	who        string
	devices    *synth.Client
	single     bool
	publisher  connection // offered by the client; with single it also receives
	subscriber connection // offered by the server

	tracks  map[string]func() error // stops a published track, by its ID
	changes []func() error          // changes to the publisher that wait for the next offer
	offers  int
	pending string // the last offer, until it is answered
}

// connection is a peer connection that is created on first use.
type connection struct {
	peer       *synth.Peer
	described  bool // the server's SDP has been applied
	candidates []candidate
}

type candidate struct {
	Text  string `json:"candidate"`
	Mid   string `json:"sdpMid"`
	Index int    `json:"sdpMLineIndex"`
}

// NewSession implements replay.Negotiator.
func (s *Stage) NewSession(who string, p lkview.Params) replay.Session {
	c := s.client(who)
	// A LiveKit server considers a video layer with a low frame rate stopped.
	devices := synth.NewClient(synth.Config{
		Sparse: true, FPS: 15, FewCodecs: true, AllInterfaces: true, Firewalled: true, OnAudio: c.inbound.noteAudio, Idle: s.isIdle,
	})
	n := &session{stage: s, who: who, devices: devices, single: p.Single, tracks: map[string]func() error{}}
	c.session = n
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions = append(s.sessions, n)
	return n
}

func (s *session) newPeer() (*synth.Peer, error) {
	return s.stage.client(s.who).inbound.newPeer(s.devices)
}

// Close implements replay.Session.
func (s *session) Close() { s.devices.Close() }

// Handle implements replay.Session.
func (s *session) Handle(ctx context.Context, msg any) ([]any, error) {
	replies, err := s.handle(ctx, msg)
	if synth.IsClosed(err) { // a server that removes a participant closes DTLS before its last messages arrive
		return nil, nil
	}
	return replies, err
}

func (s *session) handle(ctx context.Context, msg any) ([]any, error) {
	switch name, body := lkview.Split(msg); name {
	case "join":
		if s.single || !lkview.Flag(body, "subscriberPrimary") {
			return s.negotiate(ctx, func() error { return nil })
		}
	case "mediaSectionsRequirement":
		const most = 1000 // far above any real room
		audio, video := min(lkview.Number(body, "numAudios"), most), min(lkview.Number(body, "numVideos"), most)
		return s.negotiate(ctx, func() error { return s.publisher.peer.Subscribe(int(audio), int(video)) })
	case "offer":
		return s.answer(ctx, body)
	case "answer":
		return s.accept(ctx, lkview.Text(body, "sdp"))
	case "trickle":
		if lkview.Text(body, "target") == "SUBSCRIBER" {
			return nil, s.subscriber.trickle(lkview.Text(body, "candidateInit"))
		}
		return nil, s.publisher.trickle(lkview.Text(body, "candidateInit"))
	}
	return nil, nil
}

// Publish implements replay.Session.
func (s *session) Publish(ctx context.Context, id, kind string) ([]any, error) {
	if !slices.Contains([]string{"audio", "video", "nothing"}, kind) {
		return nil, fmt.Errorf("publish %q: want audio, video or nothing", kind)
	}
	return s.negotiate(ctx, func() (err error) {
		switch stop := s.tracks[id]; {
		case kind == "nothing" && stop != nil:
			delete(s.tracks, id)
			return stop()
		case kind != "nothing" && stop == nil:
			s.tracks[id], err = s.publisher.peer.PublishTrack(id, kind == "video")
		}
		return err
	})
}

// Packets implements replay.Session.
func (s *session) Packets(stream string) (n int) {
	for _, p := range []*synth.Peer{s.publisher.peer, s.subscriber.peer} {
		if p != nil {
			stats := p.Stats()
			n += stats[stream+"/audio"].Packets + stats[stream+"/video"].Packets
		}
	}
	return n
}

// negotiate changes the publisher and returns an offer. While an offer is unanswered, it only queues the change.
func (s *session) negotiate(ctx context.Context, changes ...func() error) (_ []any, err error) {
	if s.changes = append(s.changes, changes...); s.pending != "" || len(s.changes) == 0 {
		return nil, nil
	}
	if s.publisher.peer == nil {
		if s.publisher.peer, err = s.newPeer(); err != nil {
			return nil, err
		}
		err = errors.Join(s.publisher.peer.OpenChannel("_reliable"), s.publisher.peer.OpenChannel("_lossy"))
	}
	for _, change := range s.changes {
		err = errors.Join(err, change())
	}
	s.changes = nil
	sdp, offerErr := s.publisher.peer.Offer(ctx)
	if err = errors.Join(err, offerErr); err != nil {
		return nil, err
	}
	s.offers++
	s.pending = sdp
	s.stage.stopwatch.noteOffer(s.who, s.publisher.peer)
	return description("offer", sdp, int64(s.offers)), nil
}

func (s *session) accept(ctx context.Context, sdp string) ([]any, error) {
	if s.pending == "" {
		return nil, errors.New("received an SDP answer, but no offer is pending")
	}
	s.stage.stopwatch.noteAnswer(s.publisher.peer, s.devices, s.pending, sdp)
	s.pending = ""
	if err := s.publisher.peer.Accept(ctx, sdp); err != nil {
		return nil, fmt.Errorf("cannot apply the server's SDP answer: %w", err)
	}
	s.publisher.described = true
	s.stage.watch(link{who: s.who, name: "publisher", peer: s.publisher.peer, addresses: udpAddresses(sdp), optional: len(s.tracks) == 0})
	if err := s.publisher.addCandidates(); err != nil {
		return nil, err
	}
	return s.negotiate(ctx)
}

func (s *session) answer(ctx context.Context, offer any) (_ []any, err error) {
	if s.subscriber.peer == nil {
		if s.subscriber.peer, err = s.newPeer(); err != nil {
			return nil, err
		}
	}
	s.stage.stopwatch.noteOffer(s.who, s.subscriber.peer)
	sdp, err := s.subscriber.peer.Answer(ctx, lkview.Text(offer, "sdp"))
	if err != nil {
		return nil, fmt.Errorf("cannot answer the server's SDP offer: %w", err)
	}
	s.subscriber.described = true
	s.stage.stopwatch.noteAnswer(s.subscriber.peer, s.devices, sdp, lkview.Text(offer, "sdp"))
	s.stage.watch(link{who: s.who, name: "subscriber", peer: s.subscriber.peer, optional: true}) // "receives" steps check it
	return description("answer", sdp, lkview.Number(offer, "id")), s.subscriber.addCandidates()
}

func description(kind, sdp string, id int64) []any {
	return []any{map[string]any{kind: map[string]any{"type": kind, "sdp": sdp, "id": id}}}
}

// trickle adds a candidate of the server, given as the JSON form of RTCIceCandidateInit.
func (c *connection) trickle(init string) error {
	var one candidate
	if err := json.Unmarshal([]byte(init), &one); err != nil {
		return fmt.Errorf("invalid ICE candidate: %w", err)
	}
	if len(c.candidates) < maxCandidates {
		c.candidates = append(c.candidates, one)
	}
	return c.addCandidates()
}

func (c *connection) addCandidates() (err error) {
	if !c.described {
		return nil
	}
	for _, one := range c.candidates {
		err = errors.Join(err, c.peer.AddCandidate(one.Text, one.Mid, one.Index))
	}
	c.candidates = nil
	return err
}
