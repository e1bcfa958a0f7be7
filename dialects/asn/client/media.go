package client

import (
	"context"
	"errors"

	"dragoman/dialects/asn/rose"
)

// handleMessage handles a message from the server.
func (c *Client) handleMessage(data []byte) {
	m, err := c.cfg.Encoding.Decode(data)
	if err != nil {
		return // generated clients also discard it
	}
	switch {
	case m.Invoke != nil:
		c.handleEvent(m.Invoke)
	case m.Result != nil:
		c.completeCall(m.Result.InvokeID, func(p *pending) error {
			if m.Result.Result == nil {
				return &Refusal{Text: "the response has no result"}
			}
			err := m.Result.Result.Result.Into(p.result)
			if err == nil {
				c.applyResult(p.result)
			}
			return err
		})
	case m.Error != nil:
		c.completeCall(m.Error.InvokedID, func(*pending) error {
			var e rose.RequestError
			if err := m.Error.Error.Into(&e); err != nil {
				return err
			}
			return &Refusal{Number: e.ErrorDetail, Text: e.ErrorString}
		})
	case m.Reject.InvokedID.InvokedID != nil:
		c.completeCall(*m.Reject.InvokedID.InvokedID, func(*pending) error {
			r := &Refusal{}
			if p := m.Reject.Reject; p != nil && p.InvokeProblem != nil {
				r.Problem = *p.InvokeProblem
			}
			if m.Reject.Details != nil {
				r.Text = *m.Reject.Details
			}
			return r
		})
	}
}

// completeCall completes a pending call with the error that how returns.
func (c *Client) completeCall(id int64, how func(*pending) error) {
	if p := c.open[id]; p != nil {
		delete(c.open, id)
		p.done <- how(p)
	}
}

// applyResult updates the client's state from the result of a call.
func (c *Client) applyResult(v rose.Value) {
	switch r := v.(type) {
	case *rose.JoinConferenceResult:
		c.self, c.session = r.PartyID, r.SessionToken
		if r.PublishID != nil {
			c.publish = *r.PublishID
		}
		for i := range r.Parties {
			c.updateParty(&r.Parties[i])
		}
		c.logEvent(Event{Name: Joined, Argument: r})
	case *rose.LeaveConferenceResult:
		c.session = ""
	}
}

// handleEvent updates the client's state from a server event.
func (c *Client) handleEvent(m *rose.Invoke) {
	if m.OperationID == nil {
		return
	}
	op, ok := rose.Lookup(*m.OperationID, "")
	if !ok {
		return
	}
	v := op.Argument()
	if m.Argument.Into(v) != nil {
		return
	}
	switch a := v.(type) {
	case *rose.PartyAddedArgument:
		c.updateParty(&a.Party)
	case *rose.PartyChangedArgument:
		c.updateParty(&a.Party)
	case *rose.PartyRemovedArgument:
		delete(c.parties, a.PartyID)
		c.drop(subscriptionKey{a.PartyID, false})
		c.drop(subscriptionKey{a.PartyID, true})
	case *rose.SDPOfferArgument:
		c.onOffer(a)
	case *rose.SDPAnswerArgument:
		c.deliver(a.SubscriptionID, a)
	case *rose.TrickleIceArgument:
		c.deliver(a.SubscriptionID, a)
	}
	c.logEvent(Event{Name: op.Name, Argument: v})
}

// publishedMedia returns the media that a party publishes.
func publishedMedia(p *rose.ConferenceParty) (m Media) {
	for _, x := range p.Media {
		m.Audio = m.Audio || x.MediaType == rose.MediaAudio
		m.Video = m.Video || x.MediaType == rose.MediaVideo
		m.Screen = m.Screen || x.MediaType == rose.MediaScreen
	}
	return m
}

// updateParty stores a party and subscribes to its new media.
func (c *Client) updateParty(p *rose.ConferenceParty) {
	c.parties[p.PartyID] = p
	if p.PartyID == c.self || c.cfg.Peers == nil {
		return
	}
	m := publishedMedia(p)
	c.syncSubscription(subscriptionKey{p.PartyID, false}, m.Audio || m.Video)
	c.syncSubscription(subscriptionKey{p.PartyID, true}, m.Screen)
}

// syncSubscription creates or extends a subscription if on is true. Otherwise it drops the subscription, which the
// server has closed.
func (c *Client) syncSubscription(s subscriptionKey, on bool) {
	l, known := c.subs[s]
	switch {
	case on && !known:
		c.subs[s] = nil
		c.loop.Go(func(ctx context.Context) { c.subscribe(ctx, s) })
	case on && !s.screen && l != nil:
		c.loop.Go(func(ctx context.Context) { c.extend(ctx, s, l) })
	case !on && l != nil:
		c.drop(s)
	}
}

// drop closes and removes a subscription.
func (c *Client) drop(s subscriptionKey) {
	if l := c.subs[s]; l != nil {
		c.close(l)
		delete(c.peerConns, l.id)
	}
	delete(c.subs, s)
}

// close closes a peer connection in another goroutine, because Close may wait for a candidate callback, which
// needs the loop.
func (c *Client) close(l *peerConn) {
	c.loop.Go(func(context.Context) { l.Close() })
}

// settings returns the media settings to request for a subscription.
func (c *Client) settings(s subscriptionKey) (all []rose.MediaSetting) {
	p := c.parties[s.party]
	if p == nil {
		return nil
	}
	for _, m := range p.Media {
		if (m.MediaType == rose.MediaScreen) == s.screen {
			all = append(all, rose.MediaSetting{MediaType: m.MediaType})
		}
	}
	return all
}

// subscribe subscribes to a party. An offer that arrives before the subscription ID is known is buffered.
func (c *Client) subscribe(ctx context.Context, s subscriptionKey) {
	a := &rose.SubscribeMediaArgument{PartyID: s.party}
	if c.loop.Do(ctx, func() { a.SessionToken, a.Media = c.session, c.settings(s) }) != nil {
		return
	}
	var r rose.SubscribeMediaResult
	err := c.Call(ctx, rose.OpSubscribeMedia, a, &r)
	var l *peerConn
	if err == nil {
		l, err = c.newPeerConn(ctx, r.SubscriptionID, Use{Party: s.party, Screen: s.screen})
	}
	_ = c.loop.Do(ctx, func() {
		if err != nil {
			delete(c.subs, s) // retried on the party's next change
			return
		}
		if _, wanted := c.subs[s]; !wanted {
			c.close(l) // the party has left
			return
		}
		c.subs[s] = l
		c.register(l)
		if !s.screen && len(c.settings(s)) > len(a.Media) { // the party has added media in the meantime
			c.loop.Go(func(ctx context.Context) { c.extend(ctx, s, l) })
		}
	})
}

// extend adds newly published media to a subscription.
func (c *Client) extend(ctx context.Context, s subscriptionKey, l *peerConn) {
	a := &rose.ConfigureMediaArgument{SubscriptionID: l.id}
	if c.loop.Do(ctx, func() { a.SessionToken, a.Media = c.session, c.settings(s) }) != nil || len(a.Media) == 0 {
		return
	}
	for i := range a.Media {
		a.Media[i].Enabled = new(true)
	}
	_ = c.Call(ctx, rose.OpConfigureMedia, a, new(rose.ConfigureMediaResult)) // on failure the existing media continue
}

// newPeerConn creates the client's side of a peer connection.
func (c *Client) newPeerConn(ctx context.Context, id string, u Use) (*peerConn, error) {
	if c.cfg.Peers == nil {
		return nil, errors.New("the client has no media")
	}
	n, err := c.cfg.Peers(ctx, u)
	if err != nil {
		return nil, err
	}
	l := &peerConn{n, id, u}
	n.OnCandidate(func(text, mid string, index int) {
		_ = c.loop.Do(c.loop.Context(), func() { c.sendCandidate(l, text, mid, index) })
	})
	return l, nil
}

// sendCandidate sends a local ICE candidate. It is called in the loop.
func (c *Client) sendCandidate(l *peerConn, text, mid string, index int) {
	if text == "" {
		c.send(rose.OpGatheringIceCompleted, &rose.GatheringIceCompletedArgument{SubscriptionID: l.id, SessionToken: &c.session})
		return
	}
	c.send(rose.OpTrickleIce, &rose.TrickleIceArgument{
		SubscriptionID: l.id, SessionToken: &c.session,
		ICECandidate: rose.ConferenceIceCandidate{Candidate: text, SDPMid: mid, SDPMLineIndex: int64(index)},
	})
}

// register registers a peer connection and delivers the messages that were buffered for it.
func (c *Client) register(l *peerConn) {
	c.peerConns[l.id] = l
	early := c.early[l.id]
	delete(c.early, l.id)
	for _, v := range early {
		if o, ok := v.(*rose.SDPOfferArgument); ok {
			c.onOffer(o)
		} else {
			c.deliver(l.id, v)
		}
	}
}

// onOffer answers an offer for a subscription.
func (c *Client) onOffer(a *rose.SDPOfferArgument) {
	l := c.peerConns[a.SubscriptionID]
	if l == nil {
		c.early[a.SubscriptionID] = append(c.early[a.SubscriptionID], a)
		return
	}
	c.loop.Go(func(ctx context.Context) {
		answer, err := l.Answer(ctx, a.SDP)
		if err != nil {
			answer = "" // an empty answer refuses the offer
		}
		_ = c.loop.Do(ctx, func() {
			c.send(rose.OpSDPAnswer, &rose.SDPAnswerArgument{SubscriptionID: l.id, SDP: answer, SessionToken: &c.session})
			c.logEvent(Event{Name: Negotiated, Use: l.use})
		})
	})
}

// deliver passes a remote candidate to its peer connection. Answers and candidates for an unknown ID are buffered.
func (c *Client) deliver(id string, v rose.Value) {
	l := c.peerConns[id]
	if l == nil {
		if len(c.early[id]) < 64 {
			c.early[id] = append(c.early[id], v)
		}
		return
	}
	if x, ok := v.(*rose.TrickleIceArgument); ok {
		_ = l.AddCandidate(x.ICECandidate.Candidate, x.ICECandidate.SDPMid, int(x.ICECandidate.SDPMLineIndex)) // other candidates may work
	}
}

// Publish offers to send m, and returns when the server has answered. The zero Media stops
// sending.
func (c *Client) Publish(ctx context.Context, m Media) error {
	var id string
	var l *peerConn
	var logged int
	if err := c.loop.Do(ctx, func() { id, l, logged = c.publish, c.peerConns[c.publish], c.log.Count() }); err != nil {
		return err
	}
	if l == nil {
		made, err := c.newPeerConn(ctx, id, Use{Publish: true})
		if err != nil {
			return err
		}
		l = made
		if err := c.loop.Do(ctx, func() { c.register(l) }); err != nil {
			return err
		}
	}
	offer, sections, err := l.Offer(ctx, m)
	if err != nil {
		return err
	}
	err = c.loop.Do(ctx, func() {
		c.sent = m
		c.send(rose.OpSDPOffer, &rose.SDPOfferArgument{SubscriptionID: id, SDP: offer, SessionToken: &c.session, Sections: sections})
	})
	if err != nil {
		return err
	}
	e, err := c.Wait(ctx, func(e Event) bool {
		a, ok := e.Argument.(*rose.SDPAnswerArgument)
		return ok && e.N > logged && a.SubscriptionID == id
	})
	if err != nil {
		return err
	}
	answer, _ := e.Argument.(*rose.SDPAnswerArgument)
	if answer.SDP == "" {
		return &Refusal{Text: "the server refused the offer"}
	}
	return l.Accept(ctx, answer.SDP)
}

// Published returns the media that the client publishes.
func (c *Client) Published(ctx context.Context) (m Media, err error) {
	return m, c.loop.Read(ctx, func() { m = c.sent })
}
