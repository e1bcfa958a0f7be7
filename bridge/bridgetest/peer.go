package bridgetest

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"dragoman/bridge"
)

// Peer is a fake peer connection. It enforces the call order of bridge.Peer and produces valid SDP, but has no
// transport.
type Peer struct {
	Config bridge.PeerConfig

	connects bool
	offerErr error

	mu         sync.Mutex
	closed     bool
	offering   bool // has sent an offer and awaits the answer
	gathered   bool // has emitted its candidates
	connected  bool
	table      table
	messages   []Message
	candidates []bridge.Candidate
	wishes     map[bridge.PublicationID]bridge.LayerWish
	limit      int
	limited    bool
	spare      bool
	standby    bool
	options    map[bridge.PublicationID]bridge.SendOptions
	audio      map[string]bridge.AudioOptions
	remote     bridge.SDP
	usage      bridge.Usage
	traffic    bridge.Traffic
	metered    bool
	window     int // bytes; see Grant
	stalled    bool
	inFlight   []Message // see StallChannels
	mix        mixState
	plain      plainState
}

// Message is one call of Peer.Message.
type Message struct {
	Label string
	Text  bool
	Data  []byte
}

// ID is the id that the session gave the peer.
func (p *Peer) ID() bridge.PeerID { return p.Config.ID }

// with runs a function unless the peer is closed.
func (p *Peer) with(f func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return bridge.Errorf(bridge.Closed, "the peer is closed")
	}
	return f()
}

// Receive claims a free m-line of each kind, or the named m-lines. Named m-lines replace those of an earlier call.
func (p *Peer) Receive(pub bridge.PublicationID, _ bridge.Source, mids ...string) error {
	return p.with(func() error {
		p.spare, p.standby = false, false
		again := slices.Contains(p.table.carried(true), pub)
		if again && len(mids) > 0 {
			p.table.claims = slices.DeleteFunc(p.table.claims, func(c claim) bool { return c.recv && c.pub == pub })
			again = false
		}
		switch {
		case again:
		case len(mids) == 0:
			p.table.claim(pub, true, "audio", "")
			p.table.claim(pub, true, "video", "")
		default:
			for _, mid := range mids {
				if mid == "audio" || mid == "video" {
					p.table.claim(pub, true, mid, "")
				} else {
					p.table.claim(pub, true, "", mid)
				}
			}
		}
		return nil
	})
}

// ReceiveSpare claims m-lines as Receive does, and records the role.
func (p *Peer) ReceiveSpare(pub bridge.PublicationID, standby bool) error {
	if err := p.Receive(pub, bridge.Camera); err != nil {
		return err
	}
	return p.with(func() error {
		p.spare, p.standby = true, standby
		return nil
	})
}

// Spare reports whether ReceiveSpare was called after the last Receive, and with which argument.
func (p *Peer) Spare() (spare, standby bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.spare, p.standby
}

// Send claims a free m-line of each kind, and releases those that o omits.
func (p *Peer) Send(pub bridge.PublicationID, o bridge.SendOptions) error {
	return p.with(func() error {
		if p.options == nil {
			p.options = map[bridge.PublicationID]bridge.SendOptions{}
		}
		p.options[pub] = o
		if !slices.Contains(p.mix.sends, pub) {
			p.mix.sends = append(p.mix.sends, pub)
		}
		p.table.setSending(pub, "audio", !o.NoAudio && !p.mixes())
		p.table.setSending(pub, "video", !o.NoVideo && !p.switches())
		return nil
	})
}

// Drop frees the m-lines of a publication.
func (p *Peer) Drop(pub bridge.PublicationID) error {
	return p.with(func() error {
		p.table.drop(pub)
		delete(p.wishes, pub)
		p.mix.sends = slices.DeleteFunc(p.mix.sends, func(o bridge.PublicationID) bool { return o == pub })
		if p.mix.shown == pub {
			p.mix.shown = bridge.PublicationID{}
		}
		return nil
	})
}

// Prefer records the wish.
func (p *Peer) Prefer(pub bridge.PublicationID, w bridge.LayerWish) error {
	return p.with(func() error {
		if p.wishes == nil {
			p.wishes = map[bridge.PublicationID]bridge.LayerWish{}
		}
		p.wishes[pub] = w
		return nil
	})
}

// ChangeRoom does nothing: a fake peer has no mixer, and Config keeps the first room.
func (*Peer) ChangeRoom(bridge.RoomID) {}

// Limit records the limit.
func (p *Peer) Limit(bps int) error {
	return p.with(func() error {
		p.limit, p.limited = bps, true
		return nil
	})
}

// TuneAudio records the options.
func (p *Peer) TuneAudio(byMid map[string]bridge.AudioOptions) error {
	return p.with(func() error {
		p.audio = byMid
		return nil
	})
}

// Audio returns the argument of the last TuneAudio call.
func (p *Peer) Audio() map[string]bridge.AudioOptions {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.audio
}

// MaxBitrate returns the client's video limit from the last Limit call or the options; 0 means none.
func (p *Peer) MaxBitrate() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.limited {
		return p.limit
	}
	return p.Config.MaxBitrate
}

// Offer returns an offer with the claimed m-lines.
func (p *Peer) Offer(context.Context) (sdp bridge.SDP, err error) {
	if p.offerErr != nil {
		return "", p.offerErr
	}
	if p.Config.Plain != nil {
		return p.offerPlain()
	}
	err = p.with(func() error {
		if p.offering {
			return bridge.Errorf(bridge.BadRequest, "an offer has not been answered yet")
		}
		p.offering = true
		p.table.assignForOffer()
		sdp = p.describe("actpass")
		return nil
	})
	if err == nil {
		p.gather()
	}
	return sdp, err
}

// Restart implements bridge.Peer.
func (p *Peer) Restart(ctx context.Context) (bridge.SDP, error) { return p.Offer(ctx) }

// Answer applies an offer and returns the answer.
func (p *Peer) Answer(_ context.Context, offer bridge.SDP) (sdp bridge.SDP, err error) {
	if p.Config.Plain != nil {
		return p.negotiatePlain(offer, false)
	}
	err = p.with(func() error {
		if p.offering {
			return bridge.Errorf(bridge.BadRequest, "an offer has not been answered yet")
		}
		lines, err := parse(offer)
		if err != nil {
			return err
		}
		p.remote = offer
		p.table.assignFromOffer(lines)
		sdp = p.describe("active")
		return nil
	})
	if err == nil {
		p.gather()
		p.negotiated()
	}
	return sdp, err
}

// Accept applies the answer to the last offer.
func (p *Peer) Accept(_ context.Context, answer bridge.SDP) error {
	if p.Config.Plain != nil {
		_, err := p.negotiatePlain(answer, true)
		return err
	}
	err := p.with(func() error {
		if !p.offering {
			return bridge.Errorf(bridge.BadRequest, "there is no offer to be answered")
		}
		lines, err := parse(answer)
		if err != nil {
			return err
		}
		if want := len(p.table.lines); len(lines) != want {
			return bridge.Errorf(bridge.BadRequest, "the answer has %d m-lines, the offer had %d", len(lines), want)
		}
		p.offering, p.remote = false, answer
		return nil
	})
	if err == nil {
		p.negotiated()
	}
	return err
}

// AddCandidate records the candidate.
func (p *Peer) AddCandidate(_ context.Context, c bridge.Candidate) error {
	return p.with(func() error {
		p.candidates = append(p.candidates, c)
		return nil
	})
}

// Message records the message.
func (p *Peer) Message(label string, text bool, data []byte) error {
	return p.with(func() error {
		if p.metered {
			if len(data) > p.window {
				return bridge.Errorf(bridge.Unavailable, "the client does not read its data channel")
			}
			p.window -= len(data)
		}
		p.inFlight = append(p.inFlight, Message{label, text, slices.Clone(data)})
		p.deliverMessages()
		return nil
	})
}

// Grant lets Message accept n more bytes. Before the first call, Message accepts everything.
func (p *Peer) Grant(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.metered, p.window = true, p.window+n
}

// Close closes the peer.
func (p *Peer) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	return nil
}

// describe returns the peer's local SDP. The caller holds the mutex.
func (p *Peer) describe(setup string) bridge.SDP {
	if len(p.Config.Channels)+len(p.Config.Lossy) > 0 {
		p.table.addDataChannelLine(setup == "actpass")
	}
	return p.table.describe(p.Config.ID, setup, !p.Config.Trickle, func(pub bridge.PublicationID, kind string) string {
		o := p.options[pub]
		own := o.Streams[map[string]bridge.Track{"audio": bridge.Audio, "video": bridge.Video}[kind]]
		return cmp.Or(own, o.Stream, pub.String())
	})
}

// gather emits the peer's only candidate if it uses trickle ICE.
func (p *Peer) gather() {
	p.mu.Lock()
	again := p.gathered
	p.gathered = true
	p.mu.Unlock()
	if again || !p.Config.Trickle {
		return
	}
	p.Fire(bridge.PeerCandidate{Candidate: bridge.Candidate{Text: candidate, Mid: "0"}})
	p.Fire(bridge.PeerCandidate{Candidate: bridge.Candidate{Mid: "0"}})
}

// negotiated reports the peer as connected if Media.Connects is set.
func (p *Peer) negotiated() {
	p.mu.Lock()
	again := p.connected
	p.connected = true
	p.mu.Unlock()
	if again || !p.connects {
		return
	}
	p.Fire(bridge.PeerChanged{State: bridge.PeerConnected})
	for _, label := range slices.Concat(p.Config.Channels, p.Config.Lossy) {
		p.Fire(bridge.PeerChannel{Label: label, Open: true})
	}
}

// Closed reports whether the peer was closed.
func (p *Peer) Closed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// Receives returns the publications that the peer receives.
func (p *Peer) Receives() []bridge.PublicationID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.carried(true)
}

// Sends returns the publications that the peer sends.
func (p *Peer) Sends() []bridge.PublicationID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mix.stream.IsZero() {
		return slices.Clone(p.mix.sends)
	}
	return p.table.carried(false)
}

// Options returns the SendOptions of a publication.
func (p *Peer) Options(pub bridge.PublicationID) bridge.SendOptions {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.options[pub]
}

// Wish returns the last LayerWish for a publication, or false if there was none.
func (p *Peer) Wish(pub bridge.PublicationID) (bridge.LayerWish, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w, ok := p.wishes[pub]
	return w, ok
}

// Messages returns the messages sent on data channels.
func (p *Peer) Messages() []Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.messages)
}

// Candidates returns the candidates that the client gave.
func (p *Peer) Candidates() []bridge.Candidate {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.candidates)
}

// Remote returns the client's last SDP.
func (p *Peer) Remote() bridge.SDP {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.remote
}

// Fire emits an engine event, unless the peer is closed. It fills in the peer's id if the event has one.
func (p *Peer) Fire(e bridge.Event) {
	switch t := e.(type) {
	case bridge.PeerCandidate:
		t.Peer = p.ID()
		e = t
	case bridge.PeerChanged:
		t.Peer = p.ID()
		e = t
	case bridge.PeerPath:
		t.Peer = p.ID()
		e = t
	case bridge.PeerNegotiate:
		t.Peer = p.ID()
		e = t
	case bridge.PeerTrack:
		t.Peer = p.ID()
		e = t
	case bridge.PeerStarved:
		t.Peer = p.ID()
		e = t
	case bridge.PeerChannel:
		t.Peer = p.ID()
		e = t
	case bridge.PeerDTMF:
		t.Peer = p.ID()
		e = t
	case bridge.PeerHold:
		t.Peer = p.ID()
		e = t
	case bridge.PeerRefused:
		t.Peer = p.ID()
		e = t
	case bridge.PeerPlayed:
		t.Peer = p.ID()
		e = t
	case bridge.PeerMessage:
		t.Peer = p.ID()
		e = t
	}
	if !p.Closed() {
		p.Config.Notify(e)
	}
}

// ReceivedMids returns the mids that Receive has assigned to publications, sorted.
func (p *Peer) ReceivedMids() (mids []string) {
	_ = p.with(func() error { // a closed peer receives nothing
		for _, c := range p.table.claims {
			if c.recv {
				mids = append(mids, c.mid)
			}
		}
		return nil
	})
	slices.Sort(mids)
	return mids
}
