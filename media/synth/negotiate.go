package synth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/pion/webrtc/v4"
)

// IsClosed reports whether a negotiation failed because the connection is closed.
func IsClosed(err error) bool {
	return errors.Is(err, io.ErrClosedPipe) || errors.Is(err, webrtc.ErrConnectionClosed)
}

// Offer creates an offer.
func (p *Peer) Offer(ctx context.Context) (string, error) { return p.offer(ctx, nil) }

// Restart creates an offer that restarts ICE.
func (p *Peer) Restart(ctx context.Context) (string, error) {
	return p.offer(ctx, &webrtc.OfferOptions{ICERestart: true})
}

func (p *Peer) offer(ctx context.Context, o *webrtc.OfferOptions) (string, error) {
	if !p.lockIfOpen() {
		return "", io.ErrClosedPipe
	}
	defer p.turn.Unlock()
	d, err := p.pc.CreateOffer(o)
	if err != nil {
		return "", fmt.Errorf("create offer: %w", err)
	}
	return p.local(ctx, d)
}

// reachable removes the remote candidates that the client does not use.
func (p *Peer) reachable(text string) string {
	if !p.c.cfg.NoLoopback {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "a=candidate:") || !strings.Contains(line, " 127.") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// Answer applies an offer and returns the answer.
func (p *Peer) Answer(ctx context.Context, offer string) (string, error) {
	if !p.lockIfOpen() {
		return "", io.ErrClosedPipe
	}
	defer p.turn.Unlock()
	err := p.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: p.reachable(offer)})
	if err != nil {
		return "", fmt.Errorf("set remote offer: %w", err)
	}
	d, err := p.pc.CreateAnswer(nil)
	if err != nil {
		return "", fmt.Errorf("create answer: %w", err)
	}
	return p.local(ctx, d)
}

// Accept applies an answer.
func (p *Peer) Accept(_ context.Context, answer string) error {
	if !p.lockIfOpen() {
		return io.ErrClosedPipe
	}
	defer p.turn.Unlock()
	err := p.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: p.reachable(answer)})
	p.setMids()
	return err
}

// lockIfOpen locks p.turn, unless the peer is closed: Pion would create another ICE agent, which would leak. The
// caller unlocks.
func (p *Peer) lockIfOpen() bool {
	p.turn.Lock()
	if p.closed {
		p.turn.Unlock()
		return false
	}
	return true
}

// setMids gives the camera's layers their mid on this connection.
func (p *Peer) setMids() {
	for _, t := range p.pc.GetTransceivers() {
		if s := t.Sender(); s != nil {
			for _, e := range s.GetParameters().Encodings {
				for _, l := range p.c.camera {
					l.setMid(uint32(e.SSRC), t.Mid())
				}
			}
		}
	}
}

// local sets a description and returns the text that goes on the wire.
func (p *Peer) local(ctx context.Context, d webrtc.SessionDescription) (string, error) {
	gathered := webrtc.GatheringCompletePromise(p.pc)
	if err := p.pc.SetLocalDescription(d); err != nil {
		return "", fmt.Errorf("set description: %w", err)
	}
	p.setMids()
	text := d.SDP
	if !p.c.cfg.Trickle {
		select {
		case <-gathered:
		case <-ctx.Done():
			return "", ctx.Err()
		}
		text = p.pc.LocalDescription().SDP
	}
	text = silentNACK(text)
	if p.c.cfg.NoCandidates {
		text = withoutCandidates(text)
	}
	if p.c.cfg.Munge != nil {
		text = p.c.cfg.Munge(text)
	}
	return text, nil
}

// OnCandidate sets the callback for trickled candidates. It gets the candidate (empty at the end), the mid and the
// m-line index.
func (p *Peer) OnCandidate(f func(text, mid string, index int)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.candidate = f
}

func (p *Peer) gathered(c *webrtc.ICECandidate) {
	p.mu.Lock()
	f := p.candidate
	p.mu.Unlock()
	if f == nil || !p.c.cfg.Trickle {
		return
	}
	if c == nil {
		f("", "", 0)
		return
	}
	i := c.ToJSON()
	mid, index := "", 0
	if i.SDPMid != nil {
		mid = *i.SDPMid
	}
	if i.SDPMLineIndex != nil {
		index = int(*i.SDPMLineIndex)
	}
	f(i.Candidate, mid, index)
}

// AddCandidate adds a candidate of the other side's. An empty text, the end of
// candidates, is ignored.
func (p *Peer) AddCandidate(text, mid string, index int) error {
	if !p.lockIfOpen() {
		return io.ErrClosedPipe
	}
	defer p.turn.Unlock()
	if text == "" {
		return nil
	}
	i := webrtc.ICECandidateInit{Candidate: text}
	if mid != "" {
		i.SDPMid = &mid
	}
	if index >= 0 {
		n := uint16(index)
		i.SDPMLineIndex = &n
	}
	return p.pc.AddICECandidate(i)
}

// OpenChannel opens a reliable, ordered data channel.
func (p *Peer) OpenChannel(label string) error {
	d, err := p.pc.CreateDataChannel(label, nil)
	if err != nil {
		return err
	}
	p.channel(d)
	return nil
}

// OnMessage sets the callback for messages on all data channels.
func (p *Peer) OnMessage(f func(label string, text bool, data []byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.messages = f
}

// WaitChannel waits until a data channel is open.
func (p *Peer) WaitChannel(ctx context.Context, label string) error {
	return p.wait(ctx, "channel "+label, func() bool { return p.open[label] })
}

// WaitChannelClosed waits until a data channel that was open is not any more.
func (p *Peer) WaitChannelClosed(ctx context.Context, label string) error {
	return p.wait(ctx, "end of channel "+label, func() bool {
		open, was := p.open[label]
		return was && !open
	})
}

// Send sends a message on an open data channel.
func (p *Peer) Send(label string, text bool, data []byte) error {
	p.mu.Lock()
	d := p.channels[label]
	p.mu.Unlock()
	if d == nil {
		return fmt.Errorf("no data channel %q", label)
	}
	if text {
		return d.SendText(string(data))
	}
	return d.Send(data)
}

func (p *Peer) channel(d *webrtc.DataChannel) {
	p.update(func() { p.channels[d.Label()] = d })
	d.OnOpen(func() { p.update(func() { p.open[d.Label()] = true }) })
	d.OnClose(func() { p.update(func() { p.open[d.Label()] = false }) })
	d.OnMessage(func(m webrtc.DataChannelMessage) {
		p.mu.Lock()
		f := p.messages
		p.mu.Unlock()
		if f != nil {
			f(d.Label(), m.IsString, m.Data)
		}
	})
}
