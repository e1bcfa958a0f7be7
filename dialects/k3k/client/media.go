package client

import (
	"context"
	"encoding/json"
	"errors"
)

// onFrame handles a frame from the server.
func (c *Client) onFrame(data []byte) {
	var f struct {
		Namespace string          `json:"namespace"`
		Payload   json.RawMessage `json:"payload"`
	}
	var p payload
	if json.Unmarshal(data, &f) != nil || json.Unmarshal(f.Payload, &p) != nil {
		return
	}
	c.applyMessage(p, f.Payload)
	c.dispatch(Message{
		Namespace: f.Namespace, Name: p.Message, ID: p.ID, Source: p.Source, Sort: p.Sort, Error: p.Error, SDP: p.SDP, Kind: p.Kind,
		Receiving: p.Receiving, Content: p.Content, Scope: p.Scope, Target: p.Target, Focus: p.Focus, Raw: f.Payload,
	})
}

// applyMessage updates the client's state from a message.
func (c *Client) applyMessage(p payload, raw json.RawMessage) {
	switch p.Message {
	case "join_success":
		c.self.ID, c.self.Control.Role = p.ID, p.Role
		c.self.Control.Name = c.cfg.Name
		for i := range p.Participants {
			c.first = append(c.first, c.updatePerson(&p.Participants[i])...)
		}
	case "joined", "update":
		who := new(Person)
		if json.Unmarshal(raw, who) == nil && who.ID != "" {
			c.updatePerson(who)
		}
	case "left":
		delete(c.people, p.ID)
		for _, sort := range sorts() {
			c.endSession(Session{p.ID, sort})
			delete(c.flags, Session{p.ID, sort})
		}
	case "role_updated":
		c.self.Control.Role = p.NewRole
	case "webrtc_down":
		c.endSession(Session{p.Source, p.Sort})
	}
}

func sorts() [2]string { return [...]string{"video", "screen"} }

// updatePerson stores a participant and subscribes to its new sessions. Mustang keeps the flags of a session that
// is missing from an update (PROTOCOL.md 13.2). Each returned channel is closed when a subscription is up or has
// failed.
func (c *Client) updatePerson(p *Person) (subscribing []<-chan struct{}) {
	c.people[p.ID] = p
	for _, sort := range sorts() {
		s := Session{p.ID, sort}
		told := p.session(sort)
		if told != nil {
			c.flags[s] = *told
		} else if c.cfg.Web {
			delete(c.flags, s)
		}
		wanted := told != nil
		if !c.cfg.Web {
			wanted = c.flags[s].Audio || c.flags[s].Video
		}
		if wanted && c.tiles[s] == nil && c.cfg.Peers != nil {
			ctx, stop := context.WithCancel(c.loop.Context())
			c.tiles[s] = stop
			done := make(chan struct{})
			subscribing = append(subscribing, done)
			c.loop.Go(func(context.Context) {
				defer close(done)
				c.subscribe(ctx, s)
			})
		}
	}
	return subscribing
}

// endSession removes a session that has ended. Mustang keeps waiting for the responses to its pending requests
// (PROTOCOL.md 13.2).
func (c *Client) endSession(s Session) {
	c.closePeer(s)
	if stop := c.tiles[s]; stop != nil && c.cfg.Web {
		stop()
	}
	delete(c.tiles, s)
}

// closePeer closes the peer connection of a session.
func (c *Client) closePeer(s Session) {
	if n := c.links[s]; n != nil {
		_ = n.Close() // the session has ended in any case
		delete(c.links, s)
	}
}

// newWaiter returns a waiter for a message about a session.
func (c *Client) newWaiter(name string, s Session) *waiter {
	w := &waiter{found: make(chan Message, 1), match: func(m Message) bool {
		return m.Name == name && m.Source == s.Who && m.Sort == s.Sort
	}}
	if !c.cfg.Web {
		w.name = name
	}
	return w
}

// expect sends a command and waits for the message that w matches.
func (c *Client) expect(ctx context.Context, w *waiter, action string, fields map[string]any) (Message, error) {
	err := c.runInLoop(ctx, func() {
		c.listen = append(c.listen, w)
		c.command(action, fields)
	})
	if err != nil {
		return Message{}, err
	}
	return w.wait(ctx)
}

// openPeer creates the client's side of a peer connection.
func (c *Client) openPeer(ctx context.Context, s Session, publish bool) (Negotiator, error) {
	if c.cfg.Peers == nil {
		return nil, errors.New("the client has no media")
	}
	n, err := c.cfg.Peers(ctx, s, publish)
	if err != nil {
		return nil, err
	}
	if err := c.runInLoop(ctx, func() { c.closePeer(s); c.links[s] = n }); err != nil {
		_ = n.Close()
		return nil, err
	}
	return n, nil
}

// fields returns the command fields that identify the session.
func (s Session) fields() map[string]any {
	return map[string]any{"target": s.Who, "media_session_type": s.Sort}
}

func (s Session) with(key string, v any) map[string]any {
	m := s.fields()
	m[key] = v
	return m
}

// subscribe subscribes to a session. Like a real client, it gives up silently.
func (c *Client) subscribe(ctx context.Context, s Session) {
	offer, err := c.expect(ctx, c.newWaiter("sdp_offer", s), "subscribe", s.fields())
	if err != nil {
		return
	}
	n, err := c.openPeer(ctx, s, false)
	if err != nil {
		return
	}
	answer, err := n.Answer(ctx, offer.SDP)
	if err != nil {
		return
	}
	if _, err = c.expect(ctx, c.newWaiter("webrtc_up", s), "sdp_answer", s.with("sdp", answer)); err != nil {
		return
	}
	_ = c.Act(ctx, "media", "configure", s.with("configuration", map[string]any{"video": true}))
}

// awaitFirstSubscriptions waits for the subscriptions to the sessions in join_success.
func (c *Client) awaitFirstSubscriptions(ctx context.Context) error {
	var first []<-chan struct{}
	if err := c.loop.Do(ctx, func() { first = c.first }); err != nil {
		return err
	}
	for _, done := range first {
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Publish sends the camera with the microphone ("video"), or the screen. Mustang first waits until its
// subscriptions to the sessions in join_success are up.
func (c *Client) Publish(ctx context.Context, sort string, st State) error {
	if !c.cfg.Web {
		if err := c.awaitFirstSubscriptions(ctx); err != nil {
			return err
		}
	}
	var s Session
	if err := c.loop.Do(ctx, func() { s = Session{c.self.ID, sort} }); err != nil {
		return err
	}
	n, err := c.openPeer(ctx, s, true)
	if err != nil {
		return err
	}
	offer, err := n.Offer(ctx)
	if err != nil {
		return err
	}
	answered, up, receiving := c.newWaiter("sdp_answer", s), c.newWaiter("webrtc_up", s), c.newWaiter("media_status", s)
	answered.next = up
	if c.cfg.Web {
		err = c.loop.Do(ctx, func() { c.listen = append(c.listen, receiving) })
	} else { // Mustang listens for media_status only after webrtc_up
		up.next = receiving
	}
	var answer Message
	if err == nil {
		answer, err = c.expect(ctx, answered, "publish", s.with("sdp", offer))
	}
	if err == nil {
		err = n.Accept(ctx, answer.SDP)
	}
	if err == nil {
		_, err = up.wait(ctx)
	}
	if err == nil {
		_, err = receiving.wait(ctx)
	}
	if err != nil {
		return err
	}
	return c.Act(ctx, "media", "publish_complete", state(sort, st))
}
