package replay

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
)

// A Monitor is a Settler that reports the state of its media.
type Monitor interface {
	Settler
	// Missing returns the negotiated media that has not arrived so far. It does not block.
	Missing() []Gap
	// Trickle applies an ICE candidate that the client who has received.
	Trickle(who, candidate string)
	// Prefer directs a client's next answer to the first of the named peer connections that awaits one.
	Prefer(who string, peers []string)
}

// A Gap is a peer connection that has never connected, or one kind of media that it has never received.
type Gap struct {
	Who, Peer string
	Kind      string // "audio" or "video"; empty if the connection is missing
	Partial   bool   // the other kind has arrived
	Optional  bool   // the connection may be unused
	Failed    bool   // the handshake has failed
	Reason    string
}

// name returns the gap's entry in transcript.Header.Idle.
func (g Gap) name() string { return g.Who + "/" + g.Peer + "/" + g.Kind }

// gaps returns the missing media that the script requires.
func (t *trial) gaps(m Monitor) []Gap {
	return slices.DeleteFunc(m.Missing(), func(g Gap) bool {
		_, due := t.dueMedia[g.name()]
		e := t.trialConns[g.Who]
		// A client may have left before its negotiation was complete.
		leftEarly := !due && (e == nil || e.over)
		return g.Optional || slices.Contains(t.script.Idle, g.name()) || leftEarly
	})
}

// awaitMedia waits before a step until the peer connections are connected and, if packets is set, receive media. The
// full timeout applies only once to each gap: a sender may be muted until a later step.
func (t *trial) awaitMedia(ctx context.Context, m Monitor, s *transcript.Step, packets bool) {
	t.markDue(m, nil, 0) // a late connection may have come up
	within, again := t.timeout(s, "media"), time.Duration(0)
	if s.T-t.acted > mediaTime && !t.mediaDown {
		again = shortTimeout
	}
	var open []Gap
	for start := time.Now(); ctx.Err() == nil; t.receiveUntil(ctx, mediaPoll, func() bool { return false }) {
		open = slices.DeleteFunc(t.gaps(m), func(g Gap) bool {
			_, due := t.dueMedia[g.name()]
			skipsPackets := g.Kind != "" && (!packets || t.mediaDown)
			overdue := due && time.Since(start) >= again
			return skipsPackets || overdue
		})
		if len(open) == 0 || time.Since(start) >= within {
			break
		}
	}
	t.markDue(m, open, s.Line)
}

// markDue notes the gaps for which the wait before a line has timed out, and updates mediaDown.
func (t *trial) markDue(m Monitor, gaps []Gap, line int) {
	for _, g := range gaps {
		t.dueMedia[g.name()] = cmp.Or(t.dueMedia[g.name()], line)
	}
	t.mediaDown = slices.ContainsFunc(m.Missing(), func(g Gap) bool {
		_, due := t.dueMedia[g.name()]
		return due && g.Kind == ""
	})
}

// checkConnections notes the peer connections that did not connect while a step timed out, as its likely cause.
func (t *trial) checkConnections(s *transcript.Step, waited time.Duration) {
	waitedLong := s.T > 0 && waited >= tryTimeout
	if m, ok := t.world.(Monitor); ok && t.meeting == nil && waitedLong {
		t.markDue(m, slices.DeleteFunc(t.gaps(m), func(g Gap) bool { return g.Kind != "" }), s.Line)
	}
}

// answerFollows reports whether a client is about to answer an offer. Other clients may depend on its media.
func (t *trial) answerFollows() (found bool) {
	steps := t.script.Steps[t.at:]
	for i := range steps[:min(lookahead, len(steps))] {
		transcript.ForEachObject(steps[i].Msg.V, func(m map[string]any) {
			wish, _ := m["$sdp"].(map[string]any)
			found = found || wish["type"] == "answer" && wish["of"] != nil && t.vars[transcript.Stringify(wish["of"])] != nil
		})
	}
	return found
}

// finishMedia waits for the media that the last steps have negotiated.
func (t *trial) finishMedia(ctx context.Context) {
	if t.acted > 0 {
		last := &t.script.Steps[len(t.script.Steps)-1]
		t.waitForMedia(ctx, &transcript.Step{T: last.T + 2*mediaTime, Within: last.Within}, true)
		t.checkFlows(ctx, last)
	}
}

// reportMedia reports the media that was due and has not arrived since.
func (t *trial) reportMedia() {
	m, ok := t.world.(Monitor)
	if !ok {
		return
	}
	for _, g := range m.Missing() {
		line, due := t.dueMedia[g.name()]
		e := t.trialConns[g.Who]
		explainsHangUp := g.Failed && e != nil && e.hungUp
		if !due && !explainsHangUp { // a failed handshake explains a hang-up
			continue
		}
		f := Finding{Kind: transcript.Absent, Problem: NoMedia, Frame: "media", Want: "the peer connection " + g.Peer, Got: g.Reason}
		if g.Kind == "" {
			f.lateCause = g.Reason
		} else {
			f.Want, f.gap = g.Kind+" on "+f.Want, &g
			f.Minor = g.Partial && t.script.Learned == 0 && !t.Strict // only Learn finds out whether the sender was muted
		}
		t.addFinding(&transcript.Step{Who: g.Who, Line: line}, f)
	}
}

// deliverCandidates passes the ICE candidates in a server's message to the world.
func (t *trial) deliverCandidates(who string, msg any) {
	if m, ok := t.world.(Monitor); ok {
		transcript.ForEachObject(msg, func(o map[string]any) {
			text, _ := o["candidate"].(string)
			if text = strings.TrimPrefix(text, "a="); strings.HasPrefix(text, "candidate:") && text != transcript.DummyCandidate {
				m.Trickle(who, text)
			}
		})
	}
}

// sentOffer is the message in which a client last sent the offer of a peer connection.
type sentOffer struct {
	peer   string
	values map[string]bool
}

// noteOffer stores a message if it contains an offer.
func (t *trial) noteOffer(e *trialConn, msg any) {
	transcript.ForEachObject(msg, func(m map[string]any) {
		wish, _ := m["$sdp"].(map[string]any)
		if name, ok := wish["name"].(string); ok && wish["type"] == "offer" {
			e.offers = slices.DeleteFunc(e.offers, func(o sentOffer) bool { return o.peer == name })
			e.offers = append(e.offers, sentOffer{name, scalars(resolve(msg, t.vars))})
		}
	})
}

// pairAnswer ranks a client's offers by the values, such as IDs, that they share with a message that contains an answer.
func (t *trial) pairAnswer(e *trialConn, msg any) {
	m, ok := t.world.(Monitor)
	if !ok || len(e.c.answers) == 0 {
		return
	}
	var peers []string
	shared, values := map[string]int{}, scalars(msg)
	for _, o := range e.offers {
		peers = append(peers, o.peer)
		for v := range values {
			if o.values[v] {
				shared[o.peer]++
			}
		}
	}
	slices.SortStableFunc(peers, func(a, b string) int { return shared[b] - shared[a] })
	m.Prefer(e.who, peers)
}

// scalars returns the strings and numbers in the objects of a message.
func scalars(msg any) map[string]bool {
	all := map[string]bool{}
	transcript.ForEachObject(msg, func(m map[string]any) {
		for _, v := range m {
			all[transcript.KeyOf(v)] = true
		}
	})
	return all
}
