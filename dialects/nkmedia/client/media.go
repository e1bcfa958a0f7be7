package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
)

// onFrame handles a frame from the server.
func (c *Client) onFrame(data []byte) {
	var f frame
	if err := json.Unmarshal(data, &f); err != nil {
		c.logEvent(Event{Type: Failed, Text: "invalid frame: " + err.Error()})
		return
	}
	switch {
	case f.Result != "":
		c.onResponse(f)
	case f.Class == "core" && f.Cmd == "event":
		c.onEvent(f)
	case f.Class != "":
		c.reply(f.TID, true)
	}
}

// onResponse passes a response to the call that waits for it.
func (c *Client) onResponse(f frame) {
	ch := c.pending[f.TID]
	delete(c.pending, f.TID)
	if ch == nil {
		return
	}
	r := reply{data: f.Data}
	if f.Result != "ok" {
		x := new(Refusal)
		if err := json.Unmarshal(f.Data, x); err != nil {
			x.Text = err.Error()
		}
		r.err = x
	}
	ch <- r
}

// reply responds to a server request. The browser client knows only one event (PROTOCOL.md 14).
func (c *Client) reply(tid int, known bool) {
	switch {
	case c.cfg.Mute:
	case known && c.cfg.Web:
		c.write(object{"result": "ok", "ping": true, "tid": tid})
	case known || !c.cfg.Web:
		c.write(object{"result": "ok", "tid": tid})
	default:
		c.write(object{"result": "error", "data": object{"code": 333, "error": "unknown event"}, "tid": tid})
	}
}

// body holds the fields of an event body that the client uses.
type body struct {
	Member
	Code int    `json:"code"`
	Text string `json:"text"`
}

// onEvent handles a server event.
func (c *Client) onEvent(f frame) {
	var d struct {
		Subclass string          `json:"subclass"`
		Type     string          `json:"type"`
		Obj      string          `json:"obj_id"`
		Body     json.RawMessage `json:"body"`
	}
	var b body
	if err := json.Unmarshal(f.Data, &d); err != nil {
		c.logEvent(Event{Type: Failed, Text: "invalid event: " + err.Error()})
		return
	}
	if d.Body != nil {
		_ = json.Unmarshal(d.Body, &b) // messages are free-form, so a partial result is fine
	}
	e := Event{Subclass: d.Subclass, Type: d.Type, Obj: d.Obj, Member: b.Member, Text: b.Text, Code: b.Code, Body: d.Body}
	if e.Subclass == "room" {
		e.Subclass = "conf"
	}
	c.reply(f.TID, false)
	switch e.Type {
	case "started_member":
		c.addMember(e.Member, "")
	case "stopped_member":
		delete(c.members, e.Member.ID)
		if c.stopped != nil {
			c.stopped[e.Member.ID] = true
		}
	case "destroyed":
		c.onDestroyed(e)
	}
	c.logEvent(e)
}

// onDestroyed handles the end of the conference or of one of the client's sessions.
func (c *Client) onDestroyed(e Event) {
	if e.Subclass != "session" {
		clear(c.members)
		return
	}
	if !c.own[e.Obj] {
		c.early[e.Obj] = true
	}
	c.removeSession(e.Obj)
}

// removeSession removes one of the client's sessions.
func (c *Client) removeSession(id string) {
	c.closePeer(id)
	delete(c.own, id)
	for of, session := range c.listens {
		if session == id {
			delete(c.listens, of)
		}
	}
}

// closePeer closes the peer connection of a session.
func (c *Client) closePeer(id string) {
	if n := c.links[id]; n != nil {
		_ = n.Close() // the session has ended in any case
		delete(c.links, id)
	}
}

// addMember records a member, and listens to it if it is another user's publisher.
func (c *Client) addMember(m Member, kind string) {
	if kind != "" {
		c.logEvent(Event{Type: kind, Obj: c.ticket.Conf, Member: m})
	}
	c.members[m.ID] = m
	_, listens := c.listens[m.ID]
	if m.Role != Publisher || c.own[m.ID] || listens || c.cfg.Blind || c.cfg.Peers == nil || m.User == c.ticket.User {
		return
	}
	c.listens[m.ID] = ""
	c.loop.Go(func(ctx context.Context) {
		if err := c.listen(ctx, m); err != nil {
			_ = c.loop.Do(ctx, func() { // fails only if the client has been closed
				delete(c.listens, m.ID)
				c.logEvent(Event{Type: Failed, Member: m, Text: err.Error()})
			})
		}
	})
}

// description is an offer or an answer.
type description struct {
	SDP string `json:"sdp"`
}

// session is the response to session/create.
type session struct {
	ID     string      `json:"session_id"`
	Offer  description `json:"offer"`
	Answer description `json:"answer"`
}

// create creates a session.
func (c *Client) create(ctx context.Context, data object) (s session, err error) {
	if !c.cfg.Web {
		data["wait_reply"] = true
	}
	cmd := "media/session/create"
	return s, c.Do(ctx, cmd, data, &s)
}

// listen starts a session that receives a publisher's media.
func (c *Client) listen(ctx context.Context, m Member) error {
	data := object{"type": "listen", "publisher_id": m.ID}
	if c.ticket.Password != "" {
		data["password"] = c.ticket.Password
	}
	s, err := c.create(ctx, data)
	if err != nil {
		return err
	}
	n, err := c.cfg.Peers(ctx, Use{Member: m})
	if err != nil {
		return err
	}
	if err := c.attachPeer(ctx, s.ID, n, func() { c.listens[m.ID] = s.ID }); err != nil {
		return err
	}
	answer, err := n.Answer(ctx, s.Offer.SDP)
	if err != nil {
		return err
	}
	err = c.Do(ctx, "media/session/set_answer", object{"session_id": s.ID, "answer": object{"sdp": answer}}, nil)
	if err != nil {
		return err
	}
	return c.loop.Do(ctx, func() { c.logEvent(Event{Type: Listening, Member: m, Session: s.ID}) })
}

var errEnded = errors.New("the session has ended")

// attachPeer keeps the peer connection of one of the client's sessions until the session ends.
func (c *Client) attachPeer(ctx context.Context, id string, n Negotiator, then func()) error {
	ended := false
	err := c.loop.Do(ctx, func() {
		if ended = c.early[id]; ended {
			return
		}
		c.own[id], c.links[id] = true, n
		then()
	})
	if err == nil && ended {
		err = errEnded
	}
	if err != nil {
		_ = n.Close() // the first error is more useful
	}
	return err
}

// Publish sends the microphone and the camera, and returns the session ID once the answer has been applied. more
// holds additional fields for session/create.
func (c *Client) Publish(ctx context.Context, more map[string]any) (id string, err error) {
	if c.cfg.Peers == nil {
		return "", errors.New("the client has no media")
	}
	n, err := c.cfg.Peers(ctx, Use{Publish: true})
	if err != nil {
		return "", err
	}
	offer, err := n.Offer(ctx)
	if err != nil {
		_ = n.Close() // the first error is more useful
		return "", err
	}
	data := c.withConf(object{"type": "publish", "offer": object{"sdp": offer}})
	maps.Copy(data, more)
	s, err := c.create(ctx, data)
	if err != nil {
		_ = n.Close() // the first error is more useful
		return "", err
	}
	if err := c.attachPeer(ctx, s.ID, n, func() {}); err != nil {
		return s.ID, err
	}
	if err := n.Accept(ctx, s.Answer.SDP); err != nil {
		return s.ID, err
	}
	return s.ID, c.loop.Do(ctx, func() { c.logEvent(Event{Type: Publishing, Session: s.ID}) })
}

// Update changes the mute states and the bitrate of a session. A nil argument leaves its value unchanged.
func (c *Client) Update(ctx context.Context, id string, audio, video *bool, bitrate *int) error {
	data := object{"session_id": id}
	if audio != nil {
		data["mute_audio"] = *audio
	}
	if video != nil {
		data["mute_video"] = *video
	}
	if bitrate != nil {
		data["bitrate"] = *bitrate
	}
	return c.Do(ctx, "media/session/update_media", data, nil)
}

// Record sends recorder_action with the action start, stop, pause or resume. For start it returns the file's URI.
func (c *Client) Record(ctx context.Context, id, action string) (uri string, err error) {
	var answer struct {
		URI string `json:"uri"`
	}
	err = c.Do(ctx, "media/session/recorder_action", object{"session_id": id, "action": action}, &answer)
	return answer.URI, err
}

// Destroy ends a session.
func (c *Client) Destroy(ctx context.Context, id string) error {
	cmd, data := "media/session/destroy", object{"session_id": id}
	if c.cfg.Web {
		cmd, data = "media/session/stop", object{"session_id": id, "code": 0, "reason": "user stop"}
	}
	err := c.Do(ctx, cmd, data, nil)
	return cmp.Or(err, c.loop.Do(ctx, func() { c.removeSession(id) }))
}

// Say appends a text message to the message log.
func (c *Client) Say(ctx context.Context, text string) error {
	return c.Do(ctx, c.conf("msglog_send"), c.withConf(object{"msg": object{"type": "text", "text": text}}), nil)
}

// EndConf destroys the conference.
func (c *Client) EndConf(ctx context.Context) error {
	return c.Do(ctx, c.conf("destroy"), c.withConf(object{}), nil)
}

// Members returns all members of the conference, including the client's own sessions, sorted by user and ID.
func (c *Client) Members(ctx context.Context) (all []Member, err error) {
	err = c.loop.Read(ctx, func() {
		for _, m := range c.members {
			all = append(all, m)
		}
	})
	slices.SortFunc(all, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.User, b.User), strings.Compare(a.ID, b.ID))
	})
	return all, err
}

// Leave destroys the client's sessions, as a real client does, and closes the connection.
func (c *Client) Leave(ctx context.Context) error {
	var own []string
	err := c.loop.Do(ctx, func() {
		for id := range c.own {
			own = append(own, id)
		}
	})
	slices.Sort(own)
	for _, id := range own {
		err = cmp.Or(err, c.Destroy(ctx, id))
	}
	c.Close()
	return err
}

// Close closes the connection and its peer connections, and waits until that is done.
func (c *Client) Close() { c.loop.Close() }

// Kill drops the connection without a close frame, as a crash would, and waits for the client's goroutines to
// exit.
func (c *Client) Kill() { c.loop.Stop() }
