package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// From 1.15 the web frontend asks for consent once, and stores the answer until its user hangs up. The room needs an
// answer for each recording, so the connection repeats it (DECISIONS.md 27).

// docAsksEachTime is the key of a room document that exists if a frontend before 1.15 has started the latest
// recording. A site has one frontend, so the other pages of unknown version ask for each recording too.
const docAsksEachTime = Name + "/asks_each_time"

const (
	consentRetry = 2 * time.Second  // after the room has not accepted a repeated answer
	dialogTime   = 15 * time.Second // for the page's dialog, before a chat line explains how to answer
)

// consentState is a membership's part of the consent. The answer itself is in ticketClaims.
type consentState struct {
	inRoom       bridge.Consent // the room's value, including commands whose event is still unread
	asksEachTime bool           // docAsksEachTime exists
	scheduled    bool           // a timer will call repeatConsent
	byChat       bool           // the user has answered this recording in the chat, and needs no reminder
	cancelNotice func()         // may be nil
}

// setConsent handles set_consent. The other clients receive update.
func (ms *membership) setConsent(ctx context.Context, q consentCommand) error {
	answer := bridge.ConsentNo
	if *q.Consent {
		answer = bridge.ConsentYes
	}
	return ms.answerConsent(ctx, answer)
}

// answerConsent applies the user's answer. It stores the answer even if the room is unreachable, as the page does.
func (ms *membership) answerConsent(ctx context.Context, answer bridge.Consent) error {
	err := ms.sendConsent(ctx, answer, ms.dialogScope())
	ms.handler.storeConsent(ctx, answer, false)
	ms.scheduleConsent(consentRetry)
	return ms.reportRecordingFailure("notice.k3k.answerFailed", err)
}

// noteChatAnswer stores an answer that the session has executed as a chat command, and has confirmed if it was accepted.
func (ms *membership) noteChatAnswer(ctx context.Context, answer bridge.Consent, accepted bool) {
	onlyForStream := answer == bridge.ConsentYes && ms.isStreamed() && !ms.isRecorded()
	if onlyForStream && ms.handler.claims.Consent != bridge.ConsentYes {
		answer = bridge.ConsentUnknown
	}
	if accepted {
		ms.consent.inRoom, ms.consent.byChat = answer, ms.targets.on
	}
	ms.handler.storeConsent(ctx, answer, true)
	ms.scheduleConsent(consentRetry)
}

// dialogScope returns the scope of an answer in the client's dialog. A page that asks once does not ask again for a stream.
func (ms *membership) dialogScope() bridge.ConsentScope {
	if ms.asksOnce() {
		return bridge.ForRecordingsAndStreams
	}
	return bridge.ForAnnounced
}

func (ms *membership) sendConsent(ctx context.Context, answer bridge.Consent, scope bridge.ConsentScope) error {
	err := ms.session.Do(ctx, bridge.SetConsent{Consent: answer, Scope: scope})
	if err == nil {
		ms.consent.inRoom = answer
	}
	return err
}

// storeConsent writes the answer to the resumption token immediately, because the node may crash.
func (h *connHandler) storeConsent(ctx context.Context, answer bridge.Consent, byChat bool) {
	if h.claims.Consent == answer && (byChat || !h.claims.ConsentByChat) || !h.frontend.mayHave(sinceStreams) {
		return
	}
	h.claims.Consent, h.claims.ConsentByChat = answer, byChat
	if !h.isRedeemed(ctx) {
		h.storeResumption(ctx)
	}
}

// onOwnConsent follows the room's value. A different answer from another device replaces the page's.
func (ms *membership) onOwnConsent(ctx context.Context, answer bridge.Consent, by bridge.ParticipantID) {
	ms.consent.inRoom = answer
	contradicts := answer != bridge.ConsentUnknown && answer != ms.handler.claims.Consent
	if contradicts && by != ms.me.info().ID {
		ms.handler.storeConsent(ctx, bridge.ConsentUnknown, false)
	}
}

// asksOnce reports whether the client is taken for a page that stores its answer.
func (ms *membership) asksOnce() bool {
	f := ms.handler.frontend
	return !f.mayLack(sinceStreams) || f.mayHave(sinceStreams) && !ms.consent.asksEachTime
}

// shareConsentStyle updates docAsksEachTime before a page of unknown version starts a recording.
func (ms *membership) shareConsentStyle(ctx context.Context, asksEachTime bool) error {
	f := ms.handler.frontend
	isUnknown := f.mayHave(sinceStreams) && f.mayLack(sinceStreams)
	if !isUnknown || asksEachTime == ms.consent.asksEachTime {
		return nil
	}
	c := bridge.PutDoc{Key: docAsksEachTime, IfVersion: bridge.AnyVersion}
	if asksEachTime {
		c.Value = []byte("true")
	}
	return ms.session.Do(ctx, c)
}

// roomLacksConsent reports whether the stored answer must be repeated. A consent never replaces an objection.
func (ms *membership) roomLacksConsent() bool {
	switch ms.handler.claims.Consent {
	case bridge.ConsentNo:
		return ms.consent.inRoom != bridge.ConsentNo
	case bridge.ConsentYes:
		applies := ms.isRecorded() || ms.isStreamed() && !ms.handler.claims.ConsentByChat
		return ms.consent.inRoom == bridge.ConsentUnknown && applies && ms.asksOnce()
	}
	return false
}

// scheduleConsent repeats the answer after a delay, if necessary. Even a zero delay lets the current batch of events
// pass, which may contain an objection.
func (ms *membership) scheduleConsent(delay time.Duration) {
	if !ms.consent.scheduled && ms.roomLacksConsent() {
		ms.consent.scheduled = true
		ms.handler.conn.After(delay, ms.repeatConsent)
	}
}

func (ms *membership) repeatConsent(ctx context.Context) error {
	ms.consent.scheduled = false
	if ms.handler.membership != ms || !ms.roomLacksConsent() {
		return nil
	}
	answer, scope := ms.handler.claims.Consent, ms.dialogScope()
	if ms.handler.claims.ConsentByChat {
		scope = bridge.ForRecordings
	}
	if err := ms.sendConsent(ctx, answer, scope); err != nil {
		ms.log().Debug("could not repeat the answer to a recording; retrying", "err", err)
		ms.scheduleConsent(consentRetry)
		return nil
	}
	if answer == bridge.ConsentNo || !ms.isRecorded() { // the notice of a stream states whether the user appears
		return nil
	}
	return ms.sendNotice(bridge.NewNotice("notice.recording.consentRepeated"))
}

// remindOfConsent notifies a user who may be returning from group work that the earlier consent applies. Only the web
// frontend needs this; other clients get the notice of the recording.
func (ms *membership) remindOfConsent(at bridge.Snapshot) {
	returns := at.Room.Breakouts != nil && at.Room.IsRecorded() && at.Self.Consent == bridge.ConsentYes
	isWebFrontend := ms.queue.unpaced
	if !returns || !isWebFrontend {
		return
	}
	ms.handler.conn.After(0, func(context.Context) error { // after join_success
		if ms.handler.membership != ms || ms.consent.inRoom != bridge.ConsentYes {
			return nil
		}
		return ms.sendNotice(bridge.NewNotice("notice.recording.consentRepeated"))
	})
}

// showRecordingNotice handles the notice of a recording for a page that announces recordings itself. A user who does
// not consent in time gets a chat line, because the page may hold an answer that the server has lost.
func (ms *membership) showRecordingNotice(n notice.Notice) error {
	c := &ms.consent
	if c.cancelNotice != nil {
		c.cancelNotice()
		c.cancelNotice = nil
	}
	if !ms.handler.frontend.mayHave(sinceStreams) || n.Label.IsZero() {
		return nil
	}
	c.cancelNotice = ms.handler.conn.After(dialogTime, func(context.Context) error {
		if ms.handler.membership != ms || c.inRoom == bridge.ConsentYes || c.byChat {
			return nil
		}
		return ms.sendNotice(n.Value)
	})
	return nil
}
