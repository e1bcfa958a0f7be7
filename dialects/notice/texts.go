package notice

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// NearBan ends a sentence about a waiting participant with bridge.Participant.NearBan.
const NearBan = ", from the same network or browser as a banned participant"

// ForEvent returns the notice for an event that needs no context, and whether there is one.
func ForEvent(e bridge.Event) (Notice, bool) {
	switch e := e.(type) {
	case bridge.Restarting:
		return restartNotice(e.At), true
	case bridge.PeerAudio:
		return audioNotice(e.Faults), true
	case bridge.ChatGap:
		return Notice{Topic: Chat, Text: "Some chat messages are missing here, because the connection between the servers was interrupted."}, true
	case bridge.MuteAsked:
		if e.Enforced {
			return Notice{Topic: Mute, Text: "A moderator has muted you. To speak again, turn your microphone off, wait three seconds, and turn it on."}, true
		}
	case bridge.Data:
		return dataNotice(e)
	case bridge.Invited:
		return brief(Invitation, fmt.Sprintf("A moderator asks you to join the room %q.", e.Room)), true
	case bridge.SessionMoved:
		return brief(Move, movedText(e)), e.Title == "" || !e.At.Self.Shows.Has(bridge.ShowsMoves)
	case bridge.MoveFailed:
		return brief(General, cmp.Or(e.Name, "A participant")+" was not moved: "+e.Text+"."), true
	case bridge.Unplayable:
		return brief(General, unplayableText(e)), true
	}
	return Notice{}, false
}

func dataNotice(e bridge.Data) (Notice, bool) {
	switch e.Topic {
	case bridge.TopicNotice:
		return brief(General, catalog.English().Format(e.AsNotice())), true
	case DebriefTopic:
		return brief(Debriefing, "A moderator has started a debriefing. The waiting room is on."), true
	}
	return Notice{}, false
}

// Undelivered returns the text that explains why a user's chat message was not delivered.
func Undelivered(err error) string {
	return "Your message was not delivered: " + bridge.MessageOf(err) + "."
}

// Refused returns the text for a refusal that the user's client does not display.
func Refused(reason string) string { return "Your request was refused: " + reason + "." }

// brief returns a notice whose label is its text, cut to the length of a name.
func brief(topic Topic, text string) Notice {
	return Notice{Topic: topic, Text: text, Label: strings.ToValidUTF8(text[:min(len(text), bridge.MaxName)], "")}
}

func restartNotice(at time.Time) Notice {
	if at.IsZero() {
		return Notice{Topic: Restart, Lasting: true, Text: "The server restart was cancelled."}
	}
	return Notice{
		Topic: Restart, Lasting: true, Label: "The server restarts soon",
		Text: "The server restarts " + relativeTime(time.Until(at)) + ". You can come back right after that.",
	}
}

func audioNotice(faults bridge.AudioFaults) Notice {
	label := "Audio problem: "
	switch faults {
	case 0: // also after a mute, so the audio need not work
		return Notice{Topic: Audio, Lasting: true, Text: "The server no longer detects an audio problem."}
	case bridge.NotHeard:
		label += "the others cannot hear you"
	case bridge.NotHearing:
		label += "audio from others does not reach you"
	case bridge.NotConnected:
		label += "you have no media connection"
	default:
		label += "you cannot hear or be heard"
	}
	return Notice{Topic: Audio, Lasting: true, Label: label, Text: label + ". A firewall or VPN may be the cause. Join again, or try another network."}
}

func movedText(e bridge.SessionMoved) string {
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

func unplayableText(e bridge.Unplayable) string {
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
