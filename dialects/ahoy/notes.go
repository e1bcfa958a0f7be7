package ahoy

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// What follows has no message in the protocol and is told as a chat line
// ("noted" in README.md).

// changed updates a participant. Only changes of hand and name are announced.
func (t *seat) changed(_ context.Context, e bridge.Changed) error {
	m := t.people[e.P.ID]
	if m == nil {
		return nil
	}
	before := m.who()
	m.take(t, e.P) // but for whether it talks: Talking tells that
	if m == t.me {
		return nil
	}
	if m.unnamed != nil && e.P.Name != "" {
		return t.introduce(m)
	}
	if e.Changes&bridge.NameChanged != 0 && before.Name != e.P.Name {
		if err := t.note(m, nameOrSomebody(before.Name)+" is now called "+nameOrSomebody(e.P.Name)); err != nil {
			return err
		}
	}
	up, was := !e.P.Hand.IsZero(), before.Raised
	if e.Changes&bridge.HandChanged == 0 || up == was {
		return nil
	}
	if up {
		return t.note(m, nameOrSomebody(e.P.Name)+" raises a hand")
	}
	return t.note(m, nameOrSomebody(e.P.Name)+" lowers the hand")
}

// nameOrSomebody is a name for a sentence.
func nameOrSomebody(name string) string {
	if name == "" {
		return "Somebody"
	}
	return name
}

// person returns who did something, for a note; oneself when that is not known.
func (t *seat) person(id bridge.ParticipantID) (*member, string) {
	if m := t.people[id]; m != nil {
		return m, nameOrSomebody(m.who().Name)
	}
	return t.me, nameOrSomebody("")
}

func (t *seat) recording(_ context.Context, e bridge.Recording) error {
	m, name := t.person(e.By)
	if e.On {
		return t.note(m, name+" records this conference")
	}
	return t.note(m, "The recording has ended")
}

// knocked notes who is waiting. A client that is itself sent to the waiting room is disconnected,
// and waits when it joins again.
func (t *seat) knocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID == t.me.who().ID {
		return t.over(0)
	}
	if e.Gone {
		return nil
	}
	return t.note(t.me, nameOrSomebody(e.P.Name)+" waits to be let in")
}

func (t *seat) muteAsked(_ context.Context, e bridge.MuteAsked) error {
	m, name := t.person(e.By)
	what := "microphone"
	if e.Track == bridge.Video {
		what = "camera"
	}
	return t.note(m, name+" asks you to switch off your "+what)
}

func (t *seat) invited(_ context.Context, e bridge.Invited) error {
	m, name := t.person(e.By)
	return t.note(m, name+" asks you to join "+string(e.Room))
}

// restarting announces a restart from a member that joins for this one message, because some
// clients drop messages of unknown members.
func (t *seat) restarting(_ context.Context, e bridge.Restarting) error {
	if !t.s.cfg.Notes {
		return nil
	}
	message, err := wrap(dialects.RestartNotice(e))
	if err != nil {
		return err
	}
	m := &member{told: none()}
	m.take(t, dialects.RestartAnnouncer(dialects.ServerName))
	if err := t.welcomeMember(m); err != nil {
		return err
	}
	if err := t.s.say("CHAT_MESSAGE_indication", &chatIndication{From: m.ref(), Message: message, Notice: true}); err != nil {
		return err
	}
	return t.farewell(m)
}

// failureNoteGap is the shortest time between two notes about failures. One request can fail for
// every member of a conference.
const failureNoteGap = time.Second

// noteFailure reports that the work behind a confirmed request has failed. The protocol has no
// message for that.
func (t *seat) noteFailure(what string, cause error) error {
	if !dialects.IsServerFailure(cause) {
		return nil
	}
	t.s.c.Refused()
	if time.Since(t.lastFailure) < failureNoteGap {
		return nil
	}
	t.lastFailure = time.Now()
	return t.note(t.me, what+": "+bridge.MessageOf(cause))
}
