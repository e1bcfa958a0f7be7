package bridge

import (
	"slices"
	"time"
)

// A server that imports a room's participants can record them without that room being recorded. It requests consent by a notice,
// and expects the answers as chat. This file forwards them, without showing them to local participants.

// attrForwardedAnswer marks a Say with an answer that is only for federated servers.
const attrForwardedAnswer = "consent/forwarded"

// federationDialect is the dialect of the service that exports a room.
const federationDialect = "livekit"

// requestsConsent reports whether an event is a federated server's notice of its recording or stream.
func requestsConsent(e Data) bool {
	if e.Topic != TopicNotice || e.From.IsZero() {
		return false
	}
	n := e.AsNotice()
	return slices.ContainsFunc([]NoticeKind{
		"notice.federation.excluded", "notice.federation.included", "notice.federation.streamExcluded", "notice.federation.streamIncluded",
	}, n.Contains)
}

// answerFederated is answerConsent for a sender whose consent another server has requested. That server confirms a change.
func (v commandView) answerFederated(answer Consent, do func(Command) error) (reply Notice, err error) {
	local := v
	local.federated = false
	switch {
	case v.recording:
		reply, err = local.answerConsent(answer, do)
	case answer == ConsentUnknown:
		reply = JoinNotices(Sentences, NewNotice("command.notUnderstood"), NewNotice("command.consent.unchanged"))
	case answer == ConsentNo:
		reply, err = NewNotice("command.consent.noPassedOn"), do(SetConsent{Consent: ConsentNo})
	default: // consent to that recording is not consent to the next local one
		reply = NewNotice("command.consent.yesPassedOn")
	}
	if err != nil || answer == ConsentUnknown {
		return reply, err
	}
	say := Say{ID: NewMessageID(), Text: ChatConsentNo, Attrs: map[string]string{attrForwardedAnswer: "true"}}
	if answer == ConsentYes {
		say.Text = ChatConsentYes
	}
	if v.remote { // its own server has replied
		reply = Notice{}
	}
	return reply, do(say.Unstored())
}

// forwardAnswer delivers a Say with attrForwardedAnswer, even if the chat is off.
func (r *room) forwardAnswer(m *member, c Say) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	r.broadcastIf(Said{ID: c.ID, From: m.ID, Name: m.Name, Text: c.Text, At: time.Now()}, func(o *member) bool {
		exports := o.isService() && o.Dialect == federationDialect && o.Kind != Recorder
		return o.Kind.Hidden() && (exports || o.IsRemote())
	})
	return nil
}
