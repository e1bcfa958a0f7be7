package k3k

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// showNotice sends a notice as a chat line, unless the client shows the subject itself.
func (ms *membership) showNotice(_ context.Context, n notice.Notice) error {
	needsLabel := slices.Contains([]notice.Topic{notice.Invitation, notice.Screens, notice.Camera, notice.Closing}, n.Topic)
	switch {
	case ms.handler.membership != ms: // sent to the waiting room
		return nil
	case n.Topic == notice.Recording && (ms.handler.modern || ms.handler.wantsRoomInfo):
		return ms.showRecordingNotice(n)
	case ms.handler.omitsNotice(n.Topic):
		return nil
	case slices.Contains([]notice.Topic{notice.Microphones, notice.Agents, notice.Stream}, n.Topic) && ms.handler.isWebFrontend(): // a marker would take a tile
		return ms.sendNotice(n.Value)
	case n.Lasting:
		return ms.replaceMarker(n)
	case needsLabel && !ms.queue.unpaced: // Mustang
		p := notice.NewMarker(ms.handler.conn, n.Label)
		ms.handler.conn.After(notice.LabelTime, func(context.Context) error {
			if ms.handler.membership != ms {
				return nil
			}
			return ms.sendLeft(p.ID, false)
		})
		return ms.sendNoticeFrames(&p, p.ID, n.Value, nil)
	}
	return ms.sendNotice(n.Value)
}

// omitsNotice reports whether the client shows a topic by the protocol's own messages, or could not show its notice.
func (h *connHandler) omitsNotice(topic notice.Topic) bool {
	switch topic {
	case notice.Activity, notice.Debriefing:
		return !h.wantsRoomInfo // the lobby's client has neither
	case notice.Microphones:
		return !h.frontend.mayLack(sinceForceMute)
	case notice.ForcedMute:
		return !h.frontend.mayLack(sinceLiveKit) || !h.isWebFrontend() && !h.wantsRoomInfo // Mustang has no chat
	case notice.Renamed:
		hasChat := h.isWebFrontend() || h.wantsRoomInfo
		return !hasChat || !h.frontend.mayLack(sinceRenameEvent)
	}
	return false
}

// replaceMarker sends a lasting notice from a participant whose name is its label, because Mustang has no chat.
func (ms *membership) replaceMarker(n notice.Notice) error {
	left, joined := ms.markers.Replace(ms.handler.conn, n)
	sender := cmp.Or(joined, left)
	if sender == nil {
		return ms.sendNotice(n.Value)
	}
	if n.Topic == notice.Recording && ms.queue.unpaced { // an early web frontend, which has the consent dialog
		n.Value = bridge.Notice{}
	}
	return ms.sendNoticeFrames(joined, sender.ID, n.Value, left)
}

// sendNotice sends a chat message from the server. The sender joins and leaves only around the first one: the web
// frontend adds a line for each join and leave, and stores the names of participants that have left.
func (ms *membership) sendNotice(n bridge.Notice) error {
	var visitor *bridge.Participant
	if ms.noticeSender.IsZero() {
		visitor = new(notice.NewSender(notice.ServerName))
		ms.noticeSender = visitor.ID
	}
	return ms.sendNoticeFrames(visitor, ms.noticeSender, n, visitor)
}

// sendNoticeFrames sends a join, a chat line and a leave. Each is optional.
func (ms *membership) sendNoticeFrames(joined *bridge.Participant, from bridge.ParticipantID, n bridge.Notice, left *bridge.Participant) (err error) {
	if joined != nil {
		err = ms.handler.send(nsControl, "joined", ms.joinedPerson(newMember(*joined)))
	}
	if err == nil && !n.IsZero() {
		d := saidDoc(bridge.Said{ID: bridge.NewMessageID(), From: from, Text: ms.handler.conn.FormatNotice(n)})
		d.Notice = true
		err = ms.handler.send(nsChat, "message_sent", d)
	}
	if err == nil && left != nil {
		err = ms.sendLeft(left.ID, false)
	}
	return err
}
