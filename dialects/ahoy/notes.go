package ahoy

import (
	"context"
	"regexp"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// The events in this file have no message in the protocol and are sent as chat messages, called notes (see
// docs/dialects/ahoy.md).

// onChanged updates a participant. Only changes of the name and of the raised hand are announced.
func (t *membership) onChanged(_ context.Context, e bridge.Changed) error {
	m := t.participants[e.P.ID]
	if m == nil {
		return nil
	}
	before := m.info()
	m.update(t, e.P) // the talking state is updated by Talking events instead
	if m == t.me {
		return nil
	}
	if m.cancelNameWait != nil && e.P.Name != "" {
		return t.announceDelayed(m)
	}
	if e.Changes&bridge.NameChanged != 0 && before.Name != e.P.Name {
		if err := t.sendNote(m, nameForNote(before.Name)+" is now known as "+nameForNote(e.P.Name)); err != nil {
			return err
		}
	}
	up, was := !e.P.Hand.IsZero(), before.Raised
	if e.Changes&bridge.HandChanged == 0 || up == was {
		return nil
	}
	if up {
		return t.sendNote(m, nameForNote(e.P.Name)+" raised their hand")
	}
	return t.sendNote(m, nameForNote(e.P.Name)+" lowered their hand")
}

// nameForNote returns name, or a placeholder if name is empty.
func nameForNote(name string) string {
	if name == "" {
		return "A participant"
	}
	return name
}

// noteSender returns the member and the name of the participant that caused a note. For an unknown participant it
// returns the client's own member and a placeholder name.
func (t *membership) noteSender(id bridge.ParticipantID) (*member, string) {
	if m := t.participants[id]; m != nil {
		return m, nameForNote(m.info().Name)
	}
	return t.me, nameForNote("")
}

// onRecording names the participant that has started a recording. A recording service is hidden.
func (t *membership) onRecording(_ context.Context, e bridge.Recording) error {
	if m := t.participants[e.By]; m != nil && e.On {
		return t.sendNote(m, nameForNote(m.info().Name)+" started recording this conference")
	}
	return nil
}

// onKnocked sends a note about a participant in the waiting room. A client that is itself moved to the waiting
// room is disconnected, and waits when it joins again.
func (t *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID == t.me.info().ID {
		return t.sendKickAndClose(0)
	}
	if e.Gone {
		return nil
	}
	return t.sendNote(t.me, nameForNote(e.P.Name)+" is waiting to be admitted")
}

func (t *membership) onMuteAsked(_ context.Context, e bridge.MuteAsked) error {
	m, name := t.noteSender(e.By)
	what := "microphone"
	if e.Track == bridge.Video {
		what = "camera"
	}
	return t.sendNote(m, name+" asks you to turn off your "+what)
}

// webUITransaction matches the transaction IDs of ahoy-ui. Those of ahoy-js contain a decimal point.
var webUITransaction = regexp.MustCompile(`^[0-9A-Za-z]{32}$`)

// showNotice sends a chat message from the server. Its sender joins for this one message, because ahoy-js drops
// messages of unknown members. ahoy-ui accepts them, and would add a line for each join and leave.
func (t *membership) showNotice(_ context.Context, n notice.Notice) error {
	if !t.s.cfg.Notes {
		return nil
	}
	message, err := wrapChat(n.Text)
	if err != nil {
		return err
	}
	m := t.syntheticMember(notice.NewSender(notice.ServerName))
	if !t.s.isWebUI {
		err = t.sendJoin(m)
	} else if n.Lasting {
		err = t.replaceMarker(n)
	}
	if err != nil {
		return err
	}
	if err := t.s.send("CHAT_MESSAGE_indication", &chatIndication{From: m.ref(), Message: message, Notice: true}); err != nil || t.s.isWebUI {
		return err
	}
	return t.sendLeave(m)
}

// replaceMarker shows a lasting notice as a member's name, because ahoy-ui hides its chat in a narrow window.
func (t *membership) replaceMarker(n notice.Notice) error {
	left, joined := t.markers.Replace(n)
	if left != nil {
		if err := t.sendLeave(t.syntheticMember(*left)); err != nil {
			return err
		}
	}
	if joined == nil {
		return nil
	}
	m := t.syntheticMember(*joined)
	if err := t.sendJoin(m); err != nil {
		return err
	}
	// ahoy-ui cannot request the room's media while it has a member without a MEDIA_indication.
	audio, video := m.tracks(noMedia())
	return t.s.send("MEDIA_indication", &mediaIndication{Member: m.ref(), Audio: audio, Video: video})
}

func (t *membership) syntheticMember(p bridge.Participant) *member {
	m := &member{lastSent: noMedia()}
	m.update(t, p)
	return m
}

// failureNoteGap is the minimum time between two notes about failures. One request can fail for every member of a
// conference.
const failureNoteGap = time.Second

// noteFailure sends a note that a request has failed after its 200 response. The protocol has no message for that.
func (t *membership) noteFailure(what string, cause error) error {
	if !dialects.IsServerFailure(cause) {
		return nil
	}
	t.s.c.Refused()
	if time.Since(t.lastFailure) < failureNoteGap {
		return nil
	}
	t.lastFailure = time.Now()
	return t.sendNote(t.me, what+": "+bridge.MessageOf(cause))
}
