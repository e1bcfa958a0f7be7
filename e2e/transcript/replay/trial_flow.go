package replay

import (
	"context"
	"slices"
	"time"

	"dragoman/dialects/transcript"
)

// A FlowMonitor is a world that reports whether media keeps arriving.
type FlowMonitor interface {
	// Flows does not block.
	Flows() []Flow
}

// A Flow is one kind of media that a peer connection receives.
type Flow struct {
	Who, Peer, Kind string
	Latest          time.Time // of the latest packet; zero if none has arrived
}

// gap returns the Gap of a flow that has stopped. It is Partial, so that Learn accepts it from the old server.
func (f Flow) gap() *Gap { return &Gap{Who: f.Who, Peer: f.Peer, Kind: f.Kind, Partial: true} }

// stopTime is how long a mute or a hang-up may take to stop a flow.
const stopTime = 2 * time.Second

// flowWatch holds the reasons for which flows may have stopped.
type flowWatch struct {
	excused map[string]time.Time // by kind: a flow may have had its last packet up to this time
	tracks  []*transcript.Step   // the "receives" steps that have passed
	failed  bool
}

// excuse allows flows of the given kinds to stop now.
func (w *flowWatch) excuse(kinds ...string) {
	for _, kind := range kinds {
		w.excused[kind] = time.Now().Add(stopTime)
	}
}

// checkFlowsBefore checks the flows if a step may stop some, which hides any earlier failure.
func (t *trial) checkFlowsBefore(ctx context.Context, s *transcript.Step) {
	kinds := t.quirks.MayStop(s.Msg.V)
	if t.isTeardown(s) {
		kinds = []string{"audio", "video"}
	}
	if len(kinds) > 0 {
		t.checkFlows(ctx, s)
		t.flows.excuse(kinds...)
	}
}

// checkFlows waits for a new packet of each flow that has no reason to have stopped, and reports those without one.
func (t *trial) checkFlows(ctx context.Context, s *transcript.Step) {
	m, ok := t.world.(FlowMonitor)
	if !ok || t.mediaDown || t.flows.failed {
		return
	}
	t.recheckTracks(ctx)
	start, within := time.Now(), t.timeout(s, "media")
	stopped := t.stoppedFlows(m, start)
	for len(stopped) > 0 && time.Since(start) < within && ctx.Err() == nil {
		t.receiveUntil(ctx, mediaPoll, func() bool { return false })
		stopped = t.stoppedFlows(m, start)
	}
	for _, f := range stopped {
		t.flows.failed = true
		t.addFinding(&transcript.Step{Who: f.Who, Line: s.Line}, Finding{
			Kind: transcript.Absent, Problem: NoMedia, Frame: "media", gap: f.gap(),
			Want: f.Kind + " on the peer connection " + f.Peer, Got: "the stream stopped midway",
		})
	}
}

// stoppedFlows returns the required flows that have had no packet since the given time.
func (t *trial) stoppedFlows(m FlowMonitor, since time.Time) []Flow {
	return slices.DeleteFunc(m.Flows(), func(f Flow) bool {
		e := t.trialConns[f.Who]
		required := e != nil && !e.over && f.Latest.After(t.flows.excused[f.Kind]) && !slices.Contains(t.script.Idle, f.gap().name())
		return !required || !f.Latest.Before(since)
	})
}

// recheckTracks repeats LiveKit's "receives" steps. After a hang-up, a view may still expect the tracks of its client.
func (t *trial) recheckTracks(ctx context.Context) {
	for _, s := range t.flows.tracks {
		if e := t.trialConns[s.Who]; e.session != nil && !e.over && t.tornDown == 0 && !t.missingKinds["media"] {
			t.recordResult(s, t.expectMedia(ctx, e, s))
		}
	}
}
