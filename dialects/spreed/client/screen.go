package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"dragoman/dialects/spreed/wire"
)

// tokenKey identifies a token connection (PROTOCOL.md 11). The id alone does not: both sides count
// from 0.
type tokenKey struct{ remote, token, id string }

// tokenPeer is a peer connection that was requested with a token.
type tokenPeer struct {
	key   tokenKey
	kind  Kind
	token string
	id    json.RawMessage
	peer  Peer
}

// ShareScreen starts or stops sharing the screen. The screen is announced on the data channel of every call,
// including later ones.
func (c *Client) ShareScreen(ctx context.Context, on bool) error {
	var failed error
	err := c.loop.Do(ctx, func() {
		switch {
		case on && c.room == nil:
			failed = errors.New("cannot share the screen: the client is not in a room")
		case on && c.screen == "":
			c.screens++
			c.screen = fmt.Sprintf("screenshare_%s_%d", c.self.ID, c.screens)
			for _, x := range c.calls {
				if x.open {
					c.announceScreen(x)
				}
			}
		case !on:
			c.endShares()
		}
	})
	return errors.Join(err, failed)
}

// SendChannel sends a document on the data channel of the call with the named participant.
func (c *Client) SendChannel(ctx context.Context, name string, doc []byte) error {
	return c.withParticipant(ctx, name, func(id string) error {
		x := c.calls[id]
		if x == nil || !x.open {
			return fmt.Errorf("no open data channel with %s", name)
		}
		return x.peer.Message(doc)
	})
}

func (c *Client) announceScreen(x *call) {
	data, err := json.Marshal(wire.ChannelDocument{Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: c.screen}})
	if err == nil {
		_ = x.peer.Message(data) // not retried, as in the web client
	}
}

// viewScreen requests a screen that another participant has announced.
func (c *Client) viewScreen(from, token string) {
	id := json.RawMessage(strconv.Itoa(c.lastID))
	c.lastID++
	t := &tokenPeer{key: tokenKey{from, token, string(id)}, kind: View, token: token, id: id}
	peer, err := c.newPeer(t, View, from, true)
	if err != nil {
		return
	}
	t.peer = peer
	c.views[t.key] = t
	sdp, err := peer.Offer(c.loop.Context())
	if err != nil {
		c.endToken(t)
		return
	}
	c.sendOffer(from, wire.Description{Type: "offer", SDP: sdp, Token: token, ID: id})
	c.record(Entry{Kind: "screen", From: from, Text: token})
}

// onTokenOffer answers an offer that has the token of the client's screen, and ignores other offers.
func (c *Client) onTokenOffer(from string, d wire.Description) {
	if c.screen == "" || d.Token != c.screen {
		return
	}
	t := &tokenPeer{key: tokenKey{from, d.Token, string(d.ID)}, kind: Share, token: d.Token, id: d.ID}
	peer, err := c.newPeer(t, Share, from, false)
	if err != nil {
		return
	}
	t.peer = peer
	if old := c.shares[t.key]; old != nil {
		_ = old.peer.Close() // the peer is discarded anyway
	}
	c.shares[t.key] = t
	sdp, err := peer.Answer(c.loop.Context(), d.SDP)
	if err != nil {
		c.endToken(t)
		return
	}
	c.send(wire.Request{Type: wire.TypeAnswer, Answer: &wire.Answer{
		To: from, Type: wire.TypeAnswer,
		Answer: object(wire.Description{Type: "answer", SDP: sdp, Token: d.Token, ID: d.ID}),
	}})
	c.record(Entry{Kind: "viewer", From: from, Text: d.Token})
}

func (c *Client) onTokenAnswer(from string, d wire.Description) {
	t := c.views[tokenKey{from, d.Token, string(d.ID)}]
	if t == nil {
		return
	}
	if t.peer.Accept(c.loop.Context(), d.SDP) != nil {
		c.endToken(t)
	}
}

func (c *Client) tokenPeer(key tokenKey) *tokenPeer {
	if t := c.views[key]; t != nil {
		return t
	}
	return c.shares[key]
}

// peerEvent handles an event of a token connection's peer.
func (t *tokenPeer) peerEvent(c *Client, e PeerEvent) {
	if c.tokenPeer(t.key) != t {
		return
	}
	switch e.What {
	case PeerCandidate:
		e.Candidate.Token, e.Candidate.ID = t.token, t.id
		c.sendCandidate(t.key.remote, e.Candidate)
	case PeerFailed, PeerShut:
		c.endToken(t)
	case PeerMessage:
		if m, err := wire.DecodeControl(e.Data); err == nil && m.Mode == wire.ModeBye {
			c.endToken(t)
		}
	}
}

func (c *Client) endToken(t *tokenPeer) {
	kind := "screen-gone"
	if t.kind == Share {
		kind = "viewer-gone"
	}
	c.record(Entry{Kind: kind, From: t.key.remote, Text: t.token})
	_ = t.peer.Close() // the peer is discarded anyway
	delete(c.views, t.key)
	delete(c.shares, t.key)
}

// endShares stops sharing the screen and sends each viewer a bye message on its data channel.
func (c *Client) endShares() {
	bye, err := json.Marshal(wire.Control{Mode: wire.ModeBye})
	for _, t := range c.shares {
		if err == nil {
			_ = t.peer.Message(bye) // if this fails, the close has the same effect
		}
		c.endToken(t)
	}
	c.screen = ""
}

// endScreens closes all screen connections, in both directions.
func (c *Client) endScreens() {
	c.endShares()
	for _, t := range c.views {
		c.endToken(t)
	}
}

func (c *Client) closeTokens(m map[tokenKey]*tokenPeer) {
	for _, t := range m {
		_ = t.peer.Close() // the peer is discarded anyway
	}
}
