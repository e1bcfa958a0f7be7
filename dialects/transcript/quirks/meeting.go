package quirks

import (
	"cmp"
	"crypto/sha1"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"
)

// meetingRules describes a dialect's part in the transcript of a meeting. Lists are space-separated.
type meetingRules struct {
	reduce     func(v *View, m map[string]any) []any // see View.Receive
	requestID  func(m map[string]any) string         // of a request or its response; may be nil
	says       func(m map[string]any) (text string, private bool)
	answer     func(m map[string]any, sdp func(offer string) string) any // see Answer; may be nil
	keepAlive  func(token string) any                                    // see View.KeepAlive; may be nil
	subscribes func(m map[string]any) bool                               // finds the routine requests that their name does not show; may be nil

	automatic string // requests that depend on the network or on time, and are not recorded
	routine   string // requests that a client sends without its user
	unchecked string // requests whose result depends on timing
	logins    string // keys of the secrets that identify an account
	polls     string // requests that a replay repeats while it waits for a state
}

// ForMeeting is Of for the transcript of a meeting, whose steps expect the messages of a View.
func ForMeeting(name string) *Dialect {
	d := Of(name)
	d.inMeeting, d.noise, d.once, d.quiet = true, nil, nil, nil
	members := indexByKey(map[Sort]string{Chosen: "name title livekit.room", Given: "id chat.from", Plain: "chat.text"})
	maps.Copy(members, d.members)
	d.members = members
	return d
}

// viewFrame classifies the messages that a View has in all dialects.
func (d *Dialect) viewFrame(m map[string]any) (f Frame, ok bool) {
	switch kind := at(m, "state"); {
	case !d.inMeeting:
	case kind != "":
		return Frame{Kind: kind, Name: strings.TrimSpace(kind + " " + at(m, "name")), State: kind + " " + at(m, "id")}, true
	case ExpectedNotice(m) != "":
		return Frame{Kind: "notice", Name: ExpectedNotice(m)}, true
	case m["chat"] != nil:
		return Frame{Kind: "chat " + at(m, "chat", "text"), Name: "chat"}, true
	}
	return f, false
}

// Says returns the text of a client's chat message, or "".
func (d *Dialect) Says(v any) (text string, private bool) {
	m, ok := v.(map[string]any)
	if !ok || d.meeting.says == nil {
		return "", false
	}
	text, private = d.meeting.says(m)
	return strings.TrimSpace(text), private
}

// IsRoutine reports whether a client sends a request by itself, such as a subscription.
func (d *Dialect) IsRoutine(v any) bool {
	m, _ := v.(map[string]any)
	return listed(d.meeting.routine, d.Action(v)) || d.IsPoll(v) || d.meeting.subscribes != nil && d.meeting.subscribes(m)
}

// IsPoll reports whether a request only reads state that the server may not announce.
func (d *Dialect) IsPoll(v any) bool { return listed(d.meeting.polls, d.Action(v)) }

// Answer returns a client's response to the server's offer of other participants' media, or nil for another message.
// The number of these offers depends on timing, so a replay answers them as they arrive. sdp creates the SDP answer.
func (d *Dialect) Answer(v any, sdp func(offer string) string) any {
	m, ok := v.(map[string]any)
	if !ok || d.meeting.answer == nil {
		return nil
	}
	return d.meeting.answer(m, sdp)
}

// IsSelfChosen reports whether a secret is a random value of the client, for which any other will do.
func IsSelfChosen(key string) bool { return listed("key visit attendancekey", normalizeKey(key)) }

// K3KID returns the UUID that k3k has for a named room. kind is "room" or "invite".
func K3KID(kind, room string) string {
	const urlNamespace = "\x6b\xa7\xb8\x11\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8" // RFC 9562
	id := sha1.Sum([]byte(urlNamespace + "dragoman:" + kind + "/" + room))
	id[6], id[8] = id[6]&0x0f|0x50, id[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
}

// IsInvitation reports whether a secret under a key is an invitation code.
func IsInvitation(key string) bool { return listed("invite invitation invitecode", normalizeKey(key)) }

// IsLogin reports whether a secret under a key identifies an account.
func (d *Dialect) IsLogin(key string) bool { return listed(d.meeting.logins, key) }

// ExpectedNotice returns the kind of notice that a pattern expects as a chat message or as a participant's name, or "".
func ExpectedNotice(pattern any) string {
	m, _ := pattern.(map[string]any)
	return cmp.Or(at(m, "chat", "text", "$notice"), at(m, "name", "$notice"))
}

// clockActions maps the requests that start or stop a clock to its name.
var clockActions = map[string]string{
	"startPoll": "poll", "stopPoll": "poll", "polls/start": "poll", "polls/finish": "poll",
	"startTimer": "timer", "stopTimer": "timer", "timer/start": "timer", "timer/stop": "timer",
	"openBreakouts": "breakouts", "closeBreakouts": "breakouts", "breakout/start": "breakouts", "breakout/stop": "breakouts",
}

// Clock returns the name of the clock that a request starts or stops, or "". The duration is 0 unless the clock will expire.
func (d *Dialect) Clock(v any) (name string, duration time.Duration) {
	m, _ := v.(map[string]any)
	if name = clockActions[d.Action(v)]; name != "" {
		duration, _ = time.ParseDuration(cmp.Or(at(m, "seconds"), at(m, "payload", "duration")) + "s") // 0 without a number
	}
	return name, duration
}

// Votes reports whether a request is a vote outside the chat.
func (d *Dialect) Votes(v any) bool { return listed("vote polls/vote", d.Action(v)) }

// StopsPoll reports whether a request ends a poll.
func (d *Dialect) StopsPoll(v any) bool { return listed("stopPoll polls/finish", d.Action(v)) }

var widening = regexp.MustCompile(`(?i)admit|accept|enter|wait|breakout|assign|visit|move|promote|role|grant|shareChat`)

// MayAdmit reports whether a request may let a participant read further chat, usually by moving it to another room.
func (d *Dialect) MayAdmit(v any) bool { return widening.MatchString(d.Action(v)) }

// StartsWaiting reports whether the frame puts the meeting view or a k3k client into the waiting room.
func (f Frame) StartsWaiting() bool { return listed("waiting moderation/in_waiting_room", f.Name) }

// Moderates reports whether a View's message shows a participant as a moderator, in the meeting view, Ahoy or k3k.
func Moderates(v any) bool {
	m, _ := v.(map[string]any)
	return child(m, "is")["moderator"] == true || at(m, "is", "control", "role") == "moderator"
}
