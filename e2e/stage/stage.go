// Package stage gives the clients of a transcript real media. In a script that needs "media", each {"$sdp":…} is
// the SDP of a Pion PeerConnection with a synthetic camera, microphone and screen.
package stage

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
	"dragoman/media/synth"
)

// Stage is a world with media. It implements replay.Monitor. The caller must close it, which does not close the
// underlying world.
//
// Every {"$sdp":…} creates a new peer connection, unless its "name" refers to an existing one. A peer connection
// sends the media that its SDP announces: camera and microphone, or the screen if "name" starts with "screen".
type Stage struct {
	replay.World

	mu      sync.Mutex
	clients map[string]*mediaClient
	// Negotiated peer connections that Settle has not waited for yet; true if they send the camera.
	unsettled map[*synth.Peer]bool
	sessions  []*session
	links     []link

	stopwatch stopwatch
	isIdle    bool // see WithoutDevices
}

// mediaClient holds the devices and peer connections of one client of a script.
type mediaClient struct {
	devices *synth.Client
	peers   map[string]*synth.Peer
	screens map[string]bool      // peers that send the screen in addition to the camera
	sends   map[*synth.Peer]bool // peers that send the camera
	last    *synth.Peer          // the peer that gets the next answer
	answers map[string]bool      // answers already sent or applied; servers repeat them in events
	count   int
	inbound *inbound
	session *session // the latest one of a LiveKit client

	offers      map[*synth.Peer]string // unanswered offers
	unconnected map[*synth.Peer]bool   // see transcript.Wish
	candidates  []string               // the latest trickled candidates of the server
}

// New adds media to a world.
func New(w replay.World) *Stage {
	return &Stage{
		World: w, clients: map[string]*mediaClient{}, unsettled: map[*synth.Peer]bool{},
		stopwatch: stopwatch{peers: map[*synth.Peer]*negotiation{}, sending: map[uint32]time.Time{}},
	}
}

// WithoutDevices is New for a script from replay.WithoutMedia. Its peer connections send no audio or video.
func WithoutDevices(w replay.World) *Stage {
	s := New(w)
	s.isIdle = true
	return s
}

// Close closes all peer connections and devices.
func (s *Stage) Close() error {
	s.mu.Lock()
	casts, sessions := s.clients, s.sessions
	s.clients, s.sessions = map[string]*mediaClient{}, nil
	s.mu.Unlock()
	for _, n := range sessions {
		n.Close()
	}
	for _, c := range casts {
		c.devices.Close()
	}
	return nil
}

func (s *Stage) client(who string) *mediaClient {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.clients[who]
	if c == nil {
		in := &inbound{audio: map[uint32]time.Time{}}
		c = &mediaClient{
			inbound: in,
			devices: synth.NewClient(synth.Config{Sparse: true, AllInterfaces: true, Firewalled: true, OnAudio: in.noteAudio, Idle: s.isIdle, FewCodecs: s.isIdle}),
			offers:  map[*synth.Peer]string{},
			peers:   map[string]*synth.Peer{}, answers: map[string]bool{}, screens: map[string]bool{}, sends: map[*synth.Peer]bool{},
			unconnected: map[*synth.Peer]bool{},
		}
		s.clients[who] = c
	}
	return c
}

// Describe implements replay.Stage.
func (s *Stage) Describe(ctx context.Context, who string, w transcript.Wish, offer string) (string, error) {
	c := s.client(who)
	p, fresh, err := c.peer(w.Name)
	if err != nil {
		return "", err
	}
	audio, video := w.Audio, w.Video
	if w.Type == "answer" {
		m, err := transcript.Meaning(offer)
		if err != nil {
			return "", fmt.Errorf("cannot answer the SDP offer: %w", err)
		}
		audio, video = counterpart(audio, m["audio"]), counterpart(video, m["video"])
	}
	if fresh {
		if err := c.addTracks(p, w, audio, video); err != nil {
			return "", err
		}
	}
	if strings.HasPrefix(w.Screen, "send") && w.Type == "offer" && !c.screens[w.Name] {
		c.screens[w.Name] = true
		if err := p.PublishScreen(); err != nil {
			return "", err
		}
	}
	return s.createSDP(ctx, who, p, w, offer)
}

func (s *Stage) createSDP(ctx context.Context, who string, p *synth.Peer, w transcript.Wish, offer string) (text string, err error) {
	c := s.client(who)
	c.unconnected[p] = w.Unconnected
	if w.Type == "answer" {
		s.stopwatch.noteOffer(who, p)
		text, err = p.Answer(ctx, c.filterRemoteSDP(p, transcript.Unescape(offer)))
		c.answers[text] = true
		s.negotiated(who, p, text, transcript.Unescape(offer))
	} else {
		text, err = p.Offer(ctx)
		c.last, c.offers[p] = p, text
		s.stopwatch.noteOffer(who, p)
	}
	if w.Escaped {
		text = transcript.Escape(text)
	}
	return text, err
}

var candidateLine = regexp.MustCompile(`(?m)^a=candidate:.*\n`)

// filterRemoteSDP withholds the candidates from a peer connection that must not connect. Its firewall drops the server's checks.
func (c *mediaClient) filterRemoteSDP(p *synth.Peer, sdp string) string {
	if c.unconnected[p] {
		return candidateLine.ReplaceAllString(sdp, "")
	}
	return sdp
}

// negotiated registers a peer connection that has a local and a remote SDP.
func (s *Stage) negotiated(who string, p *synth.Peer, local, remote string) {
	c := s.client(who)
	if c.unconnected[p] {
		return
	}
	s.stopwatch.noteAnswer(p, c.devices, local, remote)
	tryCandidates(p, c.candidates...)
	for name, peer := range c.peers {
		if peer == p {
			s.watch(link{who: who, name: name, peer: p, receives: receivedKinds(local, remote), addresses: udpAddresses(remote)})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsettled[p] = c.sends[p]
}

// Settle implements replay.Settler. A peer connection whose offer is not answered yet is left for a later
// call, because the answer may depend on the next step.
func (s *Stage) Settle(ctx context.Context) (err error) {
	s.mu.Lock()
	peers := s.unsettled
	s.unsettled = map[*synth.Peer]bool{}
	s.mu.Unlock()
	for p, sends := range peers {
		err = errors.Join(err, p.WaitSettled(ctx, sends))
	}
	return err
}

// counterpart returns the direction of an answer: the one in the script, or else the reverse of the offered one.
func counterpart(said string, offered any) string {
	if said != "" {
		return said
	}
	switch offered {
	case "sendrecv":
		return "sendrecv"
	case "recvonly":
		return "sendonly"
	}
	return "recvonly"
}

func (c *mediaClient) peer(name string) (p *synth.Peer, fresh bool, err error) {
	if name == "" {
		c.count++
		name = fmt.Sprintf("#%d", c.count)
	}
	if p := c.peers[name]; p != nil {
		return p, false, nil
	}
	p, err = c.inbound.newPeer(c.devices)
	c.peers[name] = p
	return p, true, err
}

// addTracks adds the tracks that a peer connection sends and, for an offer, the transceivers on which it receives.
func (c *mediaClient) addTracks(p *synth.Peer, w transcript.Wish, audio, video string) error {
	sends := func(d string) bool { return strings.HasPrefix(d, "send") }
	var err error
	if strings.HasPrefix(w.Name, "screen") && sends(video) {
		err = p.PublishScreen()
	} else {
		c.sends[p] = sends(video)
		err = p.Publish(sends(audio), sends(video))
	}
	if w.Type == "offer" {
		err = errors.Join(err, p.Subscribe(boolToInt(audio == "recvonly"), boolToInt(video == "recvonly")))
		if w.Application != "" {
			err = errors.Join(err, p.OpenChannel(defaultChannel))
		}
	}
	return err
}

func boolToInt(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// Answered implements replay.Stage. It ignores an answer that it has seen before.
func (s *Stage) Answered(ctx context.Context, who, answer string) error {
	c := s.client(who)
	switch {
	case c.answers[answer]:
		return nil
	case c.last == nil:
		return errors.New("received an SDP answer, but no offer is pending")
	}
	p := c.last
	c.last, c.answers[answer] = nil, true
	err := p.Accept(ctx, c.filterRemoteSDP(p, answer))
	s.negotiated(who, p, c.offers[p], answer)
	delete(c.offers, p)
	return err
}

const (
	minFrames   = 5                       // video frames required by "sees"
	silenceTime = 1500 * time.Millisecond // time without audio that counts as silence
)

// Media implements replay.Stage. "publish" switches the devices: "camera" turns on video and audio, "nothing"
// turns both off, "microphone" and "silence" switch only audio, and "video" and "dark" only video.
// "hangs_up" closes the named peer connection.
func (s *Stage) Media(ctx context.Context, step transcript.Step) error {
	c := s.client(step.Who)
	switch step.Publish {
	case "":
	case "camera", "nothing":
		c.devices.Dark(step.Publish == "nothing")
		c.devices.Silence(step.Publish == "nothing")
	case "microphone", "silence":
		c.devices.Silence(step.Publish == "silence")
	case "video", "dark":
		c.devices.Dark(step.Publish == "dark")
	default:
		return fmt.Errorf("publish %q: want camera, microphone, silence, video, dark or nothing", step.Publish)
	}
	if step.Hangs != "" {
		p := c.peers[step.Hangs]
		if p == nil {
			return fmt.Errorf("no peer connection is named %q", step.Hangs)
		}
		if err := p.Close(); err != nil {
			return err
		}
		delete(c.peers, step.Hangs)
	}
	for what, names := range map[string][]string{"sees": step.Sees, "hears": step.Hears, "silent": step.Silent} {
		for _, name := range names {
			if err := s.waitForMedia(ctx, c, what, name); err != nil {
				return fmt.Errorf("%s %s: %w", what, name, err)
			}
		}
	}
	return nil
}

// waitForMedia waits on all peer connections of one client for the media of another client.
func (s *Stage) waitForMedia(ctx context.Context, c *mediaClient, what, name string) error {
	if len(c.peers) == 0 {
		return errors.New("the client has no peer connection")
	}
	source := s.client(name).devices.Source()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var yes int
	var no error // the first error
	for _, p := range c.peers {
		wg.Go(func() {
			err := waitOnPeer(ctx, p, what, source)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				yes++
			} else if no == nil {
				no = err
			}
			if (err == nil) == (what != "silent") {
				cancel() // the result is known
			}
		})
	}
	wg.Wait()
	if yes == len(c.peers) || yes > 0 && what != "silent" {
		return nil
	}
	return no
}

// waitOnPeer waits until a peer connection carries video from a source, or audio or silence from any source.
func waitOnPeer(ctx context.Context, p *synth.Peer, what string, source uint32) error {
	if what == "silent" {
		if !hasVideoFrom(p, source) {
			return nil
		}
		return p.WaitSilence(ctx, "", silenceTime)
	}
	if what == "sees" {
		for {
			if err := p.WaitVideo(ctx, "", minFrames); err != nil {
				return err
			}
			if hasVideoFrom(p, source) {
				return nil
			}
		}
	}
	return p.WaitAudio(ctx, "")
}

// hasVideoFrom reports whether a peer connection has received video from a source.
func hasVideoFrom(p *synth.Peer, source uint32) bool {
	for _, st := range p.Stats() {
		if st.Frames > 0 && st.Last.Source == source {
			return true
		}
	}
	return false
}
