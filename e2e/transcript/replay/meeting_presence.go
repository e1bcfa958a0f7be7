package replay

import (
	"context"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// showsLeaver reports whether a step concerns a participant who had disconnected before the client connected, and whose leave
// the server was still executing. A replay waits for that leave, so its client may never see the participant.
func (t *trial) showsLeaver(e *trialConn, s *transcript.Step) bool {
	id := idVariable(s)
	if id == "" || s.T-e.dialled.T > mediaTime || e.facts.Has("participant", lkview.Text(resolve(s.Msg.V, t.vars), "id")) {
		return false
	}
	return slices.ContainsFunc(t.script.Steps, func(removal transcript.Step) bool {
		isSoon := removal.Who == e.who && removal.T >= s.T && removal.T-e.dialled.T < mediaTime
		removes := isSoon && lkview.Flag(removal.Msg.V, "gone") && idVariable(&removal) == id
		return removes && t.hasClosedBefore(lkview.Text(resolve(removal.Msg.V, t.vars), "name"), e.dialled)
	})
}

// hasSubjectLeft reports whether a step expects an update of a participant who has just left, and the client has
// the removal instead. The client's recording may have ended between the two.
func (t *trial) hasSubjectLeft(e *trialConn, s *transcript.Step) bool {
	pattern := resolve(s.Msg.V, t.vars)
	subject := e.quirks.Frame(pattern).State
	isRemoval := func(x *receivedFrame) bool { return x.State == subject && lkview.Flag(x.value, "gone") }
	isUpdate := subject != "" && !lkview.Flag(pattern, "gone")
	isRecentLeave := func(own transcript.Step) bool {
		return s.T-own.T < mediaTime && t.isFinalClose(&own) && transcript.ParticipantOf(own.Who) == participantIn(e, pattern)
	}
	continuesRecording := func(later transcript.Step) bool { return later.Who == s.Who && later.T-s.T > mediaTime }
	return isUpdate && slices.ContainsFunc(e.waiting, isRemoval) && slices.ContainsFunc(t.script.Steps[:t.at], isRecentLeave) &&
		!slices.ContainsFunc(t.script.Steps[t.at:], continuesRecording)
}

// isFinalClose reports whether a step closes a connection without a grace period. A LiveKit client must have sent a leave.
func (t *trial) isFinalClose(s *transcript.Step) bool {
	return s.Do == "close" && !s.Abrupt && (t.meeting.dialects[s.Who] != "livekit" || t.hasLeft(s.Who))
}

func (t *trial) hasClosedBefore(name string, dial *transcript.Step) bool {
	return slices.ContainsFunc(t.script.Steps[:t.at], func(s transcript.Step) bool {
		return s.Do == "close" && transcript.ParticipantOf(s.Who) == name && dial.T-s.T < mediaTime
	})
}

func (e *trialConn) isLeave(msg any) bool {
	return strings.Contains(strings.ToLower(e.quirks.Action(msg)), "leave")
}

// awaitLastStreams delays a client's leave until the others know the streams whose announcements have crossed it in the
// recording. Otherwise the leave could overtake the first packet, and the server would never announce those streams.
func (t *trial) awaitLastStreams(ctx context.Context, e *trialConn, s *transcript.Step) {
	leaves := s.Do == "close" && !e.left || s.Dir == ">" && e.isLeave(s.Msg.V)
	if !leaves {
		return
	}
	name := transcript.ParticipantOf(s.Who)
	for i := t.at + 1; i < len(t.script.Steps) && t.script.Steps[i].T-s.T < mediaTime; i++ {
		next := &t.script.Steps[i]
		if next.Who != s.Who && t.isDeliberate(next) {
			return // later streams may depend on that action
		}
		if viewer := t.trialConns[next.Who]; viewer != e && t.announcesStreamOf(name, viewer, next) {
			t.await(ctx, viewer, milliseconds(raceTime), func() bool { return t.findMatch(viewer, next, 0) >= 0 })
		}
	}
}

// announcesStreamOf reports whether a step expects a new stream of a participant. viewer may be nil.
func (t *trial) announcesStreamOf(name string, viewer *trialConn, s *transcript.Step) bool {
	state, _ := resolve(s.Msg.V, t.vars).(map[string]any)
	isNew := state["state"] != nil && state["gone"] == nil && lkview.Text(state, "id") == ""
	return viewer != nil && isNew && state["state"] != "participant" && participantIn(viewer, state) == name
}

// precedesReload reports whether a message announces an entity that has ended with its owner's earlier connection, while
// the step's entity outlasts the reload. A brief visit can have a stream in this run and none in the recording.
func (t *trial) precedesReload(s *transcript.Step, x *receivedFrame) bool {
	if t.trialConns[s.Who].facts.Has(lkview.Text(x.value, "state"), lkview.Text(x.value, "id")) {
		return false
	}
	for who, owner := range t.trialConns {
		reloaded := transcript.ParticipantOf(who) == lkview.Text(x.value, "name") && owner.dialled.Resumes == "" && x.At.Before(owner.opened)
		if reloaded && !t.isRemovedBefore(s, max(s.T+overlapTime, owner.dialled.T+mediaTime)) {
			return true
		}
	}
	return false
}

// isRemovedBefore reports whether a step's entity ends before a recorded time.
func (t *trial) isRemovedBefore(s *transcript.Step, recorded float64) bool {
	return slices.ContainsFunc(t.script.Steps, func(removal transcript.Step) bool {
		return removal.Who == s.Who && removal.T < recorded && lkview.Flag(removal.Msg.V, "gone") && idVariable(&removal) == idVariable(s)
	})
}

// idVariable returns the variable that holds the ID of the entity whose state a step expects, or "".
func idVariable(s *transcript.Step) string {
	state, _ := s.Msg.V.(map[string]any)
	return lkview.Text(state["id"], "$ref") + lkview.Text(state["id"], "$cap")
}
