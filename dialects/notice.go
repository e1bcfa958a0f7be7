package dialects

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"dragoman/bridge"
)

// The sender of notices from the server itself.
const (
	ServerName    = "Server"
	ServerDialect = "server" // the dialect of a RestartAnnouncer; no client uses it
)

// RestartSoon is the name of a RestartAnnouncer for clients that show only names. It contains no time, so it needs
// no update.
const RestartSoon = "The server restarts soon"

// RestartAnnouncer returns a synthetic participant that is in no room. It is the sender of server notices, because
// most clients show only messages from participants that they know.
func RestartAnnouncer(name string) bridge.Participant {
	return bridge.Participant{ID: bridge.NewParticipantID(), Name: name, Dialect: ServerDialect, Joined: time.Now()}
}

// RestartNotice returns the text for users about a Restarting event.
func RestartNotice(e bridge.Restarting) string {
	if e.At.IsZero() {
		return "The server stays after all."
	}
	return "The server restarts " + relativeTime(time.Until(e.At)) + ". You can come back right after that."
}

// ChatGapNotice is the text for users about a ChatGap event.
const ChatGapNotice = "Some chat messages are missing here, because the connection between the servers was interrupted."

// MovedNotice returns the text for users about a SessionMoved event.
func MovedNotice(e bridge.SessionMoved) string {
	switch {
	case e.Title != "":
		return `You have been moved to the room "` + e.Title + `".`
	case e.At.Group.ID.IsZero():
		return "You are back in the main room."
	}
	text := "You are now in a breakout room."
	if name := e.At.Group.Name; name != "" {
		text = `You are now in the breakout room "` + name + `".`
	}
	if b := e.At.Room.Breakouts; b.IsOpen() && !b.Ends.IsZero() {
		text += " It closes " + relativeTime(time.Until(b.Ends)) + "."
	}
	return text
}

// MoveFailedNotice returns the text for moderators about a MoveFailed event.
func MoveFailedNotice(e bridge.MoveFailed) string {
	return cmp.Or(e.Name, "A participant") + " was not moved: " + e.Text + "."
}

// UnplayableNotice returns the text for users about an Unplayable event.
func UnplayableNotice(e bridge.Unplayable) string {
	if e.Why == bridge.EncryptedMessages {
		return "Some participants send end-to-end encrypted messages, which your client cannot read."
	}
	what := [...]string{bridge.Audio: "audio", bridge.Video: "video"}[e.Track]
	if e.Why == bridge.EncryptedTrack {
		what = "audio and video"
	}
	if e.Source == bridge.Screen {
		what = "screen " + what
	}
	why := "does not support the codec"
	switch {
	case e.Why == bridge.EncryptedTrack:
		why = "does not support end-to-end encryption"
	case e.Codec != "":
		why += " " + e.Codec
	}
	if e.Own {
		return fmt.Sprintf("%s cannot play your %s: their client %s. Other participants may be affected too.", cmp.Or(e.Other, "A participant"), what, why)
	}
	text := fmt.Sprintf("You cannot play the %s of %s: your client %s.", what, cmp.Or(e.Other, "a participant"), why)
	if e.Why == bridge.EncryptedTrack { // a session gets only one such notice
		text += " The same applies to other participants who use it."
	}
	return text
}

// relativeTime formats a duration as an approximate phrase, such as "in 5 minutes".
func relativeTime(d time.Duration) string {
	switch minutes := int(math.Round(d.Minutes())); {
	case d < time.Second:
		return "now"
	case d < 45*time.Second:
		return fmt.Sprintf("in %d seconds", int(math.Ceil(d.Seconds())))
	case minutes <= 1:
		return "in a minute"
	default:
		return fmt.Sprintf("in %d minutes", minutes)
	}
}
