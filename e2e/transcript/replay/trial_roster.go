package replay

import (
	"slices"

	"dragoman/dialects/transcript"
)

// roster finds the participants that a server announces although the script does not have them.
type roster struct {
	known     map[string]bool // IDs of the script's clients, and those in expected frames
	announced []announcement  // of unknown participants who have not left; at most maxWaiting
}

// announcement is the first frame that has shown a participant to a client.
type announcement struct {
	id, who string
	line    int
	frame   *receivedFrame
}

func (r *roster) addKnown(ids []string) {
	for _, id := range ids {
		r.known[id] = true
	}
	r.announced = slices.DeleteFunc(r.announced, func(a announcement) bool { return r.known[a.id] })
}

// updateRoster applies a received frame to the roster.
func (t *trial) updateRoster(e *trialConn, x *receivedFrame) {
	r := &t.roster
	own, announced := e.quirks.Roster(x.value)
	r.addKnown(own)
	if e.quirks.HangsUp(x.value) {
		values := scalars(x.value)
		r.announced = slices.DeleteFunc(r.announced, func(a announcement) bool { return a.who == e.who && values[transcript.KeyOf(a.id)] })
		return
	}
	untracked := e.c.ignored || t.meeting.isClient(x.value) || t.meeting != nil && markerKind(x.value) != ""
	if untracked || e.dialled.T == 0 && t.isIgnored(e, x) {
		return
	}
	for _, id := range announced {
		listed := slices.ContainsFunc(r.announced, func(a announcement) bool { return a.id == id && a.who == e.who })
		if !r.known[id] && !listed && len(r.announced) < maxWaiting {
			r.announced = append(r.announced, announcement{id, e.who, t.line(), x})
		}
	}
}

// reportExtraParticipants runs at the end, because a client may be announced before it receives its own ID.
func (t *trial) reportExtraParticipants() {
	for _, a := range t.roster.announced {
		t.addFinding(&transcript.Step{Who: a.who, Line: a.line}, Finding{
			Kind: transcript.Additional, Problem: ExtraParticipant, Frame: a.frame.name(), Got: a.frame.String(), frames: []*receivedFrame{a.frame},
		})
	}
}
