package k3k

import (
	"context"
	"errors"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// The statuses of a streaming target.
const (
	targetActive   = "active"
	targetInactive = "inactive"
	targetPaused   = "paused"
	targetError    = "error"
	targetUnused   = "unavailable" // unlike for an inactive target, the page offers no start
)

// The wire forms of streaming targets (PROTOCOL.md 11.2).
type (
	streamTarget struct {
		Name      string  `json:"name"`
		Kind      string  `json:"streaming_kind"`
		PublicURL *string `json:"public_url,omitempty"`
		Status    string  `json:"status"`
	}
	streamUpdate struct {
		ID     bridge.UUID    `json:"target_id"`
		Status string         `json:"status"`
		Reason *streamFailure `json:"reason,omitempty"`
	}
	streamFailure struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	}
)

// recordingTarget returns the ID of the target that stands for the recordings of any room.
func recordingTarget() bridge.UUID { return deriveTargetID("dragoman:recording") }

// otherStreamsTarget returns the ID of the target that stands for all streams to destinations that a client does not
// know (DECISIONS.md 30).
func otherStreamsTarget() bridge.UUID {
	return deriveTargetID("dragoman:livestream")
}

func deriveTargetID(url string) (id bridge.UUID) {
	_ = id.UnmarshalText([]byte(persist.MeetingIDOfURL(url).String())) // both are UUIDs
	return id
}

// targetsView is a client's view of the room's streaming targets. The page learns them only from join_success.
type targetsView struct {
	on       bool // the last bridge.Recording: the room is recorded or streamed
	recorded bool // the target "Recording" is active
	others   bool // otherStreamsTarget is active
	stored   []*targetView

	cancelCheck func() // of the timer for reportMissingStart; may be nil
}

// targetView is a client's view of a stored target. It has no secrets.
type targetView struct {
	id      bridge.UUID
	link    streamingLink
	status  string             // as last sent
	state   bridge.OutputState // as last observed
	awaited bool               // the client has started it, and has no result yet
}

func (v *targetsView) find(id string) *targetView {
	if i := slices.IndexFunc(v.stored, func(t *targetView) bool { return t.id.String() == id }); i >= 0 {
		return v.stored[i]
	}
	return nil
}

func (v *targetsView) add(t persist.StreamingTarget) *targetView {
	view := &targetView{id: t.ID, link: streamingLink{t.Name, t.PublicURL}, status: targetInactive}
	v.stored = append(v.stored, view)
	return view
}

func (v *targetsView) links() []streamingLink {
	all := []streamingLink{}
	for _, t := range v.stored {
		all = append(all, t.link)
	}
	return all
}

// loadTargets reads the stored targets at the join. Breakout rooms have none.
func (ms *membership) loadTargets(ctx context.Context, at bridge.Snapshot) {
	v, h := &ms.targets, ms.handler
	v.on = at.Room.Recording
	if _, err := h.server.streamer(); err == nil && h.frontend.mayHave(sinceStreams) && ms.session.Room() == h.claims.Room && !h.claims.ByName {
		all, err := h.server.env.Store.StreamingTargets().OfRoom(ctx, h.claims.Room)
		if err != nil { // their streams still appear, as otherStreamsTarget
			ms.log().Warn("could not load the room's streaming targets", "err", err)
		}
		for _, t := range all {
			v.add(t)
		}
	}
	v.recorded, v.others = ms.isRecorded(), ms.hasOtherStreams()
	for _, t := range v.stored {
		if t.state = ms.findOutput(t.id).State; t.state == bridge.OutputActive || t.state == bridge.OutputPaused {
			t.status = string(t.state)
		}
	}
}

// recordingInfo returns the room as far as its events have been rendered. A RoomChanged may precede its bridge.Recording.
func (ms *membership) recordingInfo() bridge.Info {
	return bridge.Info{Recording: ms.targets.on, Stream: ms.room.Stream}
}

func (ms *membership) isRecorded() bool { return ms.recordingInfo().IsRecorded() }
func (ms *membership) isStreamed() bool { return ms.recordingInfo().IsStreamed() }

// findOutput returns the output of a target, or zero. An ended stream may still list an output with the same ID.
func (ms *membership) findOutput(target bridge.UUID) (found bridge.StreamOutput) {
	if !ms.isStreamed() {
		return found
	}
	for _, o := range ms.room.Stream.Outputs {
		if o.ID == target.String() && (found.ID == "" || !found.State.Running()) {
			found = o
		}
	}
	return found
}

// hasOtherStreams reports whether the room is streamed to a destination that is not among the client's targets.
func (ms *membership) hasOtherStreams() bool {
	if !ms.isStreamed() {
		return false
	}
	s := ms.room.Stream
	isOther := func(o bridge.StreamOutput) bool { return o.State.Running() && ms.targets.find(o.ID) == nil }
	return s.Remote || len(s.Outputs) == 0 || slices.ContainsFunc(s.Outputs, isOther)
}

// targetDocs returns join_success.recording.targets.
func (ms *membership) targetDocs() map[bridge.UUID]streamTarget {
	const kind = "livestream"
	v := &ms.targets
	all := map[bridge.UUID]streamTarget{recordingTarget(): {Name: "Recording", Kind: nsRecording, Status: streamStatus(v.recorded)}}
	for _, t := range v.stored {
		all[t.id] = streamTarget{t.link.Name, kind, &t.link.URL, t.status}
	}
	if v.others {
		all[otherStreamsTarget()] = streamTarget{"Livestream", kind, new(""), targetActive}
	} else if ms.isStreamed() || ms.handler.server.hasAnyOutput() {
		all[otherStreamsTarget()] = streamTarget{"Livestream", kind, new(""), targetUnused}
	}
	return all
}

// hasAnyOutput reports whether the operator has enabled streams of any kind.
func (srv *server) hasAnyOutput() bool {
	s, ok := srv.env.Recorder.(recording.Streamer)
	return ok && (s.CanStream(recording.RTMP) == nil || s.CanStream(recording.Watch) == nil || s.CanStream(recording.Segments) == nil)
}

func streamStatus(on bool) string {
	if on {
		return targetActive
	}
	return targetInactive
}

// syncTargets sends stream_updated for each target whose status has changed.
func (ms *membership) syncTargets() (err error) {
	v := &ms.targets
	if recorded := ms.isRecorded(); recorded != v.recorded {
		v.recorded = recorded
		err = ms.sendTargetUpdate(streamUpdate{ID: recordingTarget(), Status: streamStatus(recorded)})
	}
	if others := ms.hasOtherStreams(); others != v.others {
		v.others = others
		err = errors.Join(err, ms.sendTargetUpdate(streamUpdate{ID: otherStreamsTarget(), Status: streamStatus(others)}))
	}
	for _, t := range v.stored {
		if o := ms.findOutput(t.id); o.State != t.state {
			t.state = o.State
			err = errors.Join(err, ms.showOutput(t, o))
		}
	}
	return err
}

// showOutput reports the new state of a stored target's output. The protocol has no status for a start.
func (ms *membership) showOutput(t *targetView, o bridge.StreamOutput) error {
	status, wasRunning := string(o.State), t.status == targetActive || t.status == targetPaused
	switch {
	case o.State == bridge.OutputStarting:
		return nil
	case o.State == bridge.OutputFailed && ms.me.info().Can.Has(bridge.Managing): // the recorder sends the chat line
		return ms.sendTargetError(t, o.Reason)
	case o.State == bridge.OutputActive || o.State == bridge.OutputPaused:
		t.awaited = false
	case wasRunning:
		status = targetInactive
	default:
		t.awaited = t.awaited && o.State != bridge.OutputFinished
		return nil
	}
	if status == t.status {
		return nil
	}
	t.status = status
	return ms.sendTargetUpdate(streamUpdate{ID: t.id, Status: status})
}

// reportTargetFailure sends the status error, and a chat line, because the page does not display the reason.
func (ms *membership) reportTargetFailure(t *targetView, reason error) error {
	err := ms.sendTargetError(t, bridge.MessageOf(reason))
	return errors.Join(err, ms.sendNotice(bridge.NewNotice("notice.k3k.streamFailed", "name", t.link.Name, "reason", reason)))
}

func (ms *membership) sendTargetError(t *targetView, reason string) error {
	t.status, t.awaited = targetError, false
	return ms.sendTargetUpdate(streamUpdate{t.id, targetError, &streamFailure{"stream_failed", reason}})
}

func (ms *membership) sendTargetUpdate(u streamUpdate) error {
	return ms.handler.sendSince(sinceStreams, nsRecording, "stream_updated", u)
}
