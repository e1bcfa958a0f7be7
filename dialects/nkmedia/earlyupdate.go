package nkmedia

import (
	"context"
)

// Early protocol versions have session/update instead of update_media, set_type, recorder_action and conf_action
// (PROTOCOL.md 14).

func earlyUpdateFields() []field {
	return []field{
		{name: "update_type", also: "type", must: true, kind: isWord, words: []string{"media", "listen_switch", "session_type", "mcu_layout"}},
		{name: "use_audio", kind: isFlag},
		{name: "use_video", kind: isFlag},
		{name: "bitrate", kind: isNumber},
		{name: "record", kind: isFlag},
		{name: "session_type", kind: isWord, words: sessionTypes},
		{name: "publisher_id", also: "publisher", max: maxID},
		{name: "conf_id", max: maxID},
		{name: "password", max: maxID},
		{name: "layout", also: "mcu_layout", max: maxID},
	}
}

// addMuteFields converts use_audio and use_video to the fields of update_media.
func addMuteFields(v values) {
	for _, track := range []string{"audio", "video"} {
		if v.has("use_" + track) {
			v["mute_"+track] = !v.flag("use_" + track)
		}
	}
}

// earlyUpdate handles session/update.
func (m *mediaSession) earlyUpdate(ctx context.Context, q *request) (any, error) {
	switch v := q.values; v.text("update_type") {
	case "listen_switch":
		v["type"] = listen
		return m.setType(ctx, q)
	case "session_type":
		if !v.has("session_type") {
			return nil, refuse(missingField, "session_type")
		}
		v["type"] = v["session_type"]
		return m.setType(ctx, q)
	case "mcu_layout":
		v["action"] = "layout"
		return m.confAction(ctx, q)
	}
	addMuteFields(q.values)
	if _, err := m.update(ctx, q); err != nil {
		return nil, err
	}
	return nil, m.updateRecording(ctx, q)
}

// updateRecording applies the field record. The browser client repeats it in every update, so only a change counts.
func (m *mediaSession) updateRecording(ctx context.Context, q *request) error {
	on := q.values.flag("record")
	switch {
	case !q.values.has("record") || on == m.records:
		return nil
	case m.handler.server.env.Recorder == nil:
		return refuseOption("record while recording is off")
	case on:
		q.values["action"] = "start"
	default:
		q.values["action"] = "stop"
	}
	_, err := m.recorderAction(ctx, q)
	if f, _ := faultOf(err); err != nil && (f == nil || f.Code != noRecorder) { // the recording may have ended by itself
		return err
	}
	m.records = on
	return nil
}

// earlyUpdateForeign handles session/update for another user's member, which a moderator can only mute.
func (h *connHandler) earlyUpdateForeign(ctx context.Context, q *request) (any, error) {
	if q.values.text("update_type") != "media" || q.values.flag("record") {
		return nil, refuse(unauthorized)
	}
	if q.values.number("bitrate") == 0 { // the browser client always sends it
		delete(q.values, "bitrate")
	}
	addMuteFields(q.values)
	return h.updateForeign(ctx, q)
}
