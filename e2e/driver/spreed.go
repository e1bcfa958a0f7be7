package driver

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/dialects/spreed/client"
	"dragoman/dialects/spreed/wire"
	"dragoman/media/synth"
)

// spreedDialect describes Spreed. Its clients send the camera in every call from the start, mute without
// signalling, trickle ICE candidates and rewrite their SDP (dialects/spreed/PROTOCOL.md 14.10, 12.1). They lock
// with a PIN and cannot kick.
func spreedDialect() Dialect {
	return Dialect{
		Name: "spreed", New: newSpreed, PrivateChat: true, LocksBySecret: true, Habits: []Habit{{Name: "ios", WaitsToBeCalled: true}},
		Refusals: map[bridge.Code]string{
			bridge.WrongSecret: "invalid_credentials", bridge.Unauthenticated: "authorization_required",
			bridge.RoomLocked: "authorization_required", bridge.RoomFull: "unknown", bridge.Banned: "invalid_credentials",
		},
	}
}

// SpreedReturning is the habit of Spreed's page after a lost connection: a second Join presents the resume token, and
// keeps the calls even if they are dead.
const SpreedReturning = "returning"

// spreedPIN is the PIN that Lock sets.
const spreedPIN = "4711"

type spreed struct {
	*base[client.Client]
}

func newSpreed(o Options) Driver {
	o.Media.Trickle = true
	o.Media.Munge = synth.MungeSpreed
	s := &spreed{}
	s.base = newBase(o, protocol[client.Client]{(*client.Client).Close, s.history, s.id, s.screen})
	s.devices.Silence(true)
	s.devices.Dark(true)
	return s
}

func (s *spreed) Join(ctx context.Context, room string, as bridge.Role) error {
	if c, err := s.joined(); err == nil && s.o.Habit == SpreedReturning {
		return c.Reconnect(ctx)
	}
	// The client lives until Close, not until ctx ends.
	c, err := client.Dial(context.WithoutCancel(ctx), client.Config{
		URL:    s.url("ws", "/ws"),
		Dialer: s.dialer(),
		Name:   s.o.Name, Peers: s.peer, Pickup: true, Idle: s.o.Habit == "ios",
	})
	if err != nil {
		return err
	}
	err = c.Join(ctx, room, s.o.Secrets[as])
	if err != nil {
		c.Close()
		if r, ok := errors.AsType[*client.Refused](err); ok {
			return &Refused{Code: r.Code, Err: err}
		}
		return err
	}
	s.setClient(c)
	return nil
}

// Flush waits until the server has handled the client's earlier messages. A join ends with a Status message, which
// has no response.
func (s *spreed) Flush(ctx context.Context) error {
	return s.with(func(c *client.Client) error {
		_, err := c.Users(ctx)
		return err
	})
}

// Call implements Caller.
func (s *spreed) Call(ctx context.Context, name string) error {
	return s.withID(ctx, name, func(c *client.Client, _ string) error { return c.Call(ctx, name) })
}

// HangUp implements Caller.
func (s *spreed) HangUp(ctx context.Context) error {
	return s.with(func(c *client.Client) error { return c.HangupAll(ctx) })
}

// peer creates the client's side of a peer connection. It implements client.Peers.
func (s *spreed) peer(_ context.Context, cfg client.PeerConfig) (client.Peer, error) {
	raw, err := s.newPeer()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &spreedPeer{feedPeer: raw, cfg: cfg, stop: stop}
	switch cfg.Kind {
	case client.Call:
		err = raw.Publish(true, true)
	case client.View:
		err = raw.Subscribe(0, 1)
	case client.Share:
		err = raw.PublishScreen()
	}
	if err == nil && cfg.Offers {
		err = raw.OpenChannel(wire.Channel)
	}
	if err != nil {
		stop()
		return nil, errors.Join(err, raw.Close())
	}
	p.watch(ctx)
	switch cfg.Kind {
	case client.Call:
		p.attachFeed(cfg.Remote, bridge.Camera)
	case client.View:
		p.attachFeed(cfg.Remote, bridge.Screen)
	}
	return p, nil
}

// spreedPeer implements client.Peer.
type spreedPeer struct {
	*feedPeer
	cfg     client.PeerConfig
	stop    context.CancelFunc
	watches sync.WaitGroup

	mu     sync.Mutex
	remote bool // the remote SDP is set
	early  []wire.ICE
}

// watch forwards the peer connection's events to the client.
func (p *spreedPeer) watch(ctx context.Context) {
	notifyAfter := func(wait func() error, what client.What) {
		p.watches.Go(func() {
			if wait() == nil {
				p.cfg.Notify(client.PeerEvent{What: what})
			}
		})
	}
	notifyAfter(func() error { return p.WaitConnected(ctx) }, client.PeerConnected)
	notifyAfter(func() error { return p.WaitState(ctx, webrtc.PeerConnectionStateFailed) }, client.PeerFailed)
	notifyAfter(func() error { return p.WaitChannel(ctx, wire.Channel) }, client.PeerOpen)
	notifyAfter(func() error { return p.WaitChannelClosed(ctx, wire.Channel) }, client.PeerShut)
	p.OnMessage(func(_ string, _ bool, data []byte) {
		p.cfg.Notify(client.PeerEvent{What: client.PeerMessage, Data: data})
	})
	p.OnCandidate(func(text, mid string, index int) {
		if text != "" { // Spreed has no end-of-candidates (dialects/spreed/PROTOCOL.md 5.11)
			p.cfg.Notify(client.PeerEvent{What: client.PeerCandidate, Candidate: wire.ICE{Candidate: text, SDPMid: mid, SDPMLineIndex: &index}})
		}
	})
}

// Answer implements client.Peer.
func (p *spreedPeer) Answer(ctx context.Context, offer string) (string, error) {
	sdp, err := p.feedPeer.Answer(ctx, offer)
	if err == nil {
		err = p.flushCandidates()
	}
	return sdp, err
}

// Accept implements client.Peer.
func (p *spreedPeer) Accept(ctx context.Context, answer string) error {
	if err := p.feedPeer.Accept(ctx, answer); err != nil {
		return err
	}
	return p.flushCandidates()
}

// flushCandidates adds the ICE candidates that arrived before the remote SDP.
func (p *spreedPeer) flushCandidates() error {
	p.mu.Lock()
	early := p.early
	p.early, p.remote = nil, true
	p.mu.Unlock()
	for _, c := range early {
		if err := p.add(c); err != nil {
			return err
		}
	}
	return nil
}

// AddCandidate implements client.Peer.
func (p *spreedPeer) AddCandidate(_ context.Context, c wire.ICE) error {
	p.mu.Lock()
	if !p.remote {
		p.early = append(p.early, c)
		p.mu.Unlock()
		return nil
	}
	p.mu.Unlock()
	return p.add(c)
}

func (p *spreedPeer) add(c wire.ICE) error {
	index := -1
	if c.SDPMLineIndex != nil {
		index = *c.SDPMLineIndex
	}
	text := strings.TrimSpace(strings.TrimPrefix(c.Candidate, "a="))
	return p.feedPeer.AddCandidate(text, c.SDPMid, index)
}

// Message implements client.Peer.
func (p *spreedPeer) Message(text []byte) error { return p.Send(wire.Channel, true, text) }

// Close implements client.Peer.
func (p *spreedPeer) Close() error {
	p.stop()
	p.watches.Wait()
	return p.feedPeer.Close()
}

func (s *spreed) Publish(ctx context.Context, src bridge.Source) error { return s.send(ctx, src, true) }

func (s *spreed) Unpublish(ctx context.Context, src bridge.Source) error {
	return s.send(ctx, src, false)
}

func (s *spreed) send(ctx context.Context, src bridge.Source, on bool) error {
	if src == bridge.Camera {
		s.devices.Silence(!on)
		s.devices.Dark(!on)
		return nil
	}
	return s.with(func(c *client.Client) error { return c.ShareScreen(ctx, on) })
}

func (s *spreed) Mute(_ context.Context, on bool) error {
	s.devices.Silence(on)
	return nil
}

func (s *spreed) Say(ctx context.Context, to, text string) error {
	c, err := s.joined()
	if err != nil {
		return err
	}
	if to == "" {
		return c.Say(ctx, text)
	}
	_, err = c.Whisper(ctx, to, text)
	return err
}

func (s *spreed) Lock(ctx context.Context, on bool) error {
	c, err := s.joined()
	if err != nil {
		return err
	}
	if on {
		return c.Lock(ctx, spreedPIN)
	}
	return c.Lock(ctx, "")
}

func (s *spreed) Leave(ctx context.Context) error {
	return s.with(func(c *client.Client) error { return c.Unload(ctx) })
}

func (s *spreed) Shows(w What) bool { return w != Muted && w != Unmuted && w != Captioned }

func (s *spreed) id(ctx context.Context, c *client.Client, name string) (string, error) {
	return spreedFind(ctx, c, name)
}

// screen finds the session that shares the screen: its owner, or a second session that only shares it.
func (s *spreed) screen(ctx context.Context, c *client.Client, name string) (feed, error) {
	id, err := spreedFind(ctx, c, name, name+screenSuffix)
	return feed{id, bridge.Screen}, err
}

// spreedFind waits until a session has one of the names, and returns the latest.
func spreedFind(ctx context.Context, c *client.Client, names ...string) (string, error) {
	return awaitID(ctx, c, names[0], func(log []client.Entry) (id string) {
		for _, e := range log {
			for who, session := range spreedNames(e) {
				if slices.Contains(names, who) {
					id = session
				}
			}
		}
		return id
	})
}

// spreedNames returns the sessions that an entry names.
func spreedNames(e client.Entry) map[string]string {
	names := map[string]string{}
	type status struct{ DisplayName string }
	switch e.Kind {
	case "welcome":
		var w struct {
			Users []struct {
				ID     string `json:"Id"`
				Status status
			}
		}
		if json.Unmarshal(e.Doc, &w) == nil {
			for _, u := range w.Users {
				names[u.Status.DisplayName] = u.ID
			}
		}
	case "joined", "status":
		names[e.Name] = e.From
	}
	delete(names, "")
	return names
}

func (s *spreed) history(c *client.Client) history { return logHistory[client.Entry]{c, spreedHistory} }

func spreedHistory(_ context.Context, log []client.Entry) [][]Sight {
	all := make([][]Sight, len(log))
	known := map[string]string{} // names by session, including sessions that left
	for i, e := range log {
		for who, id := range spreedNames(e) {
			known[id] = who
			all[i] = append(all[i], Sight{What: Came, Who: who})
		}
		if e.Name == "" {
			e.Name = known[e.From]
		}
		if what, ok := spreedSights[e.Kind]; ok {
			who := e.Name
			if what == ScreenOn || what == ScreenOff {
				who = strings.TrimSuffix(who, screenSuffix)
			}
			all[i] = append(all[i], Sight{What: what, Who: who, Text: e.Text})
		}
		switch {
		case e.Kind == "chat" && strings.HasSuffix(e.Text, " removed you from the room"): // Spreed has no kick message
			all[i] = append(all[i], Sight{What: ThrownOut})
		case e.Kind == "talking" && e.Text == "true":
			all[i] = append(all[i], Sight{What: Talks, Who: e.Name})
		case e.Kind == "room" && e.Text != "":
			all[i] = append(all[i], Sight{What: Locked})
		}
	}
	return all
}

// spreedSights maps log entry kinds to sights.
var spreedSights = map[string]What{
	"left": Left, "chat": Said, "whisper": Whispered, "screen": ScreenOn, "screen-gone": ScreenOff,
	"call": Renegotiate, "closed": Gone,
}
