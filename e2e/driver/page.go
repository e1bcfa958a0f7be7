package driver

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// Page is the name of the driver of the lobby's meeting view.
const Page = "lobby"

// pageDialect describes the meeting view. It has one peer connection for each source that it sends, and one for all
// that it receives. The guest who creates a room is its only moderator.
func pageDialect() Dialect {
	d := Dialect{Name: Page, New: newPage, PrivateChat: true, CanKick: true, Refusals: map[bridge.Code]string{}}
	for _, code := range []bridge.Code{bridge.WrongSecret, bridge.Unauthenticated, bridge.NotFound, bridge.RoomLocked, bridge.RoomFull, bridge.Banned} {
		d.Refusals[code] = code.String()
	}
	return d
}

// Requester is the Driver of the meeting view.
type Requester interface {
	// Request sends any request of dialects/lobby/meeting, and waits for its result.
	Request(ctx context.Context, kind string, fields map[string]any) error
	// Drop closes the WebSocket without a close frame, and keeps the peer connections.
	Drop()
	// Resume continues the session after Drop.
	Resume(ctx context.Context) error
}

type page struct {
	*base[PageClient]
	key string // identifies the browser, so a second Join is a reload

	// Guarded by mu.
	join    pageFields      // the last request to join
	uplinks [2]*synth.Peer  // by bridge.Source
	streams map[feed]string // the IDs of the others' publications

	// Only the client's goroutine accesses these.
	self       string
	downlink   *synth.Peer
	downlinkID string
}

func newPage(o Options) Driver {
	p := &page{key: rand.Text(), streams: map[feed]string{}}
	p.base = newBase(o, protocol[PageClient]{(*PageClient).Close, pageHistory, findPageMember, findPageScreen})
	p.feeds.streamOf = func(at feed) string {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.streams[at]
	}
	return p
}

func (p *page) Join(ctx context.Context, room string, as bridge.Role) error {
	p.Drop()
	join := pageFields{"room": room, "name": p.o.Name, "password": p.o.Secrets[as], "key": p.key, "visit": rand.Text(), "create": true}
	if p.o.Invite != "" {
		join["invite"] = p.o.Invite
	}
	p.mu.Lock()
	p.join = join
	p.mu.Unlock()
	return p.connect(ctx, join)
}

// Drop implements Requester.
func (p *page) Drop() {
	if old := p.setClient(nil); old != nil {
		old.Close()
	}
}

// Resume implements Requester.
func (p *page) Resume(ctx context.Context) error {
	join := pageFields{"again": true}
	p.mu.Lock()
	maps.Copy(join, p.join)
	p.mu.Unlock()
	return p.connect(ctx, join)
}

func (p *page) connect(ctx context.Context, join pageFields) error {
	conn, response, err := p.dialer().DialContext(ctx, "ws://"+p.o.Addr+"/lobby/meeting?polls", http.Header{"Cookie": strings.Fields(p.o.Cookie)})
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	lasting := context.WithoutCancel(ctx)
	c := StartPageClient(conn, func(c *PageClient, m PageMessage) error { return p.receiveMedia(lasting, c, m) })
	if _, err := c.Request(ctx, "join", join); err != nil {
		c.Close()
		return err
	}
	p.setClient(c)
	return nil
}

// receiveMedia watches every stream, and answers the server's offers.
func (p *page) receiveMedia(ctx context.Context, c *PageClient, m PageMessage) error {
	switch m.Type {
	case "snapshot":
		at := pageData[pageSnapshot](m)
		p.self = at.Self.ID
		for _, s := range at.Streams {
			p.watch(c, s)
		}
	case "stream":
		p.watch(c, pageData[pageStream](m))
	case "offer":
		offer := pageData[struct{ Peer, SDP string }](m)
		if offer.Peer != p.downlinkID {
			if err := p.replaceDownlink(offer.Peer); err != nil {
				return err
			}
		}
		answer, err := p.downlink.Answer(ctx, offer.SDP)
		if err != nil {
			return err
		}
		c.Post("answer", pageFields{"peer": offer.Peer, "sdp": answer})
	}
	return nil
}

func (p *page) watch(c *PageClient, s pageStream) {
	at := feed{s.Owner, bridge.Camera}
	if s.Screen {
		at.src = bridge.Screen
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.Gone || s.Owner == p.self || p.streams[at] == s.ID {
		return
	}
	p.streams[at] = s.ID
	if p.downlink != nil {
		p.feeds.put(at, p.downlink)
	}
	c.Post("watch", pageFields{"stream": s.ID, "on": true, "layer": 2})
}

func (p *page) replaceDownlink(id string) (err error) {
	if p.downlink != nil {
		_ = p.downlink.Close()
	}
	if p.downlink, err = p.devices.Peer(); err != nil {
		return err
	}
	p.downlinkID = id
	p.mu.Lock()
	defer p.mu.Unlock()
	for at := range p.streams {
		p.feeds.put(at, p.downlink)
	}
	return nil
}

// Request implements Requester.
func (p *page) Request(ctx context.Context, kind string, fields map[string]any) error {
	return p.with(func(c *PageClient) error {
		_, err := c.Request(ctx, kind, fields)
		return err
	})
}

func (p *page) Publish(ctx context.Context, src bridge.Source) error {
	c, err := p.joined()
	if err != nil {
		return err
	}
	peer, err := p.devices.Peer()
	if err != nil {
		return err
	}
	p.replaceUplink(src, peer)
	fields := pageFields{"screen": src == bridge.Screen, "video": bridge.Live}
	if src == bridge.Screen {
		err = peer.PublishScreen()
	} else {
		fields["audio"] = bridge.Live
		err = peer.Publish(true, true)
	}
	if err != nil {
		return err
	}
	if fields["sdp"], err = peer.Offer(ctx); err != nil {
		return err
	}
	reply, err := c.Request(ctx, "publish", fields)
	if err != nil {
		return err
	}
	return peer.Accept(ctx, pageData[struct{ SDP string }](reply).SDP)
}

func (p *page) replaceUplink(src bridge.Source, peer *synth.Peer) {
	p.mu.Lock()
	old := p.uplinks[src]
	p.uplinks[src] = peer
	p.mu.Unlock()
	if old != nil {
		_ = old.Close()
	}
}

func (p *page) Unpublish(ctx context.Context, src bridge.Source) error {
	defer p.replaceUplink(src, nil)
	return p.Request(ctx, "unpublish", pageFields{"screen": src == bridge.Screen})
}

// Mute only notifies the server, so tests catch a server that still forwards the microphone.
func (p *page) Mute(ctx context.Context, on bool) error {
	audio := bridge.Live
	if on {
		audio = bridge.Muted
	}
	return p.Request(ctx, "tracks", pageFields{"audio": audio, "video": bridge.Live})
}

func (p *page) Say(ctx context.Context, to, text string) error {
	if to == "" {
		return p.Request(ctx, "say", pageFields{"text": text})
	}
	return p.withID(ctx, to, func(_ *PageClient, id string) error {
		return p.Request(ctx, "say", pageFields{"target": id, "text": text})
	})
}

func (p *page) Kick(ctx context.Context, name string) error {
	return p.withID(ctx, name, func(_ *PageClient, id string) error { return p.Request(ctx, "kick", pageFields{"target": id}) })
}

func (p *page) Lock(ctx context.Context, on bool) error {
	return p.Request(ctx, "lock", pageFields{"on": on})
}

// Leave waits until the server closes the connection, which it does in place of a result.
func (p *page) Leave(ctx context.Context) error {
	return p.with(func(c *PageClient) error {
		if _, err := c.Request(ctx, "leave", nil); !errors.Is(err, ErrClosed) {
			return err
		}
		return nil
	})
}

func (p *page) Shows(w What) bool { return w != Renegotiate }
