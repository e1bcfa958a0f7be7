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
	"start":       decoded((*membership).startRecording),
	"stop":        decoded((*membership).stopRecording),
	"set_consent": decoded((*membership).setConsent),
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
		State string `json:"state"`
		recordingRef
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
	return recordingRef{uuidV5(roomURL + string(ms.room.ID) + "#recording/" + strconv.FormatInt(ms.room.Created.UnixMicro(), 10))}
}

// hasModule reports whether a namespace is enabled. Consent is possible during any recording, also if this node has
// no recorder.
func (ms *membership) hasModule(namespace string) bool {
	return namespace != nsRecording || ms.handler.server.env.Recorder != nil || ms.notices.IsRecording()
}

// recordingState returns the value of join_success.recording. The outer pointer is nil if the module is off.
func (ms *membership) recordingState() **recordingState {
	var state *recordingState
	if !ms.hasModule(nsRecording) {
		return nil
	}
	if ms.notices.IsRecording() {
		state = &recordingState{"recording", ms.recordingID()}
	}
	return &state
}

// consent returns the member's "recording" object, or nil if the participant has not answered.
func (m *member) consent() *consentDoc {
	if answer := m.info().Consent; answer != bridge.ConsentUnknown {
		return &consentDoc{answer == bridge.ConsentYes}
	}
	return nil
}

// startRecording handles start. The client receives started when the recorder is in the room.
func (ms *membership) startRecording(ctx context.Context, _ noFields) error {
	me := ms.me.info()
	switch {
	case !me.Can.Has(bridge.Managing):
		return refuse(insufficient)
	case ms.notices.IsRecording():
		return refuse("already_recording")
	case !ms.session.Proven() && !ms.handler.server.env.Dev:
		return ms.reportRecordingFailure("The recording could not be started: ", bridge.ErrUnproven("use the recorder"))
	}
	room, err := ms.handler.server.env.Host.Lookup(ctx, ms.session.Room()) // after a move, this is not the room that the client sees
	if err == nil {
		_, err = ms.handler.server.env.Recorder.Start(ctx, recording.Request{
			Room: room.ID, Group: string(room.Parent), Key: Name, Dialect: Name, By: me.User, ByName: me.Name, Starter: me.ID,
			Client: bridge.Creator{User: me.User, Remote: ms.handler.conn.Remote},
		})
	}
	if bridge.CodeOf(err) == bridge.Exists {
		return refuse("already_recording")
	}
	return ms.reportRecordingFailure("The recording could not be started: ", err)
}

// stopRecording handles stop. It stops all recordings of the room.
func (ms *membership) stopRecording(ctx context.Context, q recordingRef) error {
	switch {
	case !ms.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	case !ms.notices.IsRecording() || q != ms.recordingID():
		return refuse("invalid_recording_id")
	}
	return ms.reportRecordingFailure("The recording could not be stopped: ", moderate.StopRecordings(ctx, ms.handler.conn, ms.session))
}

// setConsent handles set_consent. The other clients receive update.
func (ms *membership) setConsent(ctx context.Context, q consentCommand) error {
	answer := bridge.ConsentNo
	if *q.Consent {
		answer = bridge.ConsentYes
	}
	return ms.reportRecordingFailure("Your answer was not accepted: ", ms.session.Do(ctx, bridge.SetConsent{Consent: answer}))
}

// reportRecordingFailure reports err, which may be nil, as a chat line. The protocol has no code for such failures,
// and the web client throws an exception on any error of this namespace.
func (ms *membership) reportRecordingFailure(what string, err error) error {
	if err == nil {
		return nil
	}
	ms.handler.countRefusal(nsRecording, err)
	return ms.sendNotice(what + bridge.MessageOf(err))
}

func (ms *membership) onRecording(_ context.Context, e bridge.Recording) error {
	if e.On {
		return ms.handler.send(nsRecording, "started", ms.recordingID())
	}
	return ms.handler.send(nsRecording, "stopped", ms.recordingID())
}
