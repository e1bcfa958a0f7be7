package dialects

import (
	"fmt"
	"math"
	"time"

	"dragoman/bridge"
)

// What the server itself is called where it says something to people.
const (
	ServerName    = "Server"
	ServerDialect = "server" // the dialect of a Herald, which no client speaks
)

// RestartSoon is the name of a Herald for clients that show names only. It stays true.
const RestartSoon = "The server restarts soon"

// RestartAnnouncer is a participant who is in no room. By it clients are told what the server has
// to say: most of them show only what people say whom they know.
func RestartAnnouncer(name string) bridge.Participant {
	return bridge.Participant{ID: bridge.NewParticipantID(), Name: name, Dialect: ServerDialect, Joined: time.Now()}
}

// RestartNotice says to people what a Restarting says.
func RestartNotice(e bridge.Restarting) string {
	if e.At.IsZero() {
		return "The server stays after all."
	}
	return "The server restarts " + in(time.Until(e.At)) + ". You can come back right after that."
}

// in says when something is, as exactly as people care.
func in(d time.Duration) string {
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
