package media

import (
	"errors"

	"dragoman/bridge"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// openChannels opens what the dialect wants, once both sides have an m-line for it. The channels
// come up with the transport. The turn is held.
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
		MaxMessage: uint32(m.MaxMessage), //nolint:gosec // it was read as 31 bits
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
	return p.do(func() error {
		switch err := p.channels.Send(label, text, data); {
		case errors.Is(err, transport.ErrNotOpen), errors.Is(err, transport.ErrUnread):
			return bridge.Errorf(bridge.Unavailable, "%s", err)
		case errors.Is(err, transport.ErrTooLarge):
			return bridge.Errorf(bridge.BadRequest, "%s", err)
		case err != nil:
			return &bridge.Error{Code: bridge.Unavailable, Msg: "the data channel does not take the message", Err: err}
		}
		return nil
	})
}
