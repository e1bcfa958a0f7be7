package k3k

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects/internal/moderate"
)

// streamStartTime is how long a client waits for the result of start_stream. It exceeds the timeout of an RTMP connection.
const streamStartTime = 30 * time.Second

// streamCommand is the payload of start_stream, pause_stream and stop_stream (PROTOCOL.md 11.2).
type streamCommand struct {
	IDs []bridge.UUID `json:"target_ids"`
}

func (c streamCommand) complete() bool { return c.IDs != nil }

// runOnTargets applies a command to the recording and to the livestreams that it names.
func (ms *membership) runOnTargets(q streamCommand, failure bridge.NoticeKind, onRecording func() error, onStreams func([]bridge.UUID) error) error {
	streams := slices.DeleteFunc(slices.Clone(q.IDs), func(id bridge.UUID) bool { return id == recordingTarget() })
	isUnknown := func(id bridge.UUID) bool { return id != otherStreamsTarget() && ms.targets.find(id.String()) == nil }
	if len(q.IDs) == 0 || slices.ContainsFunc(streams, isUnknown) {
		return refuse("invalid_recording_id")
	}
	var err error
	switch {
	case len(streams) == 0:
	case !ms.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	default:
		err = ms.reportRecordingFailure(failure, onStreams(streams))
	}
	if err != nil || len(streams) == len(q.IDs) {
		return err
	}
	return onRecording()
}

func (ms *membership) isProven() bool { return ms.session.Proven() || ms.handler.server.env.Dev }

func (ms *membership) startStream(ctx context.Context, q streamCommand) error {
	return ms.runOnTargets(q, "notice.k3k.streamNotStarted",
		func() error { return ms.startRecording(ctx, false) },
		func(ids []bridge.UUID) error { return ms.startTargets(ctx, ids) })
}

func (ms *membership) pauseStream(ctx context.Context, q streamCommand) error {
	const failure = "notice.k3k.streamNotPaused"
	errNoPause := bridge.Errorf(bridge.NotSupported, "only the stream to a streaming target can pause").WithReason("refusal.targetPause")
	return ms.runOnTargets(q, failure,
		func() error { return ms.reportRecordingFailure(failure, errNoPause) },
		func(ids []bridge.UUID) error {
			if slices.Contains(ids, otherStreamsTarget()) {
				return errNoPause
			}
			return ms.changeOutputs(ctx, ids, func(outputs []string) recording.Change { return recording.Change{Pause: outputs} })
		})
}

func (ms *membership) stopStream(ctx context.Context, q streamCommand) error {
	return ms.runOnTargets(q, "notice.k3k.streamNotStopped",
		func() error { return ms.stopRecording(ctx, ms.recordingID()) },
		func(ids []bridge.UUID) error { return ms.stopTargets(ctx, ids) })
}

// startTargets resumes the paused targets, and starts the others. A refused target does not prevent the rest, because
// the page always names all.
func (ms *membership) startTargets(ctx context.Context, ids []bridge.UUID) error {
	if !ms.isProven() {
		return bridge.ErrUnproven("stream the meeting")
	}
	streamer, err := ms.handler.server.streamer()
	if err != nil {
		return err
	}
	targets, err := ms.loadNamedTargets(ctx, ids)
	if err != nil {
		return err
	}
	var paused []bridge.UUID
	var outputs []recording.Output
	for _, t := range targets {
		switch ms.findOutput(t.ID).State {
		case bridge.OutputPaused:
			paused = append(paused, t.ID)
		case bridge.OutputActive:
		default:
			if refused := streamer.CheckOutput(ctx, outputOf(t)); refused == nil {
				outputs = append(outputs, outputOf(t))
			} else {
				err = errors.Join(err, ms.reportTargetFailure(ms.targets.find(t.ID.String()), refused))
			}
		}
	}
	if len(paused) > 0 {
		err = errors.Join(err, ms.changeOutputs(ctx, paused, func(outputs []string) recording.Change { return recording.Change{Resume: outputs} }))
	}
	return errors.Join(err, ms.joinStream(ctx, streamer, outputs))
}

// loadNamedTargets reads targets again, because their owner may have changed or deleted them since the join.
func (ms *membership) loadNamedTargets(ctx context.Context, ids []bridge.UUID) (all []persist.StreamingTarget, err error) {
	if room := ms.session.Room(); room == ms.handler.claims.Room { // otherwise the client was moved
		all, err = ms.handler.server.env.Store.StreamingTargets().OfRoom(ctx, room)
	}
	all = slices.DeleteFunc(all, func(t persist.StreamingTarget) bool { return !slices.Contains(ids, t.ID) })
	if err == nil && len(all) == 0 {
		err = bridge.Errorf(bridge.NotFound, "this room has no streaming target; if its owner has just added one, join again").
			WithReason("refusal.noTarget")
	}
	return all, err
}

// joinStream adds outputs to the room's stream. The room's events report the result.
func (ms *membership) joinStream(ctx context.Context, streamer recording.Streamer, outputs []recording.Output) error {
	if len(outputs) == 0 {
		return nil
	}
	req, err := ms.prepareRequest(ctx, false)
	if err != nil {
		return err
	}
	req.Key, req.Outputs = recording.SharedStream, outputs
	stream, err := streamer.JoinStream(ctx, req)
	if err != nil {
		return err
	}
	for _, o := range outputs {
		ms.targets.find(o.ID).awaited = true
	}
	if ms.targets.cancelCheck != nil {
		ms.targets.cancelCheck()
	}
	ms.targets.cancelCheck = ms.handler.conn.After(streamStartTime, func(ctx context.Context) error { return ms.reportMissingStart(ctx, stream.ID) })
	return nil
}

// reportMissingStart reports the targets about which no event has arrived, such as those of a stream that could not join.
func (ms *membership) reportMissingStart(ctx context.Context, id bridge.UUID) (err error) {
	if ms.handler.membership != ms || !slices.ContainsFunc(ms.targets.stored, func(t *targetView) bool { return t.awaited }) {
		return nil
	}
	stream, _ := ms.handler.server.env.Recorder.Get(ctx, id) // it only supplies the reason
	for _, t := range ms.targets.stored {
		var o recording.Output
		if i := slices.IndexFunc(stream.Outputs, func(o recording.Output) bool { return o.ID == t.id.String() }); i >= 0 {
			o = stream.Outputs[i]
		}
		reason := bridge.Errorf(bridge.Unavailable, "it has not started in time").WithReason("refusal.targetTimeout")
		if text := cmp.Or(o.Reason, stream.Reason); text != "" {
			reason = bridge.Errorf(bridge.Unavailable, "%s", text)
		}
		if t.awaited {
			err = errors.Join(err, ms.reportTargetFailure(t, reason))
		}
	}
	return err
}

// stopTargets ends the outputs of targets. If the store fails, the room can still end all streams at once.
func (ms *membership) stopTargets(ctx context.Context, ids []bridge.UUID) error {
	if ms.isStreamed() && ms.room.Stream.Remote {
		return bridge.Errorf(bridge.NotSupported, "a federated server streams this meeting").WithReason("refusal.targetRemote")
	}
	for _, t := range ms.targets.stored {
		t.awaited = t.awaited && !slices.Contains(ids, t.id)
	}
	err := ms.changeOutputs(ctx, ids, func(outputs []string) recording.Change { return recording.Change{Remove: outputs} })
	if err == nil || !ms.isStreamed() {
		return err
	}
	continues := func(o bridge.StreamOutput) bool { return o.State.Running() && !ms.namesOutput(ids, o.ID) }
	if slices.ContainsFunc(ms.room.Stream.Outputs, continues) {
		return err
	}
	return moderate.StopStreams(ctx, ms.handler.conn, ms.session)
}

// namesOutput reports whether an output belongs to one of the client's targets.
func (ms *membership) namesOutput(targets []bridge.UUID, output string) bool {
	if t := ms.targets.find(output); t != nil {
		return slices.Contains(targets, t.id)
	}
	return slices.Contains(targets, otherStreamsTarget())
}

// changeOutputs applies a change to the running outputs of targets, in all streams of the room.
func (ms *membership) changeOutputs(ctx context.Context, targets []bridge.UUID, change func(outputs []string) recording.Change) error {
	service := ms.handler.server.env.Recorder
	errNone := bridge.Errorf(bridge.NotFound, "there is no such stream").WithReason("refusal.noStream")
	streamer, ok := service.(recording.Streamer)
	if !ok {
		return errNone
	}
	streams, _, err := service.List(ctx, recording.Filter{Room: ms.session.Room(), Running: true, Streams: true})
	found := false
	for _, s := range streams {
		var outputs []string
		for _, o := range s.Outputs {
			if o.State.Running() && ms.namesOutput(targets, o.ID) {
				outputs = append(outputs, o.ID)
			}
		}
		if len(outputs) > 0 {
			_, failed := streamer.ChangeStream(ctx, s.ID, change(outputs))
			found, err = true, cmp.Or(err, failed)
		}
	}
	if err == nil && !found {
		return errNone
	}
	return err
}
