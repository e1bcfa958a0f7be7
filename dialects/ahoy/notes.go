package ahoy

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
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

func (t *membership) onRecording(_ context.Context, e bridge.Recording) error {
	m, name := t.noteSender(e.By)
	if e.On {
		return t.sendNote(m, name+" started recording this conference")
	}
	return t.sendNote(m, "The recording has ended")
}

// showRecordingNotice adds the user's choices to the note of onRecording.
func (t *membership) showRecordingNotice(_ context.Context, n dialects.RecordingNotice) error {
	if n.Topic == dialects.RecordingStopped {
		return nil
	}
	return t.sendNotice(n.Text)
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

func (t *membership) onInvited(_ context.Context, e bridge.Invited) error {
	m, name := t.noteSender(e.By)
	return t.sendNote(m, name+" asks you to join "+string(e.Room))
}

func (t *membership) onRestarting(_ context.Context, e bridge.Restarting) error {
	return t.sendNotice(dialects.RestartNotice(e))
}

func (t *membership) onUnplayable(_ context.Context, e bridge.Unplayable) error {
	return t.sendNotice(dialects.UnplayableNotice(e))
}

func (t *membership) onChatGap(context.Context, bridge.ChatGap) error {
	return t.sendNotice(dialects.ChatGapNotice)
}

func (t *membership) onSessionMoved(_ context.Context, e bridge.SessionMoved) error {
	return t.sendNotice(dialects.MovedNotice(e))
}

func (t *membership) onMoveFailed(_ context.Context, e bridge.MoveFailed) error {
	return t.sendNotice(dialects.MoveFailedNotice(e))
}

// sendNotice sends a chat message from the server. The sender is a fake member that joins for this one message,
// because some clients drop messages of unknown members.
func (t *membership) sendNotice(text string) error {
	if !t.s.cfg.Notes {
		return nil
	}
	message, err := wrapChat(text)
	if err != nil {
		return err
	}
	m := &member{lastSent: noMedia()}
	m.update(t, dialects.RestartAnnouncer(dialects.ServerName))
	if err := t.sendJoin(m); err != nil {
		return err
	}
	if err := t.s.send("CHAT_MESSAGE_indication", &chatIndication{From: m.ref(), Message: message, Notice: true}); err != nil {
		return err
	}
	return t.sendLeave(m)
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
