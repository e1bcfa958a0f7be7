package k3k

import (
	"context"
	"strconv"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects/internal/moderate"
)

const nsRecording = "recording"

// recordingActions maps the actions of the recording namespace to their handlers (PROTOCOL.md 11.2).
var recordingActions = map[string]handler{
	"start":        decoded((*membership).start),
	"stop":         decoded((*membership).stop),
	"set_consent":  decoded((*membership).setConsent),
	"start_stream": decoded((*membership).startStream),
	"pause_stream": decoded((*membership).pauseStream),
	"stop_stream":  decoded((*membership).stopStream),
}

// The payloads of the recording namespace.
type (
	recordingRef struct {
		ID persist.MeetingID `json:"recording_id"`
	}
	consentCommand struct {
		Consent *bool `json:"consent"`
	}
	recordingState struct {
		State string `json:"state,omitempty"`
		*recordingRef
		Targets map[bridge.UUID]streamTarget `json:"targets,omitempty"`
	}
	consentDoc struct {
		Consents bool `json:"consents_recording"`
	}
)

func (c recordingRef) complete() bool   { return c.ID != persist.MeetingID{} }
func (c consentCommand) complete() bool { return c.Consent != nil }

// recordingID returns the id under which clients know the room's recordings. The protocol has one recording at a
// time, so the id stands for all that run, whichever dialect has started them.
func (ms *membership) recordingID() recordingRef {
	return recordingRef{persist.MeetingIDOfURL(roomURL + string(ms.room.ID) + "#recording/" + strconv.FormatInt(ms.room.Created.UnixMicro(), 10))}
}

// recordingState returns the value of join_success.recording. The outer pointer is nil if the module is off.
func (ms *membership) recordingState() **recordingState {
	state, on := &recordingState{}, ms.targets.on
	if on {
		state.State, state.recordingRef = "recording", new(ms.recordingID())
	}
	switch {
	case ms.handler.frontend.mayHave(sinceStreams): // also without a recorder: the page ignores updates of an unknown target
		state.Targets = ms.targetDocs()
	case !ms.hasModule(nsRecording):
		return nil
	case !on:
		state = nil
	}
	return &state
}

// start handles the action of frontends before 1.15.
func (ms *membership) start(ctx context.Context, _ noFields) error {
	return ms.startRecording(ctx, true)
}

// consent returns the member's "recording" object, or nil if the participant has not answered.
func (m *member) consent() *consentDoc {
	if answer := m.info().Consent; answer != bridge.ConsentUnknown {
		return &consentDoc{answer == bridge.ConsentYes}
	}
	return nil
}

// startRecording starts the recorder. The client receives started when the recorder is in the room.
func (ms *membership) startRecording(ctx context.Context, asksEachTime bool) error {
	switch {
	case !ms.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	case ms.isRecorded():
		return refuse("already_recording")
	case !ms.isProven():
		return ms.reportRecordingFailure("notice.k3k.recordingNotStarted", bridge.ErrUnproven("use the recorder"))
	}
	req, err := ms.prepareRequest(ctx, asksEachTime)
	if err == nil {
		_, err = ms.handler.server.env.Recorder.Start(ctx, req)
	}
	if bridge.CodeOf(err) == bridge.Exists {
		return refuse("already_recording")
	}
	return ms.reportRecordingFailure("notice.k3k.recordingNotStarted", err)
}

// prepareRequest returns the request for a recording or a stream that the client starts, and shares its consent style.
func (ms *membership) prepareRequest(ctx context.Context, asksEachTime bool) (recording.Request, error) {
	room, err := ms.handler.server.env.Host.Lookup(ctx, ms.session.Room()) // after a move, this is not the room that the client sees
	if err == nil {
		err = ms.shareConsentStyle(ctx, asksEachTime)
	}
	me := ms.me.info()
	return recording.Request{
		Room: room.ID, Group: string(room.Parent), Key: Name, Dialect: Name, By: me.User, ByName: me.Name, Starter: me.ID,
		Client: bridge.Creator{User: me.User, Remote: ms.handler.conn.Remote},
	}, err
}

// stop handles the action of the clients that know no targets. They display a stream as a recording, so their stop ends
// the streams of a room that is not recorded.
func (ms *membership) stop(ctx context.Context, q recordingRef) error {
	if ms.isStreamed() && !ms.isRecorded() && q == ms.recordingID() {
		all := streamCommand{IDs: []bridge.UUID{otherStreamsTarget()}}
		for _, t := range ms.targets.stored {
			all.IDs = append(all.IDs, t.id)
		}
		return ms.stopStream(ctx, all)
	}
	return ms.stopRecording(ctx, q)
}

// stopRecording stops all recordings of the room. Streams without a file continue.
func (ms *membership) stopRecording(ctx context.Context, q recordingRef) error {
	switch {
	case !ms.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	case !ms.isRecorded() || q != ms.recordingID():
		return refuse("invalid_recording_id")
	}
	return ms.reportRecordingFailure("notice.k3k.recordingNotStopped", moderate.StopRecordings(ctx, ms.handler.conn, ms.session))
}

// reportRecordingFailure reports err, which may be nil, as a chat line. The protocol has no code for such failures,
// and the web client throws an exception on any error of this namespace.
func (ms *membership) reportRecordingFailure(kind bridge.NoticeKind, err error) error {
	if err == nil {
		return nil
	}
	ms.handler.countRefusal(nsRecording, err)
	return ms.sendNotice(bridge.NewNotice(kind, "reason", err))
}

func (ms *membership) onRecording(_ context.Context, e bridge.Recording) error {
	ms.targets.on = e.On
	err := ms.syncTargets()
	if err != nil || !ms.handler.frontend.mayLack(sinceStreams) {
		return err
	}
	if e.On {
		return ms.handler.send(nsRecording, "started", ms.recordingID())
	}
	return ms.handler.send(nsRecording, "stopped", ms.recordingID())
}
