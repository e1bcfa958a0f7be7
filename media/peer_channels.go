package media

import (
	"errors"

	"dragoman/bridge"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// openChannels opens the configured data channels once both sides have an application m-line. They become usable
// when the transport connects. negotiationMu is held.
func (p *peer) openChannels(mine, theirs sdp.Summary) {
	ours := mine.Of("application")
	if p.channels != nil || len(ours) == 0 {
		return
	}
	m, ok := theirs.ByMID(ours[0].MID)
	if !ok || m.Rejected {
		return
	}
	p.channels = p.transport.OpenChannels(transport.ChannelConfig{
		Reliable: p.cfg.Channels, Lossy: p.cfg.Lossy, EvenIDs: p.session.dtlsClient,
		MaxMessage: uint32(m.MaxMessage), SendBuffer: uint64(p.cfg.SendBuffer),
		OnChange: func(label string, open bool) {
			p.events.post(bridge.PeerChannel{Peer: p.cfg.ID, Label: label, Open: open})
		},
		OnMessage: func(label string, text bool, data []byte) {
			if p.cfg.AwaitIntake != nil {
				p.cfg.AwaitIntake(p.transport.Done())
			}
			p.events.post(bridge.PeerMessage{Peer: p.cfg.ID, Label: label, Text: text, Data: data})
		},
	})
}

// Message implements bridge.Peer.
func (p *peer) Message(label string, text bool, data []byte) error {
	return p.runSerialized(func() error {
		switch err := p.channels.Send(label, text, data); {
		case errors.Is(err, transport.ErrNotOpen), errors.Is(err, transport.ErrUnread):
			return bridge.Errorf(bridge.Unavailable, "%s", err)
		case errors.Is(err, transport.ErrTooLarge):
			return bridge.Errorf(bridge.BadRequest, "%s", err)
		case err != nil:
			return &bridge.Error{Code: bridge.Unavailable, Msg: "could not send the data channel message", Err: err}
		}
		return nil
	})
}

// Unacknowledged implements bridge.Peer.
func (p *peer) Unacknowledged(label string) (bytes int, err error) {
	err = p.runSerialized(func() error {
		n, open := p.channels.Unacknowledged(label)
		if !open {
			return bridge.Errorf(bridge.Unavailable, "%s", transport.ErrNotOpen)
		}
		bytes = n
		return nil
	})
	return bytes, err
}
