package replay

import (
	"cmp"
	"context"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// A replayed client starts its media faster than a browser, so a server may skip the states that were replaced within
// this recorded time.
const transientTime = 15_000 // ms

// raceTime is the recorded time within which the actions of different users count as concurrent.
const raceTime = 3000 // ms

// overlapTime is the recorded time within which the server may still be executing a request.
const overlapTime = 100 // ms

// expectFact waits for a message of the client's quirks.View.
func (t *trial) expectFact(ctx context.Context, e *trialConn, s *transcript.Step) {
	pattern := resolve(s.Msg.V, t.vars)
	switch want, partner := e.quirks.Frame(pattern), quirks.CallPartner(pattern, "Answer"); {
	case s.T == 0:
		t.expectWritten(ctx, e, s, want)
	case e.c.ignored || e.left && !want.IsResponse() && t.findMatch(e, s, 0) < 0: // the event has crossed the client's leave
	case e.view != nil && quirks.AsksToReconnect(pattern) && t.findMatch(e, s, 0) < 0:
		leave := map[string]any{"leave": map[string]any{}} // the others see the same
		e.view.Send(leave)
		t.recordResult(s, t.sendAll(e, []any{leave}))
	case partner != "":
		t.expectAnswer(ctx, e, s, partner)
	case t.missesPublisher(e, pattern): // the subscription has raced with the end of its stream
		t.flush(ctx, e)
		e.ignorePatterns = append(e.ignorePatterns, s.Msg.V)
		e.waiting = slices.DeleteFunc(e.waiting, func(x *receivedFrame) bool { return x.Kind == want.Kind })
	case want.IsResponse():
		t.checkAdmission(ctx, e, s)
		t.expectKind(ctx, e, s, want.Kind)
	default:
		t.expectEvent(ctx, e, s, want)
	}
}

// expectWritten is expectFact for a manually written step, which no race of the recording excuses.
func (t *trial) expectWritten(ctx context.Context, e *trialConn, s *transcript.Step, want quirks.Frame) {
	within := t.timeout(s, want.Kind)
	t.await(ctx, e, within, func() bool { return t.findMatch(e, s, 0) >= 0 || t.hasState(e, s, want.State) })
	found := t.findMatch(e, s, 0)
	if t.checked = found < 0 && t.hasState(e, s, want.State); !t.checked {
		t.consumeOrReport(e, s, found, want.State, within)
	}
}

// hasState reports whether the latest state of a subject is the one that a step expects.
func (t *trial) hasState(e *trialConn, s *transcript.Step, subject string) bool {
	isNewer := func(x *receivedFrame) bool { return x.State == subject }
	current := e.states[subject]
	return current != nil && !slices.ContainsFunc(e.waiting, isNewer) && !hasMajorDiff(t.compare(s, current))
}

// consumeOrReport consumes the message at the index found. If that is -1, it reports the closest message, or a missing one.
func (t *trial) consumeOrReport(e *trialConn, s *transcript.Step, found int, subject string, waited time.Duration) {
	if found < 0 {
		found = t.findDiffering(e, s, subject)
	}
	if found < 0 {
		t.reportMissing(e, s, waited)
	} else {
		t.consumeFact(e, s, found)
	}
}

// expectEvent is expectFact for a state, a chat message or another event.
func (t *trial) expectEvent(ctx context.Context, e *trialConn, s *transcript.Step, want quirks.Frame) {
	switch {
	case t.isRacedReply(s), t.showsLeaver(e, s), t.hasCrossedLoss(e, s):
		t.acceptIfSent(ctx, e, s, shortTimeout)
	case t.showsLostName(e, s):
	case t.findMatch(e, s, 0) >= 0 || !t.keepsState(e, want.State):
		t.awaitFact(ctx, e, s, want)
	case t.isRenewal(s):
		t.acceptIfSent(ctx, e, s, shortTimeout)
	case t.precedesSubscription(e, s):
		t.acceptIfSent(ctx, e, s, milliseconds(detectionTime))
	default:
		t.checked = !hasMajorDiff(t.compare(s, e.states[want.State]))
	}
}

// missesPublisher reports whether the current step expects the refusal of a subscription to a stream that has ended.
func (t *trial) missesPublisher(e *trialConn, response any) bool {
	return quirks.MissesPublisher(response) || quirks.Refuses(response) && slices.ContainsFunc(t.script.Steps[:t.at], func(s transcript.Step) bool {
		return s.Who == e.who && quirks.MissesParty(s.Msg.V, response)
	})
}

// hasCrossedLoss reports whether a resumed client expects a chat message that was sent just before it lost its connection.
// The server may have written the message to either connection.
func (t *trial) hasCrossedLoss(e *trialConn, s *transcript.Step) bool {
	for _, line := range t.meeting.said[e.quirks.Chat(resolve(s.Msg.V, t.vars))] {
		steps := t.script.Steps[line.step:t.at]
		for i := 1; i < len(steps) && steps[i].T-steps[0].T < overlapTime; i++ {
			if strings.HasPrefix(steps[i].Do, "close") && steps[i].Who == e.dialled.Resumes {
				return true
			}
		}
	}
	return false
}

// isRenewal reports whether the current step expects the end of a stream whose owner has just switched a device. The server
// then announces the stream again, and an earlier subscription would lack the new track.
func (t *trial) isRenewal(s *transcript.Step) bool {
	owner := lkview.Text(resolve(s.Msg.V, t.vars), "name")
	return lkview.Flag(s.Msg.V, "gone") && slices.ContainsFunc(t.script.Steps[:t.at], func(o transcript.Step) bool {
		return o.Publish != "" && s.T-o.T < overlapTime && transcript.ParticipantOf(o.Who) == owner
	})
}

// isRacedReply reports whether the current step expects the first notice after a chat command that raced with another
// client's request. The server may have executed the two in either order, and the kind of the reply depends on that.
func (t *trial) isRacedReply(s *transcript.Step) bool {
	if quirks.ExpectedNotice(s.Msg.V) == "" || showsResult(s) {
		return false
	}
	steps := t.script.Steps[:t.at]
	for i := t.at - 1; i >= 0 && s.T-steps[i].T < raceTime; i-- {
		switch own := &steps[i]; {
		case own.Who != s.Who, showsResult(own):
		case quirks.ExpectedNotice(own.Msg.V) != "":
			return false
		case strings.HasPrefix(t.textOf(own), "/"):
			return slices.ContainsFunc(steps, func(other transcript.Step) bool {
				return other.Who != s.Who && other.Dir == ">" && t.racesCommand(&other, own, s)
			})
		}
	}
	return false
}

func (t *trial) racesCommand(request, command, reply *transcript.Step) bool {
	gap := math.Abs(request.T - command.T)
	endsVoting := gap < raceTime && refusesChatVote(reply.Msg.V) && t.quirksOf(request.Who).StopsPoll(request.Msg.V)
	return endsVoting || gap < overlapTime && t.isDeliberate(request)
}

// acceptIfSent consumes a step's message if it arrives soon.
func (t *trial) acceptIfSent(ctx context.Context, e *trialConn, s *transcript.Step, within time.Duration) {
	if t.await(ctx, e, within, func() bool { return t.findMatch(e, s, 0) >= 0 }) {
		t.consumeFact(e, s, t.findMatch(e, s, 0))
	}
}

func (t *trial) awaitFact(ctx context.Context, e *trialConn, s *transcript.Step, want quirks.Frame) {
	kind, _, _ := strings.Cut(want.Kind, " ")
	kind = t.meeting.dialects[e.who] + " " + kind
	within, later := t.timeout(s, kind)+t.meeting.untilExpiry(s), t.laterStates(s)
	found, seen := -1, -1
	unsettled, needed := t.isUnsettled(e, s)
	holds := func() bool {
		if seen == e.count {
			return t.isPointlessWithoutMessage(e, s)
		}
		found, seen = t.findMatch(e, s, 0), e.count
		return found >= 0 || t.isPointless(e, s, later, unsettled && !needed)
	}
	arrived := t.awaitState(ctx, e, s, within, holds)
	tolerated := e.replaced || found < 0 && (unsettled || t.precedesCall(e, s)) && t.differsInMedia(e, s)
	unmatched := found < 0 && !tolerated
	if unmatched && (!arrived || t.isJoinRefused(e)) {
		t.missingKinds[kind] = true
		t.consumeOrReport(e, s, -1, want.State, within)
	} else if found >= 0 {
		t.consumeFact(e, s, found)
	}
}

// isPointless reports whether a step's message will not arrive any more. anyMedia accepts a state with other media.
func (t *trial) isPointless(e *trialConn, s *transcript.Step, later []*transcript.Step, anyMedia bool) bool {
	return t.skipsTo(e, later) || t.hasSenderGone(e, s) || t.hasSubjectLeft(e, s) || anyMedia && t.differsInMedia(e, s) || t.isJoinRefused(e)
}

// isPointlessWithoutMessage is isPointless for the conditions that can change while the client's view yields no message.
func (t *trial) isPointlessWithoutMessage(e *trialConn, s *transcript.Step) bool {
	return t.hasMissedGhost(e, s) || t.awaitsCall(e, s) || t.hasPublisherStoppedFirst(e, s)
}

// hasSenderGone reports whether a call or a chat message has lost a race with a move or a removal. The recording
// has that departure right after the step. For a call, it may also be just before. The client's own call to that
// participant is then void.
func (t *trial) hasSenderGone(e *trialConn, s *transcript.Step) bool {
	pattern, _ := resolve(s.Msg.V, t.vars).(map[string]any)
	partner := cmp.Or(quirks.CallPartner(pattern, "Answer"), quirks.CallPartner(pattern, "Offer"))
	from := cmp.Or(partner, lkview.Text(pattern["chat"], "from"))
	if from == "" || e.facts.Has("participant", from) {
		return false
	}
	first := t.at
	for partner != "" && first > 0 && s.T-t.script.Steps[first-1].T < overlapTime {
		first--
	}
	for i := first; i < len(t.script.Steps) && t.script.Steps[i].T-s.T < raceTime; i++ {
		next := &t.script.Steps[i]
		if next.Who == s.Who && lkview.Flag(next.Msg.V, "gone") && lkview.Text(resolve(next.Msg.V, t.vars), "id") == from {
			e.offers = slices.DeleteFunc(e.offers, func(o sentOffer) bool { return o.peer == e.calls[partner].Name })
			return partner != "" || e.facts.NameOf(from) != ""
		}
	}
	return false
}

func (t *trial) isJoinRefused(e *trialConn) bool { return len(e.states) == 0 && t.findRefusal(e) >= 0 }

// consumeFact consumes a message, and the earlier states that it replaces.
func (t *trial) consumeFact(e *trialConn, s *transcript.Step, i int) {
	x := e.waiting[i]
	t.consumeFrame(e, s, i)
	if x.State != "" {
		e.states[x.State], e.joinedAt = x, cmp.Or(e.joinedAt, s.T)
		if e.quirks.HangsUp(x.value) {
			t.meeting.departed[lkview.Text(x.value, "name")] = true
		}
		e.waiting = slices.DeleteFunc(e.waiting, func(old *receivedFrame) bool { return old.State == x.State && old.n < x.n })
	}
}

// keepsState reports whether a subject has the state of the current step, or one to which the recording returns without
// a user's action. The states in between were then caused by the network, or by a race.
func (t *trial) keepsState(e *trialConn, subject string) bool {
	current, first := e.states[subject], &t.script.Steps[t.at]
	if current == nil {
		return false
	}
	name := participantIn(e, current.value)
	for i := t.at; i < len(t.script.Steps); i++ {
		s := &t.script.Steps[i]
		unrelated := t.meeting.dialects[name] != "" && s.T-first.T < raceTime && !t.concerns(s, name)
		if t.isDeliberate(s) && !unrelated || t.meeting.expiresBetween(first, s) {
			break
		}
		if s.Who == e.who && subjectOf(s.Msg.V) == subjectOf(first.Msg.V) && !hasMajorDiff(t.compare(s, current)) {
			return true
		}
	}
	return false
}

// isExplainedDeparture reports whether the unexpected removal of a participant is harmless: the participant has
// only delivered a notice, has returned, or has indeed left, and the client's recording ended before the news.
func (t *trial) isExplainedDeparture(e *trialConn, x *receivedFrame) bool {
	if t.meeting == nil || x.State == "" {
		return slices.ContainsFunc(e.waiting, func(y *receivedFrame) bool { return quirks.EndsNotice(x.value, y.value) })
	}
	if kind := markerKind(x.value); kind != "" && !transcript.IsStateLabel(kind) {
		return true
	}
	returns := slices.ContainsFunc(e.waiting, func(y *receivedFrame) bool { return y.State == x.State && y.n > x.n })
	return returns || e.states[x.State] == nil || t.meeting.departed[strings.TrimSuffix(lkview.Text(x.value, "name"), screenSuffix)]
}

// skipsTo reports whether one of the later states has arrived. It captures that state's IDs, which the next steps may send.
func (t *trial) skipsTo(e *trialConn, later []*transcript.Step) bool {
	for _, s := range later {
		if i := t.findMatch(e, s, 0); i >= 0 {
			transcript.MatchAndBind(s.Msg.V, e.waiting[i].value, t.vars, e.waiting[i].At)
			return true
		}
	}
	return false
}

// laterStates returns the steps that soon replace the state which a step expects.
func (t *trial) laterStates(s *transcript.Step) (later []*transcript.Step) {
	subject := subjectOf(s.Msg.V)
	for i := t.at + 1; subject != "" && i < len(t.script.Steps) && t.script.Steps[i].T-s.T < transientTime; i++ {
		next := &t.script.Steps[i]
		sameSubject := next.Who == s.Who && subjectOf(next.Msg.V) == subject && !t.meeting.expiresBetween(s, next)
		brief := next.T-s.T < mediaTime || lkview.Text(s.Msg.V, "state") == "elsewhere" && next.T-s.T < raceTime // moves have no order
		if sameSubject && (!lkview.Flag(next.Msg.V, "gone") || brief) {
			later = append(later, next)
		}
	}
	return later
}

// subjectOf identifies the entity whose state a pattern expects, even before its ID is captured. It is "" for other patterns.
func subjectOf(pattern any) string {
	m, _ := pattern.(map[string]any)
	if m["state"] == nil {
		return ""
	}
	return transcript.Stringify(m["state"]) + strings.Replace(transcript.Stringify(m["id"]), "$cap", "$ref", 1)
}

// findDiffering returns the index of the latest state of a subject, or else of the closest message, or -1.
func (t *trial) findDiffering(e *trialConn, s *transcript.Step, subject string) int {
	for i, x := range slices.Backward(e.waiting) {
		if subject != "" && x.State == subject {
			return i
		}
	}
	i := t.findClosest(e, s)
	if i >= 0 && e.states[e.waiting[i].State] != nil {
		return -1 // the state of another entity
	}
	return i
}

// isUnsettled reports whether the media in a step's state depended on timing: the client had the state only briefly, and
// it is either the first one, or that of a Spreed client, whose media the server detects anew after each change of calls.
// needed means that the client may have subscribed because of the state.
func (t *trial) isUnsettled(e *trialConn, s *transcript.Step) (unsettled, needed bool) {
	pattern, subject := resolve(s.Msg.V, t.vars), subjectOf(s.Msg.V)
	isFirst := e.states[e.quirks.Frame(pattern).State] == nil
	if subject == "" || !isFirst && t.meeting.dialects[participantIn(e, pattern)] != "spreed" {
		return false, false
	}
	subscribes := !slices.Contains([]string{quirks.Lobby, "spreed"}, e.dialled.Dialect)
	for i := t.at + 1; i < len(t.script.Steps) && t.script.Steps[i].T-s.T < raceTime; i++ {
		switch next := &t.script.Steps[i]; {
		case next.Who != s.Who:
		case strings.HasPrefix(next.Do, "close") || subjectOf(next.Msg.V) == subject:
			return true, needed
		case next.Dir == ">":
			needed = needed || subscribes && e.quirks.IsRoutine(next.Msg.V)
		}
	}
	return t.followsNewCall(s, participantIn(e, pattern)), needed
}

// followsNewCall reports whether a Spreed client has just unmuted and then called. The tap also records an unmute
// when a move ends the client's calls, although the others may still see the client as muted.
func (t *trial) followsNewCall(s *transcript.Step, name string) bool {
	called := false
	for i := t.at - 1; i >= 0; i-- {
		switch own := &t.script.Steps[i]; {
		case transcript.ParticipantOf(own.Who) != name:
		case own.T == 0 || s.T-own.T > detectionTime:
			return false
		case own.Publish != "":
			return called && own.Publish == "microphone"
		case own.Dir == ">":
			called = called || quirks.CallPartner(t.preview(own), "Offer") != ""
		}
	}
	return false
}

// precedesCall reports whether a step expects the state of a Spreed client that is about to call. If a move has ended its
// earlier calls, the server may know its media only from the new one.
func (t *trial) precedesCall(e *trialConn, s *transcript.Step) bool {
	name := participantIn(e, resolve(s.Msg.V, t.vars))
	return slices.ContainsFunc(t.script.Steps[t.at:], func(next transcript.Step) bool {
		isOwn := next.Dir == ">" && next.T-s.T < mediaTime && transcript.ParticipantOf(next.Who) == name
		return isOwn && quirks.CallPartner(t.preview(&next), "Offer") != ""
	})
}

// awaitsCall reports whether a state lacks only media that the server will not detect before the next call.
func (t *trial) awaitsCall(e *trialConn, s *transcript.Step) bool {
	return time.Since(t.meeting.acted) > milliseconds(detectionTime) && t.precedesCall(e, s) && t.differsInMedia(e, s)
}

var mediaPath = regexp.MustCompile(`(?i)audio|video|media|tracks|publi|webrtc|eClientCapabilities`)

// differsInMedia reports whether the client has a step's state except for its media. It captures that state's IDs.
func (t *trial) differsInMedia(e *trialConn, s *transcript.Step) bool {
	isOther := func(d transcript.Difference) bool {
		return d.Kind != transcript.Additional && !mediaPath.MatchString(d.Path)
	}
	current := e.states[e.quirks.Frame(resolve(s.Msg.V, t.vars)).State]
	for _, x := range append(slices.Clip(e.waiting), current) {
		if x != nil && !slices.ContainsFunc(t.compare(s, x), isOther) {
			transcript.MatchAndBind(withoutTracks(s.Msg.V), x.value, t.vars, x.At)
			return true
		}
	}
	return false
}

// withoutTracks omits LiveKit's tracks from the pattern of a state. With other media, their positions hold other IDs.
func withoutTracks(pattern any) any {
	state, _ := pattern.(map[string]any)
	participant, _ := state["is"].(map[string]any)
	if participant["tracks"] == nil {
		return pattern
	}
	state, participant = maps.Clone(state), maps.Clone(participant)
	delete(participant, "tracks")
	state["is"] = participant
	return state
}

// isOfOther reports whether a message cannot be a step's, although it may match: a new entity is not a known one of the
// same name, and a notice is not from a user.
func (t *trial) isOfOther(s *transcript.Step, x *receivedFrame) bool {
	pattern, _ := s.Msg.V.(map[string]any)
	if quirks.ExpectedNotice(pattern) != "" && t.isOfUser(s.Who, x) {
		return true
	}
	if lkview.Text(pattern["id"], "$cap") != "" {
		return t.trialConns[s.Who].states[x.State] != nil || t.precedesReload(s, x)
	}
	isUncaptured := lkview.Text(resolve(pattern["id"], t.vars), "$ref") != "" // a later state of a new entity
	return isUncaptured && t.trialConns[s.Who].states[x.State] != nil
}
