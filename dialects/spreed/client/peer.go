package client

import (
	"context"
	"errors"

	"dragoman/dialects/spreed/wire"
)

// Peer is the client's end of one peer connection. Its methods are called from
// one goroutine.
type Peer interface {
	// Offer creates an offer. Candidates may be included in it, or follow as PeerCandidate events.
	Offer(ctx context.Context) (sdp string, err error)
	// Answer applies a remote offer and returns the answer.
	Answer(ctx context.Context, offer string) (sdp string, err error)
	// Accept applies the answer to the last Offer.
	Accept(ctx context.Context, answer string) error
	// AddCandidate adds a remote ICE candidate. It may be called before the remote SDP is applied.
	AddCandidate(ctx context.Context, c wire.ICE) error
	// Message sends a text on the data channel named wire.Channel.
	Message(text []byte) error
	// Close closes the peer connection.
	Close() error
}

// Kind is the purpose of a peer connection.
type Kind uint8

// The kinds of peer connection.
const (
	Call  Kind = iota // camera and microphone, both ways
	View              // receives a screen: video recvonly, no audio
	Share             // sends the client's screen: video sendonly, no audio
)

// PeerConfig configures a peer connection.
type PeerConfig struct {
	Kind   Kind
	Remote string // the remote session's Id
	Name   string // the remote session's display name, if known
	Offers bool   // the client makes the offer, and therefore opens the data channel
	// Notify receives the peer's events. It may be called from any goroutine and does not block.
	Notify func(PeerEvent)
}

// PeerEvent is an event of a peer connection.
type PeerEvent struct {
	What      What
	Data      []byte   // set for PeerMessage
	Candidate wire.ICE // set for PeerCandidate
}

// What is the type of a PeerEvent.
type What uint8

// The types of PeerEvent.
const (
	PeerCandidate    What = iota // a local ICE candidate was gathered
	PeerConnected                // the transport is up
	PeerDisconnected             // the transport is down but may recover
	PeerFailed                   // the transport has failed permanently
	PeerOpen                     // the data channel is open
	PeerMessage                  // a text message arrived on the data channel
	PeerShut                     // the data channel is closed
)

// Peers creates a peer connection.
type Peers func(ctx context.Context, cfg PeerConfig) (Peer, error)

// receiver is a call or a token connection.
type receiver interface {
	peerEvent(c *Client, e PeerEvent)
}

func (c *Client) newPeer(r receiver, kind Kind, remote string, offers bool) (Peer, error) {
	if c.cfg.Peers == nil {
		return nil, errors.New("cannot create a peer connection: Config.Peers is nil")
	}
	return c.cfg.Peers(c.loop.Context(), PeerConfig{
		Kind: kind, Remote: remote, Name: c.nameOf(remote), Offers: offers,
		Notify: func(e PeerEvent) { c.loop.Post(func() { r.peerEvent(c, e) }) },
	})
}
