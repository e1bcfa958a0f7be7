package k3k

import (
	"cmp"
	"context"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// showNotice sends a notice as a chat line, unless the client shows the subject itself.
func (t *membership) showNotice(_ context.Context, n notice.Notice) error {
	switch {
	case t.s.membership != t: // sent to the waiting room
		return nil
	case n.Topic == notice.Recording && (t.s.modern || t.s.wantsRoomInfo):
		return nil
	case n.Topic == notice.Activity && !t.s.wantsRoomInfo: // the lobby has no polls or timers
		return nil
	case n.Lasting:
		return t.replaceMarker(n)
	case n.Topic == notice.Invitation && !t.queue.unpaced: // Mustang
		p := notice.NewSender(n.Label)
		t.s.c.After(notice.LabelTime, func(context.Context) error {
			if t.s.membership != t {
				return nil
			}
			return t.s.send(nsControl, "left", idDoc{p.ID})
		})
		return t.sendNoticeFrames(&p, p.ID, n.Text, nil)
	}
	return t.sendNotice(n.Text)
}

// replaceMarker sends a lasting notice from a participant whose name is its label, because Mustang has no chat.
func (t *membership) replaceMarker(n notice.Notice) error {
	left, joined := t.markers.Replace(n)
	sender := cmp.Or(joined, left)
	if sender == nil {
		return t.sendNotice(n.Text)
	}
	if n.Topic == notice.Recording && t.queue.unpaced { // an early web frontend, which has the consent dialog
		n.Text = ""
	}
	return t.sendNoticeFrames(joined, sender.ID, n.Text, left)
}

// sendNotice sends a chat message from the server. The sender joins and leaves only around the first one: the web
// frontend adds a line for each join and leave, and stores the names of participants that have left.
func (t *membership) sendNotice(text string) error {
	var visitor *bridge.Participant
	if t.noticeSender.IsZero() {
		visitor = new(notice.NewSender(notice.ServerName))
		t.noticeSender = visitor.ID
	}
	return t.sendNoticeFrames(visitor, t.noticeSender, text, visitor)
}

// sendNoticeFrames sends a join, a chat line and a leave. Each is optional.
func (t *membership) sendNoticeFrames(joined *bridge.Participant, from bridge.ParticipantID, text string, left *bridge.Participant) (err error) {
	if joined != nil {
		err = t.s.send(nsControl, "joined", t.joinedPerson(newMember(*joined)))
	}
	if err == nil && text != "" {
		d := saidDoc(bridge.Said{ID: bridge.NewMessageID(), From: from, Text: text})
		d.Notice = true
		err = t.s.send(nsChat, "message_sent", d)
	}
	if err == nil && left != nil {
		err = t.s.send(nsControl, "left", idDoc{left.ID})
	}
	return err
}
