package client

import (
	"context"
	"encoding/json"
	"strings"

	"dragoman/dialects/ahoy/percent"
)

// handlers has the handler of each server message that changes the client's state.
var handlers = map[string]func(*Client, frame){
	"CONFERENCE_JOIN_response":    (*Client).onJoined,
	"CONFERENCE_JOIN_indication":  (*Client).onJoin,
	"CONFERENCE_LEAVE_indication": (*Client).onLeave,
	"CONFERENCE_LOCK_indication":  func(c *Client, f frame) { c.joined.Locked = f.Locked },
	"MEDIA_indication":            (*Client).onMedia,
	"MEDIA_event":                 (*Client).onEvent,
	"MEDIA_RECEIVE_request":       (*Client).onReceive,
	"SDP_request":                 (*Client).onOffer,
}

// handleFrame handles one frame from the server.
func (c *Client) handleFrame(data []byte) {
	var f frame
	if err := json.Unmarshal(data, &f); err != nil {
		c.logEvent(Event{Type: Failed, Text: "invalid message: " + err.Error(), Raw: data})
		return
	}
	if h := handlers[f.MessageType]; h != nil && (f.Status == 0 || f.Status == statusOK) {
		if f.MessageType == "CONFERENCE_JOIN_response" {
			c.joined.Raw = data
		}
		h(c, f)
	}
	c.logEvent(Event{Type: f.MessageType, Member: c.subject(f), Text: text(f), Raw: data})
	if ch := c.pending[f.TransactionID]; ch != nil && strings.HasSuffix(f.MessageType, "_response") {
		delete(c.pending, f.TransactionID)
		ch <- reply{frame: f, raw: data}
	}
}

// subject returns the member that a message concerns, with its known state.
func (c *Client) subject(f frame) Member {
	d := f.Member
	if f.From.MemberID != "" {
		d = f.From
	}
	if m, ok := c.members[d.MemberID]; ok {
		return m
	}
	return d.member()
}

func text(f frame) string {
	switch {
	case f.Message.Text != "":
		return unwrap(f.Message.Text)
	case f.Event != "":
		return f.Event
	}
	return f.Description
}

// unwrap returns the part of a chat text that real clients display (PROTOCOL.md 4.8).
func unwrap(s string) string {
	var object struct {
		Chat *string `json:"chat"`
	}
	if json.Unmarshal([]byte(s), &object) == nil && object.Chat != nil {
		return *object.Chat
	}
	var plain string
	if json.Unmarshal([]byte(s), &plain) == nil {
		return plain
	}
	return s
}

func (c *Client) onJoined(f frame) {
	self := Member{ID: f.MemberID, Name: c.ticket.Name, Moderator: f.Moderator, Speaker: f.Speaker, WebRTC: f.WebRTC}
	c.joined = Joined{
		Self: self, SpeakerID: f.SpeakerID, ConferenceID: f.ConferenceID, Name: f.ConferenceName,
		Description: f.Description, Locked: f.Locked, RemainingSeconds: f.Remaining,
		ICEServers: f.ICEServers, Raw: c.joined.Raw,
	}
	var wishes []any
	for _, d := range f.Members {
		m := d.member()
		c.members[m.ID] = m
		c.joined.Members = append(c.joined.Members, m)
		if m.AudioAvailable || m.VideoAvailable {
			wishes = append(wishes, c.mediaEntry(m))
		}
	}
	c.requestMedia(f.MemberID, wishes)
}

func (c *Client) onJoin(f frame) { c.members[f.Member.MemberID] = f.Member.member() }

func (c *Client) onLeave(f frame) {
	c.drop(f.Member.MemberID)
	delete(c.members, f.Member.MemberID)
}

// onMedia subscribes again after any change, as all real clients do.
func (c *Client) onMedia(f frame) {
	m, ok := c.members[f.Member.MemberID]
	if !ok {
		return
	}
	m = m.with(f.Audio, f.Video)
	c.members[m.ID] = m
	if !m.AudioAvailable && !m.VideoAvailable {
		c.drop(m.ID)
	}
	c.requestMedia(m.ID, []any{c.mediaEntry(m)})
}

func (c *Client) onEvent(f frame) {
	m, ok := c.members[f.Member.MemberID]
	if !ok {
		return
	}
	switch f.Event {
	case "start_speaking":
		m.Speaking = true
	case "stop_speaking":
		m.Speaking = false
	case "audio_muted":
		m.AudioMuted = true
	case "audio_unmuted":
		m.AudioMuted = false
	}
	c.members[m.ID] = m
}

func (c *Client) mediaEntry(m Member) map[string]any {
	q := c.cfg.Quirks
	return map[string]any{"memberID": m.ID, "audio": q.flag(m.AudioAvailable), "video": q.flag(m.VideoAvailable)}
}

// requestMedia sends a MEDIA_request. Its response is only logged.
func (c *Client) requestMedia(id string, wishes []any) {
	if c.cfg.Blind || c.cfg.Peers == nil || len(wishes) == 0 {
		return
	}
	if !c.cfg.Quirks.MemberIDs {
		id = "media-" + id
	}
	c.write(map[string]any{"messageType": "MEDIA_request", "transactionID": id, "members": wishes})
}

// drop closes the subscription to a member.
func (c *Client) drop(id string) {
	if l := c.receivers[id]; l != nil && l.peer != nil {
		l.peer.Close()
	}
	delete(c.receivers, id)
}

// onReceive handles the server's offer to receive the client's media.
func (c *Client) onReceive(f frame) {
	l := c.publisher
	if l == nil {
		l = new(peerSlot)
		c.publisher = l
	}
	u := c.wanted
	u.Publish, u.Member = true, c.joined.Self
	c.negotiate(l, pendingOffer{f: f, use: u, kind: "MEDIA_RECEIVE_response"})
}

// onOffer handles the server's offer to send a member's media.
func (c *Client) onOffer(f frame) {
	m, ok := c.members[f.Member.MemberID]
	if !ok {
		m = f.Member.member()
	}
	l := c.receivers[m.ID]
	if l == nil {
		l = new(peerSlot)
		c.receivers[m.ID] = l
	}
	u := Use{Member: m, Audio: strings.Contains(f.SDP, "m=audio"), Video: strings.Contains(f.SDP, "m=video")}
	c.negotiate(l, pendingOffer{f: f, use: u, kind: "SDP_response"})
}

// pendingOffer is an offer that awaits its answer.
type pendingOffer struct {
	f          frame
	use        Use
	kind       string // the messageType of the response
	generation int
}

// answerResult is the result of answering an offer.
type answerResult struct {
	pendingOffer
	link *peerSlot
	peer Negotiator // nil if none was created
	sdp  string
	err  error
}

// negotiate creates an answer in another goroutine.
func (c *Client) negotiate(l *peerSlot, o pendingOffer) {
	l.generation++
	o.generation = l.generation
	offer := percent.Unescape(o.f.SDP) // all real clients unescape, so a server must not send a "%"
	c.loop.Go(func(ctx context.Context) {
		a := answerResult{pendingOffer: o, link: l, err: errNoMedia}
		if c.cfg.Peers != nil {
			a.peer, a.err = c.cfg.Peers(ctx, o.use)
		}
		if a.err == nil {
			a.sdp, a.err = a.peer.Answer(ctx, offer)
		}
		if c.loop.Do(ctx, func() { c.answer(a) }) != nil && a.peer != nil {
			a.peer.Close()
		}
	})
}

// answer sends an answer and replaces the previous peer connection.
func (c *Client) answer(a answerResult) {
	m := map[string]any{"messageType": a.kind, "transactionID": a.f.TransactionID}
	if a.err != nil {
		if a.peer != nil {
			a.peer.Close()
		}
		m["status"], m["reason"] = statusFailed, "no answer"
		c.write(m)
		c.logEvent(Event{Type: Failed, Text: a.err.Error(), Member: a.use.Member, Use: a.use})
		return
	}
	if c.stale(a) {
		a.peer.Close() // a newer offer came, or the member left
	} else {
		if a.link.peer != nil && !c.cfg.Quirks.LeakPeers {
			a.link.peer.Close()
		}
		a.link.peer = a.peer
	}
	if c.cfg.Quirks.EscapeSDP {
		a.sdp = percent.Escape(a.sdp)
	}
	m["sdp"] = a.sdp
	if !c.cfg.Quirks.NoStatus {
		m["status"], m["reason"] = statusOK, "OK"
	}
	c.write(m)
	c.logEvent(Event{Type: Answered, Member: a.use.Member, Use: a.use})
}

func (c *Client) stale(a answerResult) bool {
	current := c.publisher
	if !a.use.Publish {
		current = c.receivers[a.use.Member.ID]
	}
	return current != a.link || a.generation != a.link.generation
}
