package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"dragoman/dialects/spreed/wire"
)

// call is a call with one session.
type call struct {
	remote    string
	peer      Peer // nil while an incoming call rings
	offer     string
	dialing   bool // waiting for the answer
	manual    bool // dialled manually; has a timeout
	connected bool
	lost      bool // the transport has disconnected
	open      bool // the data channel is open
	queued    []wire.ICE
	timer     func()
}

func (x *call) close() {
	if x.timer != nil {
		x.timer()
	}
	if x.peer != nil {
		_ = x.peer.Close() // the peer is discarded anyway
	}
}

// Call calls the named participant.
func (c *Client) Call(ctx context.Context, name string) error {
	return c.withParticipant(ctx, name, func(id string) error { return c.startCall(id, "") })
}

// Hangup ends the call with the named participant.
func (c *Client) Hangup(ctx context.Context, name, reason string) error {
	return c.withParticipant(ctx, name, func(id string) error { c.hangUp(id, reason); return nil })
}

// HangupAll ends all calls, as the page's button does.
func (c *Client) HangupAll(ctx context.Context) error {
	return c.loop.Do(ctx, func() { c.hangUpAll("") })
}

// Take accepts a ringing call.
func (c *Client) Take(ctx context.Context, name string) error {
	return c.withParticipant(ctx, name, func(id string) error {
		x := c.calls[id]
		if x == nil || x.peer != nil {
			return fmt.Errorf("no incoming call from %s", name)
		}
		c.answer(x)
		return nil
	})
}

// Cut simulates the loss of a call's transport, as after a network change.
func (c *Client) Cut(ctx context.Context, name string) error {
	return c.withParticipant(ctx, name, func(id string) error {
		if x := c.calls[id]; x != nil {
			x.peerEvent(c, PeerEvent{What: PeerDisconnected})
		}
		return nil
	})
}

// Calls returns the Ids of the sessions that the client has calls with.
func (c *Client) Calls(ctx context.Context) (ids []string, err error) {
	err = c.loop.Do(ctx, func() { ids = slices.Sorted(maps.Keys(c.calls)) })
	return ids, err
}

// startCall calls a session. conference is empty for a manual call.
func (c *Client) startCall(id, conference string) error {
	if c.cfg.Peers == nil {
		return nil
	}
	if old := c.calls[id]; old != nil {
		old.close()
	}
	x := &call{remote: id, dialing: true, manual: conference == ""}
	peer, err := c.newPeer(x, Call, id, true)
	if err != nil {
		return err
	}
	x.peer = peer
	c.calls[id] = x
	sdp, err := peer.Offer(c.loop.Context())
	if err != nil {
		c.hangUp(id, "failed")
		return err
	}
	c.sendOffer(id, wire.Description{Type: "offer", SDP: sdp, Conference: conference})
	if x.manual {
		x.timer = c.loop.After(dialTime, func() {
			if c.calls[id] == x && x.dialing {
				c.hangUpAll("ringertimeout")
			}
		})
	}
	return nil
}

func (c *Client) onOffer(r wire.Received) {
	var o wire.Offer
	var d wire.Description
	if json.Unmarshal(r.Data, &o) != nil || json.Unmarshal(o.Offer, &d) != nil {
		return
	}
	if d.Token != "" {
		c.onTokenOffer(r.From, d)
		return
	}
	c.record(Entry{Kind: "offer", From: r.From, Text: d.Conference, Doc: r.Data})
	live := c.calls[r.From]
	switch {
	case c.cfg.Peers == nil:
		c.sendBye(r.From, "usermedia")
	case live != nil && live.connected && !live.lost:
		c.hangUp(r.From, "unsupported") // renegotiation is off
	case live != nil && live.dialing && d.Conference != "":
		c.hangUp(r.From, "error") // glare; the web client also shows an error dialog
	case c.busy(live, d.Conference):
		c.sendBye(r.From, "busy")
	default:
		c.handleIncomingCall(r.From, d)
	}
}

// busy reports whether an offer must be refused because of other calls. An offer for another conference always is
// (PROTOCOL.md 12.1).
func (c *Client) busy(live *call, conference string) bool {
	if conference == "" {
		return len(c.calls) > 0 && (live == nil || !live.lost)
	}
	if c.room != nil && c.room.conference == conference {
		return false
	}
	return !c.cfg.Idle || len(c.calls) > 0
}

// handleIncomingCall answers a call immediately, or lets it ring until Take is called.
func (c *Client) handleIncomingCall(from string, d wire.Description) {
	if old := c.calls[from]; old != nil {
		old.close()
	}
	x := &call{remote: from, offer: d.SDP}
	c.calls[from] = x
	known := c.room != nil && d.Conference != "" && c.room.conference == d.Conference
	if known || c.cfg.Pickup {
		if c.room != nil && d.Conference != "" {
			c.room.conference = d.Conference
		}
		c.answer(x)
		return
	}
	c.record(Entry{Kind: "ringing", From: from})
	x.timer = c.loop.After(pickupTime, func() {
		if c.calls[from] == x && x.peer == nil {
			c.hangUp(from, "pickuptimeout")
		}
	})
}

func (c *Client) answer(x *call) {
	peer, err := c.newPeer(x, Call, x.remote, false)
	if err != nil {
		c.hangUp(x.remote, "failed")
		return
	}
	x.peer = peer
	sdp, err := peer.Answer(c.loop.Context(), x.offer)
	if err != nil {
		c.hangUp(x.remote, "error")
		return
	}
	c.send(wire.Request{Type: wire.TypeAnswer, Answer: &wire.Answer{
		To: x.remote, Type: wire.TypeAnswer, Answer: object(wire.Description{Type: "answer", SDP: sdp}),
	}})
	for _, ice := range x.queued {
		_ = peer.AddCandidate(c.loop.Context(), ice)
	}
	x.queued = nil
}

func (c *Client) onAnswer(r wire.Received) {
	var a wire.Answer
	var d wire.Description
	if json.Unmarshal(r.Data, &a) != nil || json.Unmarshal(a.Answer, &d) != nil {
		return
	}
	if d.Token != "" {
		c.onTokenAnswer(r.From, d)
		return
	}
	c.record(Entry{Kind: "answer", From: r.From, Doc: r.Data})
	x := c.calls[r.From]
	if x == nil || !x.dialing {
		return
	}
	x.dialing = false
	if err := x.peer.Accept(c.loop.Context(), d.SDP); err != nil {
		c.hangUp(r.From, "error")
	}
}

func (c *Client) onCandidate(r wire.Received) {
	var d wire.Candidate
	var ice wire.ICE
	if json.Unmarshal(r.Data, &d) != nil || json.Unmarshal(d.Candidate, &ice) != nil {
		return
	}
	if ice.Token != "" {
		if t := c.tokenPeer(tokenKey{r.From, ice.Token, string(ice.ID)}); t != nil {
			_ = t.peer.AddCandidate(c.loop.Context(), ice)
		}
		return
	}
	switch x := c.calls[r.From]; {
	case x == nil:
	case x.peer == nil:
		x.queued = append(x.queued, ice)
	default:
		_ = x.peer.AddCandidate(c.loop.Context(), ice)
	}
}

func (c *Client) onBye(r wire.Received) {
	var b wire.Bye
	var why wire.Reason
	if json.Unmarshal(r.Data, &b) != nil {
		return
	}
	_ = json.Unmarshal(b.Bye, &why)
	c.record(Entry{Kind: "bye", From: r.From, Text: why.Reason, Doc: r.Data})
	for id := range c.calls {
		if id == r.From || r.From == "" { // without a sender, the web client ends all calls
			c.dropCall(id)
		}
	}
}

// dropCall ends a call locally. With fewer than two calls left, the conference id is discarded (PROTOCOL.md 12.1).
func (c *Client) dropCall(id string) {
	x := c.calls[id]
	if x == nil {
		return
	}
	x.close()
	delete(c.calls, id)
	if len(c.calls) <= 1 && c.room != nil {
		c.room.conference = ""
	}
	if len(c.calls) == 0 {
		c.endScreens()
	}
}

func (c *Client) hangUp(id, reason string) {
	c.sendBye(id, reason)
	c.dropCall(id)
}

func (c *Client) hangUpAll(reason string) {
	for _, id := range slices.Sorted(maps.Keys(c.calls)) {
		c.hangUp(id, reason)
	}
}

func (c *Client) sendBye(id, reason string) {
	c.send(wire.Request{Type: wire.TypeBye, Bye: &wire.Bye{
		To: id, Type: wire.TypeBye, Bye: object(wire.Reason{Reason: reason}),
	}})
}

func (c *Client) sendOffer(to string, d wire.Description) {
	c.send(wire.Request{Type: wire.TypeOffer, Offer: &wire.Offer{To: to, Type: wire.TypeOffer, Offer: object(d)}})
}

func object(v any) wire.Object {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // encoding structs of strings cannot fail
	}
	return data
}
