package k3k

import (
	"context"
	"strconv"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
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
func (t *membership) recordingID() recordingRef {
	return recordingRef{uuidV5(roomURL + string(t.room.ID) + "#recording/" + strconv.FormatInt(t.room.Created.UnixMicro(), 10))}
}

// hasModule reports whether a namespace is enabled. Consent is possible during any recording, also if this node has
// no recorder.
func (t *membership) hasModule(namespace string) bool {
	return namespace != nsRecording || t.s.d.env.Recorder != nil || t.notices.IsRecording()
}

// recordingState returns the value of join_success.recording. The outer pointer is nil if the module is off.
func (t *membership) recordingState() **recordingState {
	var state *recordingState
	if !t.hasModule(nsRecording) {
		return nil
	}
	if t.notices.IsRecording() {
		state = &recordingState{"recording", t.recordingID()}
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
func (t *membership) startRecording(ctx context.Context, _ noFields) error {
	me := t.me.info()
	switch {
	case !me.Can.Has(bridge.Managing):
		return refuse(insufficient)
	case t.notices.IsRecording():
		return refuse("already_recording")
	}
	room, err := t.s.d.env.Host.Lookup(ctx, t.session.Room()) // after a move, this is not the room that the client sees
	if err == nil {
		_, err = t.s.d.env.Recorder.Start(ctx, recording.Request{
			Room: room.ID, Group: string(room.Parent), Key: Name, Dialect: Name, By: me.User, ByName: me.Name,
		})
	}
	if bridge.CodeOf(err) == bridge.Exists {
		return refuse("already_recording")
	}
	return t.reportRecordingFailure("The recording could not be started: ", err)
}

// stopRecording handles stop. It stops all recordings of the room.
func (t *membership) stopRecording(ctx context.Context, q recordingRef) error {
	switch {
	case !t.me.info().Can.Has(bridge.Managing):
		return refuse(insufficient)
	case !t.notices.IsRecording() || q != t.recordingID():
		return refuse("invalid_recording_id")
	}
	if err := t.stopRecorders(ctx); err != nil {
		t.s.c.Log.Warn("could not stop the room's recordings; removing their recorders from the room", "err", err)
	}
	// This also ends recordings that only the room knows, and it needs no store.
	return t.reportRecordingFailure("The recording could not be stopped: ", t.session.Do(ctx, bridge.Record{}))
}

// stopRecorders stops the running recordings of the recording service.
func (t *membership) stopRecorders(ctx context.Context) error {
	service := t.s.d.env.Recorder
	if service == nil {
		return nil
	}
	running, _, err := service.List(ctx, recording.Filter{Room: t.session.Room(), Running: true})
	for _, r := range running {
		if _, failed := service.Control(ctx, r.ID, recording.Stop); failed != nil && bridge.CodeOf(failed) != bridge.Closed {
			err = failed
		}
	}
	return err
}

// setConsent handles set_consent. The other clients receive update.
func (t *membership) setConsent(ctx context.Context, q consentCommand) error {
	answer := bridge.ConsentNo
	if *q.Consent {
		answer = bridge.ConsentYes
	}
	return t.reportRecordingFailure("Your answer was not accepted: ", t.session.Do(ctx, bridge.SetConsent{Consent: answer}))
}

// reportRecordingFailure reports err, which may be nil, as a chat line. The protocol has no code for such failures,
// and the web client throws an exception on any error of this namespace.
func (t *membership) reportRecordingFailure(what string, err error) error {
	if err == nil {
		return nil
	}
	t.s.countRefusal(nsRecording, err)
	return t.sendNotice(what + bridge.MessageOf(err))
}

func (t *membership) onRecording(_ context.Context, e bridge.Recording) error {
	if e.On {
		return t.s.send(nsRecording, "started", t.recordingID())
	}
	return t.s.send(nsRecording, "stopped", t.recordingID())
}
