package notice

import (
	"math"
	"time"

	"dragoman/bridge"
)

// ForEvent returns the notice for an event that needs no context, and whether there is one.
func ForEvent(e bridge.Event) (Notice, bool) {
	switch e := e.(type) {
	case bridge.Restarting:
		return restartNotice(e.At), true
	case bridge.PeerAudio:
		return audioNotice(e.Faults), true
	case bridge.ChatGap:
		return Notice{Topic: Chat, Value: bridge.NewNotice("notice.chat.gap")}, true
	case bridge.Data:
		return dataNotice(e)
	case bridge.Invited:
		return brief(Invitation, bridge.NewNotice("notice.invited", "room", bridge.Quote(string(e.Room)))), true
	case bridge.SessionMoved:
		return brief(Move, describeMove(e)), e.Title == "" || !e.At.Self.Shows.Has(bridge.ShowsMoves)
	case bridge.MoveFailed:
		return brief(General, bridge.NewNotice("notice.move.failed", "name", Subject(e.Name), "reason", e.Err())), true
	case bridge.Unplayable:
		return brief(General, describeUnplayable(e)), true
	}
	return Notice{}, false
}

func dataNotice(e bridge.Data) (Notice, bool) {
	switch e.Topic {
	case bridge.TopicNotice:
		return classifyNotice(e), true
	case DebriefTopic:
		return brief(Debriefing, bridge.NewNotice("notice.debriefing")), true
	}
	return Notice{}, false
}

// classifyNotice returns the notice of an event with bridge.TopicNotice. Only the node itself can start a state.
func classifyNotice(e bridge.Data) Notice {
	n := e.AsNotice()
	switch {
	case !e.From.IsZero():
	case n.Kind == bridge.NoticeCutOff:
		return startState(CutOff, n)
	case n.Kind == bridge.NoticeCutOffEnded:
		return endState(CutOff, n.Kind)
	}
	return brief(General, n)
}

// Undelivered returns the notice that explains why a user's chat message was not delivered.
func Undelivered(err error) bridge.Notice {
	return bridge.NewNotice("notice.chat.undelivered", "reason", err)
}

// Refused returns the notice for a refusal that the user's client does not display.
func Refused(reason bridge.Notice) bridge.Notice {
	return bridge.NewNotice("notice.refused", "reason", reason)
}

// Subject returns a participant's name, which may be empty, as the subject that starts a sentence.
func Subject(name string) bridge.Notice { return nameOr(name, "notice.unnamed.subject") }

func nameOr(name string, unnamed bridge.NoticeKind) bridge.Notice {
	if name == "" {
		return bridge.NewNotice(unnamed)
	}
	return bridge.Verbatim(name)
}

// brief returns a notice whose label is its text.
func brief(topic Topic, value bridge.Notice) Notice {
	return Notice{Topic: topic, Value: value, Label: value}
}

// labelled returns a notice whose label has its own text in the catalogue.
func labelled(topic Topic, value bridge.Notice) Notice {
	return Notice{Topic: topic, Value: value, Label: bridge.Notice{Kind: value.Kind + ".label", Args: value.Args}}
}

func startState(topic Topic, value bridge.Notice) Notice {
	n := labelled(topic, value)
	n.Lasting = true
	return n
}

func endState(topic Topic, kind bridge.NoticeKind) Notice {
	return Notice{Topic: topic, Lasting: true, Value: bridge.NewNotice(kind)}
}

func restartNotice(at time.Time) Notice {
	if at.IsZero() {
		return endState(Restart, "notice.restart.cancelled")
	}
	return startState(Restart, bridge.NewNotice("notice.restart", "when", relativeTime(at), "at", at.UTC().Format(time.RFC3339)))
}

func audioNotice(faults bridge.AudioFaults) Notice {
	problem := bridge.NewNotice("notice.audio.both")
	switch faults {
	case 0: // also after a mute, so the audio need not work
		return endState(Audio, "notice.audio.ended")
	case bridge.NotHeard:
		problem = bridge.NewNotice("notice.audio.notHeard")
	case bridge.NotHearing:
		problem = bridge.NewNotice("notice.audio.notHearing")
	case bridge.NotConnected:
		problem = bridge.NewNotice("notice.audio.notConnected")
	}
	return startState(Audio, bridge.NewNotice("notice.audio", "problem", problem))
}

func describeMove(e bridge.SessionMoved) bridge.Notice {
	switch {
	case e.Title != "":
		return bridge.NewNotice("notice.move.room", "room", bridge.Quote(e.Title))
	case e.At.Group.ID.IsZero():
		return bridge.NewNotice("notice.move.back")
	}
	n := bridge.NewNotice("notice.move.group")
	if name := e.At.Group.Name; name != "" {
		n = bridge.NewNotice("notice.move.namedGroup", "room", bridge.Quote(name))
	}
	if b := e.At.Room.Breakouts; b.IsOpen() && !b.Ends.IsZero() {
		return bridge.JoinNotices(bridge.Sentences, n, bridge.NewNotice("notice.move.groupCloses", "when", relativeTime(b.Ends)))
	}
	return n
}

func describeUnplayable(e bridge.Unplayable) bridge.Notice {
	if e.Why == bridge.EncryptedMessages {
		return bridge.NewNotice("notice.unplayable.messages")
	}
	media := [...]bridge.NoticeKind{bridge.Audio: "notice.media.audio", bridge.Video: "notice.media.video"}[e.Track]
	feature := bridge.NewNotice("notice.unplayable.codec")
	switch {
	case e.Why == bridge.EncryptedTrack:
		media, feature = "notice.media.both", bridge.NewNotice("notice.unplayable.encryption")
	case e.Codec != "":
		feature = bridge.NewNotice("notice.unplayable.namedCodec", "codec", e.Codec)
	}
	if e.Source == bridge.Screen {
		media += ".screen"
	}
	if e.Own {
		return bridge.NewNotice("notice.unplayable.own", "name", Subject(e.Other), "media", bridge.NewNotice(media), "feature", feature)
	}
	n := bridge.NewNotice("notice.unplayable.other", "name", nameOr(e.Other, "notice.unnamed.owner"), "media", bridge.NewNotice(media), "feature", feature)
	if e.Why == bridge.EncryptedTrack { // a session gets only one such notice
		return bridge.JoinNotices(bridge.Sentences, n, bridge.NewNotice("notice.unplayable.othersToo"))
	}
	return n
}

// relativeTime returns an approximate phrase for a future time, such as "in 5 minutes".
func relativeTime(at time.Time) bridge.Notice {
	switch d := time.Until(at); {
	case d < time.Second:
		return bridge.NewNotice("notice.when.now")
	case d < 45*time.Second:
		return bridge.NewNotice("notice.when.seconds", "count", int(math.Ceil(d.Seconds())))
	default:
		return bridge.NewNotice("notice.when.minutes", "count", int(math.Round(d.Minutes())))
	}
}
