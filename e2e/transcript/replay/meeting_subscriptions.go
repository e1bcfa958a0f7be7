package replay

import (
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// A k3k client subscribes when the server announces a stream. A replay may skip brief states, and then subscribes too early.

// k3kStreams holds the streams that one client knows.
type k3kStreams map[k3kStreamID]k3kStream

type k3kStreamID struct{ owner, kind string }

type k3kStream struct {
	published bool
	request   any  // the latest subscription, or nil
	early     bool // the stream was announced after that request
}

func (all k3kStreams) noteRequest(msg any) {
	request, _ := msg.(map[string]any)
	payload := request["payload"]
	if lkview.Text(payload, "action") == "subscribe" {
		id := k3kStreamID{lkview.Text(payload, "target"), lkview.Text(payload, "media_session_type")}
		all[id] = k3kStream{published: all[id].published, request: msg}
	}
}

func (all k3kStreams) noteState(msg any) {
	state, _ := msg.(map[string]any)
	if state["state"] != "participant" {
		return
	}
	participant, _ := state["is"].(map[string]any)
	media, _ := participant["media"].(map[string]any)
	for _, kind := range []string{"video", "screen"} {
		id, published := k3kStreamID{lkview.Text(state, "id"), kind}, media[kind] != nil
		if was := all[id]; was.published != published {
			all[id] = k3kStream{published: published, request: was.request, early: published && was.request != nil}
		}
	}
}

func (t *trial) repeatEarlySubscriptions(e *trialConn) {
	for _, stream := range e.streams {
		if stream.early {
			t.sendUnscripted(e, stream.request)
			e.streams.noteRequest(stream.request)
		}
	}
}

// precedesSubscription reports whether the client has subscribed because of the current step's state, which it lacks so far.
func (t *trial) precedesSubscription(e *trialConn, s *transcript.Step) bool {
	current := e.states[e.quirks.Frame(resolve(s.Msg.V, t.vars)).State]
	id := transcript.Stringify(transcript.MatcherOf("$ref", idVariable(s)))
	for _, next := range t.script.Steps[t.at+1:] {
		switch {
		case next.T-s.T > overlapTime, next.Who == s.Who && subjectOf(next.Msg.V) == subjectOf(s.Msg.V):
			return false
		case next.Who == s.Who && next.Dir == ">" && e.quirks.IsRoutine(next.Msg.V) && strings.Contains(transcript.Stringify(next.Msg.V), id):
			return hasMajorDiff(t.compare(s, current))
		}
	}
	return false
}

// hasPublisherStoppedFirst reports whether the current step expects the end of a subscription that the server has ended
// with its publisher. That requires another client's action shortly before. A publisher that still exists must have acted
// itself, as when it adds a track.
func (t *trial) hasPublisherStoppedFirst(e *trialConn, s *transcript.Step) bool {
	publisher, stopped := e.facts.EndsStoppedSubscription(resolve(s.Msg.V, t.vars))
	return stopped && slices.ContainsFunc(t.script.Steps[:t.at], func(other transcript.Step) bool {
		isRecentAction := other.Who != s.Who && s.T-other.T < raceTime && (t.isTeardown(&other) || t.isDeliberate(&other))
		return isRecentAction && (publisher == "" || publisher == transcript.ParticipantOf(other.Who))
	})
}
