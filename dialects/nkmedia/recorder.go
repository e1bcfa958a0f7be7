package nkmedia

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
)

// maxURI is the maximum length of a recording's uri, in bytes.
const maxURI = 1024

// recorderActions maps the actions of recorder_action that control a running recording (PROTOCOL.md 8.11).
var recorderActions = map[string]recording.Action{"stop": recording.Stop, "pause": recording.Pause, "resume": recording.Resume}

// recorded is the stream of a session that recorder_action names.
type recorded struct {
	room bridge.RoomID
	pub  bridge.PublicationID
	has  dialects.Kinds
	in   *membership // this connection's participant in the room; nil for a controller outside it
	own  bool        // the publisher has sent the request itself
}

// findStarter returns the participant that has sent a request, or zero for a sender on another connection or outside the room.
func (r recorded) findStarter(q *request) bridge.ParticipantID {
	if r.in == nil || q.from != nil {
		return bridge.ParticipantID{}
	}
	return r.in.self.ID
}

// recorderAction handles recorder_action for a session of this connection.
func (m *mediaSession) recorderAction(ctx context.Context, q *request) (any, error) {
	if isPrivate(m.kind) || m.membership == nil || m.membership.waiting || m.pub.IsZero() {
		return nil, refuse(invalidOperation)
	}
	return m.handler.runRecorderAction(ctx, q, recorded{pub: m.pub, has: m.tracks, in: m.membership, own: m.kind == publish && q.from == nil})
}

// recorderActionForeign handles recorder_action for a member of another user or dialect.
func (h *connHandler) recorderActionForeign(ctx context.Context, q *request) (any, error) {
	p, err := h.requestedMember(ctx, q)
	if err != nil {
		return nil, err
	}
	if p.role != publisher {
		return nil, refuse(invalidOperation)
	}
	return h.runRecorderAction(ctx, q, recorded{room: p.room, pub: p.pub, has: p.has, in: h.membershipIn(p.room)})
}

// runRecorderAction authorizes and executes an action.
func (h *connHandler) runRecorderAction(ctx context.Context, q *request, of recorded) (any, error) {
	service, action := h.server.env.Recorder, q.values.text("action")
	control, known := recorderActions[action]
	switch {
	case action == "" || action == "get_actions":
		return object{"actions": []string{"start", "stop", "pause", "resume", "get_actions"}}, nil
	case !known && action != "start":
		return nil, refuse(invalidAction, action)
	case !h.mayRecord(q, of):
		return nil, refuse(unauthorized)
	}
	if of.in != nil {
		of.room = of.in.session.Room() // the server may have moved the participant
	}
	key := Name + "/" + q.values.text("session_id")
	running, _, err := service.List(ctx, recording.Filter{Room: of.room, Key: key})
	switch {
	case err != nil:
		return nil, err
	case !known:
		return h.startRecording(ctx, q, of, key, running)
	case len(running) == 0:
		return nil, refuse(noRecorder)
	}
	_, err = service.Control(ctx, running[0].ID, control)
	return nil, remapError(err, map[bridge.Code]int{bridge.Closed: noRecorder, bridge.NotFound: noRecorder})
}

// mayRecord reports whether the sender of a request is a controller or a moderator. Only a proven moderator may record
// the stream of another user.
func (h *connHandler) mayRecord(q *request, of recorded) bool {
	if h.actsAsController(q) {
		return true
	}
	if of.in == nil || !of.in.self.Can.Has(bridge.Managing) {
		return false
	}
	own := of.in.publisher()
	return own != nil && own.pub == of.pub || of.in.session.Proven() || h.server.env.Dev
}

// actsAsController reports whether the sender of a request is in Config.Controllers.
func (h *connHandler) actsAsController(q *request) bool {
	if q.from != nil {
		return q.by.Controls
	}
	return h.controls
}

// startRecording replaces a session's running recording with a new one.
func (h *connHandler) startRecording(ctx context.Context, q *request, of recorded, key string, running []recording.Recording) (any, error) {
	service, uri := h.server.env.Recorder, q.values.text("uri")
	req := recording.Request{
		Room: of.room, Scope: recording.Tracks, Format: recording.WebM, Key: key, Group: key, Dialect: Name, By: h.grant.User, ByName: h.user,
		Starter: of.findStarter(q),
	}
	if !h.actsAsController(q) { // an application records for many users
		req.Client = bridge.Creator{User: h.grant.User, Remote: h.conn.Remote}
	}
	if of.has[bridge.Audio] {
		req.Audio = of.pub
	}
	if of.has[bridge.Video] {
		req.Video = of.pub
	}
	var err error
	if req.Path, err = h.recordingPath(ctx, q, key); err != nil {
		return nil, err
	}
	for _, r := range running {
		if _, err := service.Control(ctx, r.ID, recording.Stop); err != nil && bridge.CodeOf(err) != bridge.Closed {
			return nil, err
		}
	}
	r, err := service.Start(ctx, req)
	if bridge.CodeOf(err) == bridge.NotSupported { // without FFmpeg, the captured files are the result
		req.Format = recording.Auto
		r, err = service.Start(ctx, req)
	}
	if err != nil {
		return nil, remapError(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound, bridge.Exists: invalidOperation})
	}
	if of.own { // a publisher that records itself consents, unless the request was refused
		if err := of.in.session.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordings}); err != nil {
			return nil, err
		}
	}
	if uri == "" {
		if uri = r.Location; !strings.Contains(uri, "://") {
			uri = "file://" + uri
		}
	}
	return object{"uri": uri}, nil
}

// recordingPath returns the file name for a recording, relative to the recorder's storage. Without a uri, the name
// has the session's ID and the number of its earlier recordings.
func (h *connHandler) recordingPath(ctx context.Context, q *request, group string) (string, error) {
	if uri := q.values.text("uri"); uri != "" {
		path := strings.TrimPrefix(uri, "file://")
		if strings.Contains(path, "://") {
			return "", refuse(invalidParameters)
		}
		return path, nil
	}
	_, n, err := h.server.env.Recorder.List(ctx, recording.Filter{Group: group, Limit: 1})
	return fmt.Sprintf("%s_p%04d.webm", url.PathEscape(q.values.text("session_id")), n), err
}

// runChatCommand sends a command through x. An answer to a recording applies to all of the client's participants in the room.
func (h *connHandler) runChatCommand(ctx context.Context, room bridge.RoomID, x *bridge.Session, say bridge.Say) error {
	answer, _ := x.ChatConsent(say.Text)
	if err := x.Do(ctx, say); err != nil || answer == bridge.ConsentUnknown {
		return err
	}
	for _, ms := range h.memberships {
		if ms.room == room && !ms.waiting && ms.session != x {
			if err := ms.session.Do(ctx, bridge.SetConsent{Consent: answer}); err != nil {
				return err
			}
		}
	}
	return nil
}
