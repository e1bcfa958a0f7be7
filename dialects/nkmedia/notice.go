package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// sendNotice sends a chat message from the server. The message is not in the log, so its msg_id is 0.
func (w *watch) sendNotice(n bridge.Notice, onResponse responseFunc) error {
	at := time.Now().UnixMicro()
	return w.deliverAndAwait(w.chatTopic(), object{
		"type": "text", "text": w.conn.FormatNotice(n), "msg_id": 0, "user_id": notice.ServerName, "session_id": notice.ServerDialect,
		"timestamp": at, misspelled: at,
	}, onResponse)
}

// sendNotice sends a notice as an info event of one of the client's sessions.
func (ms *membership) sendNotice(ctx context.Context, n bridge.Notice, onResponse responseFunc) error {
	for _, m := range ms.sessions {
		if m.pendingCreate == nil {
			return m.emitAndAwait(ctx, "info", object{"info": object{"type": "text", "text": ms.handler.conn.FormatNotice(n)}}, onResponse)
		}
	}
	return nil
}

// sendsAudio reports whether the client has a microphone that it has not muted itself.
func (ms *membership) sendsAudio() bool {
	for _, m := range ms.sessions {
		if m.published && m.tracks[bridge.Audio] && !m.mute[bridge.Audio] {
			return true
		}
	}
	return false
}

// showNotice sends a notice as a session's info event and, once per room, as a chat message. The watch sends the chat
// messages of the topics Chat and Restart itself.
func (ms *membership) showNotice(ctx context.Context, n notice.Notice) error {
	w := ms.handler.watches[ms.room]
	var onResponse responseFunc
	switch {
	case n.Topic == notice.Recording:
		onResponse = ms.trackRecordingNotice(ctx, n)
	case n.Topic == notice.Stream:
		onResponse = ms.trackStreamNotice(ctx, n)
	case n.Topic == notice.Chat, n.Topic == notice.Screens, n.Topic == notice.Move && ms.ownMove:
		return nil
	case n.Topic == notice.Move && w != nil && w.wantsMessages():
		return w.sendNotice(n.Value, nil)
	}
	inChat := n.Topic != notice.Restart && ms.handler.membershipIn(ms.room) == ms
	if inChat && n.Topic != notice.Recording && n.Topic != notice.Stream { // see repeatRecordingNotices
		ms.storeEarlyNotice(n.Value)
	}
	err := ms.sendNotice(ctx, n.Value, onResponse)
	if err == nil && w != nil && inChat {
		err = w.sendNotice(n.Value, onResponse)
	}
	return ms.handler.ignoreRefusal(err)
}

// trackRecordingNotice stores the notice of a recording, and returns the handler of the client's response. Each
// recording needs its own confirmation, which applies to all of the client's memberships in the room.
func (ms *membership) trackRecordingNotice(ctx context.Context, n notice.Notice) responseFunc {
	h, room := ms.handler, ms.session.Room()
	if ms.recordingNotice = n; n.Label.IsZero() {
		ms.setNotified(ctx, false)
		return nil
	}
	if slices.ContainsFunc(h.memberships, func(o *membership) bool { return o.notified && o.session.Room() == room }) {
		ms.setNotified(ctx, true)
	}
	return func(ctx context.Context, response frame) error {
		for _, o := range h.memberships {
			if response.ok && o.session.Room() == room && !o.recordingNotice.Label.IsZero() {
				o.setNotified(ctx, true)
			}
		}
		return nil
	}
}

// trackStreamNotice is trackRecordingNotice for a public stream.
func (ms *membership) trackStreamNotice(ctx context.Context, n notice.Notice) responseFunc {
	h, id := ms.handler, ms.notices.StreamID()
	if ms.streamNotice = n; id == 0 {
		ms.knownStream = 0
		return nil
	}
	confirm := func(ctx context.Context, o *membership) {
		o.knownStream = id
		_ = o.notices.ReportReceipt(ctx, id) // it retries by itself
	}
	isHere := func(o *membership) bool { return o.session.Room() == ms.session.Room() && o.notices.StreamID() == id }
	if slices.ContainsFunc(h.memberships, func(o *membership) bool { return isHere(o) && o.knownStream == id }) {
		confirm(ctx, ms)
	}
	return func(ctx context.Context, response frame) error {
		for _, o := range h.memberships {
			if response.ok && isHere(o) {
				confirm(ctx, o)
			}
		}
		return nil
	}
}

// setNotified reports to the room whether the client has confirmed the notice of the recording.
func (ms *membership) setNotified(ctx context.Context, notified bool) {
	if ms.notified != notified {
		ms.notified = notified
		_ = ms.reportNotified(ctx) // the membership has ended
	}
}

// reportNotified updates bridge.AttrUnnotified, and retries while the room is unreachable.
func (ms *membership) reportNotified(ctx context.Context) error {
	attrs := map[string]string{bridge.AttrUnnotified: "1"}
	if ms.notified {
		attrs[bridge.AttrUnnotified] = ""
	}
	err := ms.session.Do(ctx, bridge.SetAttrs{Attrs: attrs})
	if bridge.CodeOf(err) == bridge.Unavailable && ms.handler.conn.Has(ms.session) {
		ms.handler.conn.After(pollInterval, ms.reportNotified)
	}
	return ms.handler.ignoreRefusal(err)
}

// repeatRecordingNotices sends the unconfirmed notices again, because a new subscription may match them.
func (h *connHandler) repeatRecordingNotices(ctx context.Context) error {
	for _, ms := range h.memberships {
		if !ms.notified && !ms.recordingNotice.Label.IsZero() {
			if err := ms.showNotice(ctx, ms.recordingNotice); err != nil {
				return err
			}
		}
		if ms.knownStream != ms.notices.StreamID() && !ms.streamNotice.Label.IsZero() {
			if err := ms.showNotice(ctx, ms.streamNotice); err != nil {
				return err
			}
		}
	}
	return nil
}
