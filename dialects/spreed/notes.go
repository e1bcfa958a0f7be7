package spreed

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// sendNote sends a chat line from x about an event that the protocol cannot express, if Config.Notes is set.
func (m *meeting) sendNote(x *member, kind bridge.NoticeKind, args ...any) error {
	if !m.handler.cfg.Notes {
		return nil
	}
	doc := wire.Chat{Type: wire.TypeChat, Chat: &wire.Message{
		Message: "* " + m.handler.conn.FormatNotice(bridge.NewNotice(kind, args...)), Time: formatTime(time.Now()), NoEcho: true,
	}}
	if x == nil {
		return m.handler.reply("", doc)
	}
	return m.broadcast(x, doc)
}

// sendAction is sendNote for a text whose subject is the sender. The server stands in for an operator, and for a moderator
// in another room: a line without a sender would appear as the user's own.
func (m *meeting) sendAction(by bridge.ParticipantID, kind bridge.NoticeKind) error {
	if x := m.members.Get(by); x != nil || by == m.self.ID || !m.handler.cfg.Notes {
		return m.sendNote(x, kind)
	}
	return m.sendNotice(bridge.Verbatim("* " + m.handler.conn.FormatNotice(bridge.NewNotice(kind))))
}

func (m *meeting) onMuteAsked(e bridge.MuteAsked) error {
	if e.Enforced || e.Stopped {
		m.muted = true
		return nil // the feed has a notice
	}
	if e.Track == bridge.Video {
		return m.sendAction(e.By, "notice.spreed.muteCamera")
	}
	return m.sendAction(e.By, "notice.spreed.muteMicrophone")
}

// onRecording names the participant that has started or stopped a recording. A recording service is hidden.
func (m *meeting) onRecording(e bridge.Recording) error {
	m.relay.running = e.On
	switch {
	case e.By.IsZero():
		return nil
	case e.On:
		return m.sendAction(e.By, "notice.spreed.recording")
	}
	return m.sendAction(e.By, "notice.spreed.recordingStopped")
}

func (m *meeting) onEnding(e bridge.Ending) error {
	if !e.At.IsZero() {
		return m.sendNote(nil, "notice.spreed.ending", "time", formatTime(e.At))
	}
	return nil
}

func (m *meeting) showNotice(_ context.Context, n notice.Notice) error {
	isShownOtherwise := n.Topic == notice.ForcedMute || n.Topic == notice.Mute && m.handler.wantsSessionEvents // see noteForceMute
	if !m.handler.cfg.Notes || isShownOtherwise {
		return nil
	}
	if n.Topic == notice.Mute && slices.ContainsFunc(m.listVisible(), m.escapesMute) {
		n.Value = bridge.JoinNotices(bridge.Sentences, n.Value, bridge.NewNotice("notice.spreed.stillHeard"))
	}
	if m.handler.cfg.Peers == peersRelay {
		n = n.QualifySecrecy("notice.poll.secretInRoomChat")
	}
	if err := m.sendNotice(n.Value); err != nil {
		return err
	}
	return m.applyNoticeToCall(n)
}

// sendNotice sends a chat line from a session that joins for this one message. Clients open
// their chat only for messages of others, and show only the names of known sessions.
func (m *meeting) sendNotice(n bridge.Notice) error {
	return m.sendFromServer(notice.NewSender(notice.ServerName), "", n)
}

// alertTime is how long further alerts go to the same private chat. A new chat would cover the previous alert.
const alertTime = 500 * time.Millisecond

// sendAlert sends a notice as the private message of a new session. The page opens a chat only for its first line, so
// a user who has closed the room's chat would miss the notice there (DECISIONS.md 26).
func (m *meeting) sendAlert(kind bridge.NoticeKind) error {
	if !m.handler.cfg.Notes {
		return nil
	}
	if p := m.privacy.alerter; p == nil || time.Since(p.Joined) > alertTime {
		m.privacy.alerter = new(notice.NewSender(notice.ServerName))
	}
	return m.sendFromServer(*m.privacy.alerter, m.handler.id, bridge.NewNotice(kind))
}

// sendFromServer lets a synthetic participant join, write to the client and leave. With an empty to, it writes to the room's chat.
func (m *meeting) sendFromServer(p bridge.Participant, to string, n bridge.Notice) error {
	x := &member{memberState: memberState{id: m.handler.ids.of(p)}}
	x.update(p)
	if err := m.broadcast(x, wire.Joined{Type: wire.TypeJoined, ID: x.id, Ua: ua(x), Prio: wire.Prio, Status: statusOf(x)}); err != nil {
		return err
	}
	line := &wire.Message{Message: m.handler.conn.FormatNotice(n), Time: formatTime(time.Now()), NoEcho: true}
	chat := wire.Chat{To: to, Type: wire.TypeChat, Chat: line}
	if err := m.handler.write(wire.Envelope{Data: chat, From: x.id, To: to, A: m.attestationOf(x)}); err != nil {
		return err
	}
	return m.broadcast(x, wire.Left{Type: wire.TypeLeft, ID: x.id, Status: wire.Soft})
}

// sendSessionEvent reports an event to a client that has requested that, regardless of Config.Notes.
func (m *meeting) sendSessionEvent(e bridge.Event) error {
	name := notice.SessionEvent(e)
	if name == "" || !m.handler.wantsSessionEvents {
		return nil
	}
	return m.handler.reply("", wire.SessionEvent{Type: "SessionEvent", Event: name})
}

// onKicked and onEnded only report the reason. The calls are ended when the room session is lost.
func (m *meeting) onKicked(e bridge.Kicked) error {
	return m.sendAction(e.By, "notice.spreed.kicked")
}

func (m *meeting) onEnded(e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByTimeLimit:
		return m.sendNote(nil, "notice.spreed.timeLimit")
	case bridge.ByShutdown:
		m.moved = m.moved || !m.handler.wantsSessionEvents // clients other than the lobby rejoin only on a new connection
		return m.sendNote(nil, "notice.spreed.restarting")
	}
	return m.sendNote(nil, "notice.spreed.ended")
}

// noteForceMute notifies the client that a moderator has force-muted one of its tracks, or lifted the mute.
func (m *meeting) noteForceMute(old bridge.Publication, e bridge.PublicationChanged) error {
	for track, device := range [...]bridge.NoticeKind{bridge.Audio: "notice.spreed.microphone", bridge.Video: "notice.spreed.camera"} {
		was, is := old.State(bridge.Track(track)), e.Pub.State(bridge.Track(track))
		switch {
		case is == bridge.ForceMuted && was == bridge.Absent: // the event's author is the user, who has started a call
			return m.sendAction(bridge.ParticipantID{}, device+".off")
		case is == bridge.ForceMuted && was != bridge.ForceMuted:
			return m.sendAction(e.By, device+".off")
		case was != bridge.ForceMuted || is == bridge.ForceMuted || is == bridge.Absent:
		case !m.session.TurnedOff().Has(bridge.DeviceOf(e.Pub.Source, bridge.Track(track))): // otherwise the user must act first
			return m.sendAction(e.By, device+".allowed")
		}
	}
	return nil
}

// formatTime formats a time for a chat message (PROTOCOL.md 5.13).
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
