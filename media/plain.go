package media

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/plain"
	"dragoman/media/mix"
)

// plainPeer is a peer with bridge.PeerOptions.Plain: a telephone call. It implements bridge.Peer.
type plainPeer struct {
	flow flow

	engine  *shared
	log     *slog.Logger
	conn    *plain.Conn
	input   plainInput
	prompts mix.Player
	close   func() error

	mu         sync.Mutex // guards the fields below
	cfg        bridge.PeerConfig
	closed     bool
	state      bridge.PeerState
	negotiator plain.Negotiator
	agreed     plain.Agreement // zero before the first negotiation
	agreedAt   time.Time       // when the client last started to send; the RTP timeout counts from then
	pub        *publication    // that the client's audio feeds, or nil
	src        bridge.Source
	sends      map[bridge.PublicationID]plainSend
	listener   *mixListener
	stalled    int64 // see stalledSince
}

// plainSend is a publication that Send has named.
type plainSend struct{ noAudio, silent bool }

func newPlainPeer(e *shared, cfg bridge.PeerConfig, onClose func(*plainPeer)) (*plainPeer, error) {
	options := *cfg.Plain
	options.Address, options.Listen, options.Networks = options.Address.Unmap(), options.Listen.Unmap(), slices.Clone(options.Networks)
	p := &plainPeer{
		engine: e, cfg: cfg, log: e.log.With("peer", cfg.ID, "participant", cfg.Owner), // cfg.Room is not the call's meeting
		negotiator: plain.Negotiator{Options: options, Codecs: cfg.Codecs, ID: uint64(rand.Uint32())},
		sends:      map[bridge.PublicationID]plainSend{}, stalled: e.stalled.Load(),
	}
	if !p.negotiator.HasCodec() {
		return nil, bridge.Errorf(bridge.NotSupported, "a plain RTP peer requires the codec opus, G722, PCMA or PCMU")
	}
	p.flow.init(flowConfig{
		timebase: e.timebase, owner: p, events: newMailbox(cfg.Notify), demand: &e.demand, spreader: e.port,
		client: true, peerID: cfg.ID, detectMute: cfg.DetectMute, checkAudio: p.checkAudio,
	})
	p.input.init(&p.flow, p.onConnected)
	p.listener = newMixListener(&e.mixers, &p.prompts, func(c mix.Codec, f mix.Frame, skipped int64) {
		if f.Tone != 0 {
			p.conn.ExpectEcho(f.Tone, f.Time)
		}
		p.conn.Send(c, f.Payload, skipped)
	})
	p.input.transcoder.OnKey = func(key byte) { p.conn.ReceiveTone(key, time.Now()) }
	p.input.transcoder.OnWrongRate = newRateWarning(p.log)
	var err error
	if p.conn, err = plain.Open(&e.ports, options, &p.input); err != nil {
		return nil, err
	}
	p.negotiator.Port = p.conn.Port()
	p.close = sync.OnceValue(func() error {
		defer onClose(p)
		return p.release()
	})
	return p, nil
}

// ID implements bridge.Peer.
func (p *plainPeer) ID() bridge.PeerID { return p.flow.peerID }

// runLocked runs f with the lock held, unless the peer is closed, and then delivers the queued events.
func (p *plainPeer) runLocked(f func() error) error {
	defer p.flow.events.flush()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errClosed()
	}
	return f()
}

// Offer implements bridge.Peer.
func (p *plainPeer) Offer(context.Context) (offer bridge.SDP, err error) {
	err = p.runLocked(func() error {
		offer = bridge.SDP(p.negotiator.Offer())
		return nil
	})
	return offer, wrap("offer", err)
}

// Answer implements bridge.Peer.
func (p *plainPeer) Answer(_ context.Context, offer bridge.SDP) (answer bridge.SDP, err error) {
	err = p.runLocked(func() error {
		text, a, err := p.negotiator.Answer(string(offer))
		if err != nil {
			return err
		}
		answer = bridge.SDP(text)
		return p.applyAgreement(a)
	})
	return answer, wrap("answer", err)
}

// Accept implements bridge.Peer.
func (p *plainPeer) Accept(_ context.Context, answer bridge.SDP) error {
	return wrap("accept", p.runLocked(func() error {
		a, err := p.negotiator.Accept(string(answer))
		if err != nil {
			return err
		}
		return p.applyAgreement(a)
	}))
}

// applyAgreement applies a completed negotiation. The lock is held.
func (p *plainPeer) applyAgreement(a *plain.Agreement) error {
	if err := p.conn.Apply(a); err != nil {
		return err
	}
	if a.Hold != p.agreed.Hold {
		p.flow.events.enqueue(bridge.PeerHold{Peer: p.ID(), On: a.Hold})
	}
	if !p.agreed.Receives {
		p.agreedAt = time.Now()
	}
	p.agreed = *a
	return p.updateState()
}

func (p *plainPeer) onConnected() {
	if err := p.runLocked(p.updateState); err != nil && bridge.CodeOf(err) != bridge.Closed {
		p.log.Warn("cannot join the audio mixer", "error", err)
	}
}

// updateState reports the connection, and joins the room's mixer while audio can be sent. The lock is held.
func (p *plainPeer) updateState() error {
	if p.state == bridge.PeerNew && p.conn.HasDestination() {
		p.setState(bridge.PeerConnected)
	}
	if p.state != bridge.PeerConnected || !p.agreed.Sends {
		p.listener.stop()
		return nil
	}
	return p.listener.start(p.cfg.Room, p.agreed.Codec)
}

// setState queues a state event. The lock is held.
func (p *plainPeer) setState(s bridge.PeerState) {
	p.state = s
	p.flow.connected.Store(s == bridge.PeerConnected)
	p.log.Info("peer connection state changed", "state", stateNames[s])
	p.flow.events.enqueue(bridge.PeerChanged{Peer: p.ID(), State: s})
}

// checkTimeout implements flowOwner. It also sends RTCP, notices PlainOptions.Confirmed, and delivers the events that
// the mixer has queued.
func (p *plainPeer) checkTimeout(int64) {
	if !p.flow.connected.Load() && p.conn.HasDestination() {
		p.onConnected()
	}
	_ = p.runLocked(func() error { // a closed peer has no timeout
		timeout := cmp.Or(max(p.cfg.Timeout, 0), defaultTimeout)
		if p.state != bridge.PeerFailed && p.agreed.Receives && time.Since(p.agreedAt) > timeout && time.Since(p.conn.Stats().LastPacket) > timeout {
			p.log.Info("peer connection failed: no RTP or RTCP has arrived from the permitted networks", "timeout", timeout)
			p.setState(bridge.PeerFailed)
			p.listener.stop()
		}
		if p.state == bridge.PeerConnected {
			p.conn.SendReport(time.Now())
		}
		return nil
	})
}

// The rest of flowOwner is empty: a plain peer has no video, and the flow's RTCP would describe the transcoded stream.
func (*plainPeer) sendRTCP([]rtcp.Packet)                    {}
func (*plainPeer) requestKeyFrame(*receiver, *forward.Layer) {}
func (*plainPeer) tickTracks(int64)                          {}

// Play implements bridge.Peer.
func (p *plainPeer) Play(prompt bridge.Prompt) error {
	audio, err := mix.ParsePrompt(prompt.Audio)
	if err != nil {
		return bridge.Errorf(bridge.BadRequest, "cannot play the prompt %q: %v", prompt.Name, err)
	}
	played := bridge.PeerPlayed{Peer: p.ID(), Name: prompt.Name}
	return p.runLocked(func() error {
		if prompt.Required && p.agreed.Receives && !p.agreed.Sends {
			return bridge.Errorf(bridge.Unavailable, "cannot play the prompt %q: the client does not receive audio", prompt.Name)
		}
		if !p.prompts.Play(audio, func() { p.flow.events.enqueue(played); p.flow.due.Mark() }) {
			return bridge.Errorf(bridge.TooMany, "cannot play the prompt %q: %d prompts are queued", prompt.Name, mix.MaxPrompts)
		}
		return p.updateState() // the first prompt follows the confirmation
	})
}

// StopPrompts implements bridge.Peer.
func (p *plainPeer) StopPrompts() error {
	return p.runLocked(func() error {
		p.prompts.Stop()
		return nil
	})
}

// Limit implements bridge.Peer. It has no effect, since there is no video.
func (p *plainPeer) Limit(int) error { return p.runLocked(func() error { return nil }) }

// ReceiveSpare implements bridge.Peer.
func (*plainPeer) ReceiveSpare(bridge.PublicationID, bool) error { return errPlain("spare sources") }

// TuneAudio implements bridge.Peer.
func (*plainPeer) TuneAudio(map[string]bridge.AudioOptions) error { return errPlain("Opus options") }

// AddCandidate implements bridge.Peer.
func (*plainPeer) AddCandidate(context.Context, bridge.Candidate) error { return errPlain("ICE") }

// Restart implements bridge.Peer.
func (*plainPeer) Restart(context.Context) (bridge.SDP, error) { return "", errPlain("ICE") }

// ShowVideo implements bridge.Peer.
func (*plainPeer) ShowVideo(bridge.PublicationID) error { return errPlain("video") }

// Message implements bridge.Peer.
func (*plainPeer) Message(string, bool, []byte) error { return errPlain("data channels") }

// Unacknowledged implements bridge.Peer.
func (*plainPeer) Unacknowledged(string) (int, error) { return 0, errPlain("data channels") }

func errPlain(feature string) error {
	return bridge.Errorf(bridge.NotSupported, "a plain RTP peer does not support %s", feature)
}

// Close implements bridge.Peer.
func (p *plainPeer) Close() error { return p.close() }

func (p *plainPeer) release() error {
	p.mu.Lock()
	p.closed = true
	p.listener.stop()
	p.mu.Unlock()
	err := p.conn.Close()
	p.flow.connected.Store(false)
	p.mu.Lock()
	p.dropReceive()
	p.mu.Unlock()
	p.flow.close()
	return err
}
