package spreed

import (
	"fmt"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// remark sends a chat line from x for something that the protocol cannot express, if Config.Notes
// is on.
func (m *meeting) remark(x *member, format string, args ...any) error {
	if !m.s.cfg.Notes {
		return nil
	}
	doc := wire.Chat{Type: wire.TypeChat, Chat: &wire.Message{
		Message: "* " + fmt.Sprintf(format, args...), Time: stamp(time.Now()), NoEcho: true,
	}}
	if x == nil {
		return m.s.reply("", doc)
	}
	return m.broadcast(x, doc)
}

func (m *meeting) muteAsked(e bridge.MuteAsked) error {
	if e.Track == bridge.Video {
		return m.remark(m.members[e.By], "asks you to switch off your camera")
	}
	return m.remark(m.members[e.By], "asks you to mute your microphone")
}

func (m *meeting) recording(e bridge.Recording) error {
	if e.On {
		return m.remark(m.members[e.By], "records this meeting")
	}
	return m.remark(m.members[e.By], "does not record any more")
}

func (m *meeting) ending(e bridge.Ending) error {
	if !e.At.IsZero() {
		return m.remark(nil, "the meeting ends at %s", stamp(e.At))
	}
	return nil
}

// restarting announces a restart.
func (m *meeting) restarting(e bridge.Restarting) error {
	if !m.s.cfg.Notes {
		return nil
	}
	return m.sendNotice(dialects.RestartNotice(e))
}

// sendNotice sends a chat line from a session that joins for this one message. Clients open
// their chat only for messages of others, and show only the names of known sessions.
func (m *meeting) sendNotice(text string) error {
	p := dialects.RestartAnnouncer(dialects.ServerName)
	x := &member{id: m.s.ids.of(p)}
	x.take(p)
	for _, doc := range []any{
		wire.Joined{Type: wire.TypeJoined, ID: x.id, Ua: ua(x), Prio: wire.Prio, Status: status(x)},
		wire.Chat{Type: wire.TypeChat, Chat: &wire.Message{Message: text, Time: stamp(time.Now()), NoEcho: true}},
		wire.Left{Type: wire.TypeLeft, ID: x.id, Status: wire.Soft},
	} {
		if err := m.broadcast(x, doc); err != nil {
			return err
		}
	}
	return nil
}

// kicked and ended only give the reason. The calls are ended when the session is lost.
func (m *meeting) kicked(e bridge.Kicked) error {
	return m.remark(m.members[e.By], "removed you from the room")
}

func (m *meeting) ended(e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByTimeLimit:
		return m.remark(nil, "the time of the meeting is up")
	case bridge.ByShutdown:
		return m.remark(nil, "the server is restarted; you come back by yourself when it is there")
	}
	return m.remark(nil, "the meeting has ended")
}

// noteSilenced tells a client that a moderator has switched it off.
func (m *meeting) noteSilenced(old bridge.Publication, e bridge.PublicationChanged) error {
	for track, what := range [...]string{bridge.Audio: "microphone", bridge.Video: "camera"} {
		was, is := old.State(bridge.Track(track)), e.Pub.State(bridge.Track(track))
		switch {
		case is == bridge.ForceMuted && was != bridge.ForceMuted:
			return m.remark(m.members[e.By], "switched off your %s", what)
		case is != bridge.ForceMuted && was == bridge.ForceMuted:
			return m.remark(m.members[e.By], "lets you use your %s again", what)
		}
	}
	return nil
}

// stamp writes a time as chats have it (PROTOCOL.md 5.13).
func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
