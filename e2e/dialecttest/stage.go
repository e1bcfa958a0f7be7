package dialecttest

import (
	"context"
	"fmt"
	"strings"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// Stage is a World whose fake engine a transcript controls, for dialects in which a publishing client sends the
// offer. The "publish" field of a media step is either an event for a peer ("failed"; see Report) or a probe with
// its expected value ("candidates 2"). It applies to the peer that the step's client negotiated last or, with the
// prefix "own ", to the peer on which the client publishes.
type Stage struct {
	*World
	Probes map[string]func(*bridgetest.Peer) string // a dialect may add its own

	latest, publishing map[string]*bridgetest.Peer // by client
}

var _ replay.Stage = (*Stage)(nil)

// NewStage returns the stage of a world.
func NewStage(w *World) *Stage {
	s := &Stage{World: w, latest: map[string]*bridgetest.Peer{}, publishing: map[string]*bridgetest.Peer{}}
	s.Probes = map[string]func(*bridgetest.Peer) string{
		"relayed":    s.relayed,
		"sends":      s.sender,
		"candidates": func(p *bridgetest.Peer) string { return fmt.Sprint(len(p.Candidates())) },
		"closed":     func(p *bridgetest.Peer) string { return fmt.Sprint(p.Closed()) },
		"limit":      func(p *bridgetest.Peer) string { return fmt.Sprint(p.MaxBitrate()) },
		"codecs":     func(p *bridgetest.Peer) string { return strings.Join(p.Config.Codecs, "+") },
	}
	return s
}

// Describe implements replay.Stage.
func (s *Stage) Describe(_ context.Context, who string, wish transcript.Wish, offer string) (string, error) {
	if wish.Type == "offer" {
		return wish.Offer(), nil
	}
	if p := s.PeerOf(offer); p != nil {
		s.latest[who] = p
	}
	return wish.Answer(offer)
}

// Answered implements replay.Stage.
func (s *Stage) Answered(_ context.Context, who, answer string) error {
	p := s.PeerOf(answer)
	if p == nil {
		return fmt.Errorf("%s received an SDP answer that belongs to no peer of the engine", who)
	}
	s.latest[who] = p
	if len(p.Receives()) > 0 {
		s.publishing[who] = p
	}
	return nil
}

// Media implements replay.Stage.
func (s *Stage) Media(_ context.Context, step transcript.Step) error {
	synctest.Wait()
	what, own := strings.CutPrefix(step.Publish, "own ")
	p := s.latest[step.Who]
	if own {
		p = s.publishing[step.Who]
	}
	if p == nil {
		return fmt.Errorf("%s has no connection", step.Who)
	}
	name, want, _ := strings.Cut(what, " ")
	probe := s.Probes[name]
	if probe == nil {
		return Report(p, what)
	}
	if got := probe(p); got != want {
		return fmt.Errorf("%s of %s is %q, want %q", name, step.Who, got, want)
	}
	return nil
}

// Report makes the engine emit an event for a peer. what is the event's name in transcripts.
func Report(p *bridgetest.Peer, what string) error {
	switch what {
	case "up", "connected":
		p.Fire(bridge.PeerChanged{State: bridge.PeerConnected})
	case "lost", "disconnected":
		p.Fire(bridge.PeerChanged{State: bridge.PeerDisconnected})
	case "failed":
		p.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
	case "pathless": // no candidate pair works
		p.Fire(bridge.PeerCandidate{Candidate: bridge.Candidate{Text: "candidate:7 1 udp 1 192.0.2.1 7000 typ host", Mid: "0"}})
		p.Fire(bridge.PeerPath{Silent: true})
	case "unfit", "negotiate": // the peer needs renegotiation to carry its tracks
		p.Fire(bridge.PeerNegotiate{})
	case "audio", "video": // the first packet
		for _, pub := range p.Receives() {
			p.Fire(bridge.PeerTrack{Pub: pub, Track: Tracks[what], Live: true})
		}
	case "silence", "dark": // audio or video packets stop
		track := map[string]bridge.Track{"silence": bridge.Audio, "dark": bridge.Video}[what]
		for _, pub := range p.Receives() {
			p.Fire(bridge.PeerTrack{Pub: pub, Track: track})
		}
	case "starved", "fed": // video is paused for lack of bandwidth, or resumes
		p.Fire(bridge.PeerStarved{Pub: p.Sends()[0], Paused: what == "starved"})
	case "undecodable": // the client has not negotiated the video codec
		p.Fire(bridge.PeerUndecodable{Pub: p.Sends()[0], Track: bridge.Video, Codec: "AV1"})
	case "mute", "unmute":
		p.Config.Notify(bridge.PeerSilence{Pub: p.Receives()[0], Silent: what == "mute"})
	case "talk", "hush":
		p.Config.Notify(bridge.PeerHeard{Pub: p.Receives()[0], Talking: what == "talk"})
	default:
		return fmt.Errorf("the engine cannot report %q", what)
	}
	return nil
}

// relayed returns the tracks that the engine forwards from a peer: "audio+video".
func (s *Stage) relayed(p *bridgetest.Peer) string {
	var open []string
	for _, pub := range p.Receives() {
		for _, name := range []string{"audio", "video"} {
			if s.Engine.Open(pub, Tracks[name]) {
				open = append(open, name)
			}
		}
	}
	return strings.Join(open, "+")
}

// sender returns the guest whose stream is the only one that a peer sends.
func (s *Stage) sender(p *bridgetest.Peer) string {
	sends := p.Sends()
	for name, g := range s.Guests {
		for _, pub := range g.Streams {
			if len(sends) == 1 && sends[0] == pub {
				return name
			}
		}
	}
	return ""
}
