package replay

import (
	"cmp"
	"context"
	"slices"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// The server calls a Spreed client that has not called a participant for five seconds. That happens in a slow replay,
// and when a call ends that continued in the recording.

// yieldCall answers the server's offer instead of sending the client's own, and reports whether it did.
func (t *trial) yieldCall(ctx context.Context, e *trialConn, s *transcript.Step) bool {
	partner := quirks.CallPartner(t.preview(s), "Offer")
	if partner == "" {
		return false
	}
	_, _ = t.vars.Render(s.Msg.V, func(w transcript.Wish) (string, error) { // preview has succeeded
		e.calls[partner] = w
		return "", nil
	})
	t.flush(ctx, e)
	e.yielded[partner] = t.answerCall(ctx, e, partner)
	return e.yielded[partner]
}

// expectAnswer waits for the answer to a client's call. An offer that has crossed the client's is void.
func (t *trial) expectAnswer(ctx context.Context, e *trialConn, s *transcript.Step, partner string) {
	if !e.yielded[partner] {
		t.awaitFact(ctx, e, s, e.quirks.Frame(resolve(s.Msg.V, t.vars)))
		e.waiting = slices.DeleteFunc(e.waiting, func(x *receivedFrame) bool {
			return quirks.CallPartner(x.value, "Offer") == partner && !t.expectedLater(e, x)
		})
	}
	delete(e.yielded, partner)
}

// answerCall answers an offer that no step expects, in place of the client's own call to that participant. It reports
// whether there was one.
func (t *trial) answerCall(ctx context.Context, e *trialConn, partner string) bool {
	wish := e.calls[partner]
	for i, x := range e.waiting {
		if quirks.CallPartner(x.value, "Offer") != partner || t.expectedLater(e, x) {
			continue
		}
		_ = t.media(ctx, &transcript.Step{Who: e.who, Hangs: wish.Name}) // it may not exist yet
		wish.Type, wish.Unconnected = "answer", false
		t.sendUnscripted(e, quirks.AnswerCall(x.value, func(offer string) string {
			sdp, _ := t.meeting.stage.Describe(ctx, e.who, wish, offer) // the media steps find a failure
			return sdp
		}))
		e.waiting = slices.Delete(e.waiting, i, i+1)
		return true
	}
	return false
}

// answerCalls is answerCall for all clients and their earlier calls.
func (t *trial) answerCalls(ctx context.Context) {
	for _, e := range t.trialConns {
		for partner := range e.calls {
			if _, pending := e.yielded[partner]; !pending {
				t.answerCall(ctx, e, partner)
			}
		}
	}
}

// answersNobody reports whether a step answers the call of a participant who has already gone; see hasSenderGone.
func (t *trial) answersNobody(e *trialConn, s *transcript.Step) bool {
	partner := quirks.CallPartner(t.preview(s), "Answer")
	return e.facts.NameOf(partner) != "" && !e.facts.Has("participant", partner)
}

// awaitCalls lets the calls of a Spreed client connect before a step replaces or drops its WebSocket. The server ends the others.
func (t *trial) awaitCalls(ctx context.Context, s *transcript.Step) {
	who := cmp.Or(s.Resumes, s.Who)
	disconnects := s.Abrupt || s.Resumes != ""
	if disconnects && t.meeting.dialects[who] == "spreed" {
		t.awaitHandshakes(ctx, who, "")
	}
}

// awaitHandshakes gives a client's peer connection some time to connect. An empty name selects all.
func (t *trial) awaitHandshakes(ctx context.Context, who, peer string) {
	m, monitored := t.world.(Monitor)
	if !monitored || t.trialConns[who] == nil {
		return
	}
	isPending := func(g Gap) bool { return g.Who == who && g.Peer == cmp.Or(peer, g.Peer) && g.Kind == "" && !g.Failed }
	t.await(ctx, t.trialConns[who], shortTimeout, func() bool { return !slices.ContainsFunc(m.Missing(), isPending) })
}

// endCallsOnUnload ends all calls of a page that is being closed. It may have more than in the recording, and the server
// would wait for a client with a connected call to return.
func (t *trial) endCallsOnUnload(e *trialConn) {
	unloads := func(s transcript.Step) bool { return s.Who == e.who && quirks.IsUnload(s.Msg.V) }
	if len(e.calls) > 0 && slices.ContainsFunc(t.script.Steps, unloads) {
		for partner := range e.calls {
			t.sendUnscripted(e, quirks.Unload(partner))
		}
	}
}
