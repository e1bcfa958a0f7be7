package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// A manual call among Spreed clients is private: its media reaches only its parties and recorders (DECISIONS.md 24).

// joinsMeeting reports whether the client has a call with a participant of another dialect.
func (cs *calls) joinsMeeting() bool { return cs.firstVirtualCall() != nil }

// firstVirtualCall returns the oldest negotiated call with a participant of another dialect, or nil.
func (cs *calls) firstVirtualCall() *peerConn {
	for _, l := range cs.order {
		if l.state == stateNegotiated && l.remote.virtual() && !cs.meeting.isRecorder(l.remote) {
			return l
		}
	}
	return nil
}

// isPublic reports whether the whole room may receive the client's media.
func (m *meeting) isPublic() bool {
	return m.key.automatic() || m.calls.joinsMeeting()
}

// isCaptured reports whether a recording receives the client's media. A federated site's recorder gets no private call.
func (m *meeting) isCaptured() bool {
	return m.isRecorded() && (m.isPublic() || !m.room.RemoteRecording)
}

// audience returns the receivers of the client's camera, or nil for the whole room.
func (m *meeting) audience() *bridge.Audience {
	if m.isPublic() {
		return nil
	}
	var parties []bridge.ParticipantID
	for _, l := range m.calls.order {
		if l.isChosen() && !l.remote.virtual() {
			parties = append(parties, l.remote.ID)
		}
	}
	return &bridge.Audience{Audio: parties, Video: parties}
}

// isChosen reports whether the client has placed or accepted the call.
func (l *peerConn) isChosen() bool { return l.state != stateOffered }

// attrApart is how a node of the previous release marks a client whose call has no audience only because it is recorded.
const attrApart = "spreed/apart"

// isApart reports whether a Spreed member stays outside the meeting's calls.
func (m *member) isApart() bool { return m.camera.private || m.Attrs[attrApart] != "" }

// reach names the receivers of a client's screen, other than Spreed clients.
type reach uint8

const (
	noReceivers reach = iota
	onlyRecorders
	wholeRoom
)

func (m *meeting) screenReach() reach {
	switch {
	case m.isPublic():
		return wholeRoom
	case m.isCaptured():
		return onlyRecorders
	}
	return noReceivers
}

// privacy holds what the server has applied and reported of a client's audience.
type privacy struct {
	screenReach    reach
	knowsPublic    bool // the user has read that the whole room receives the call
	knowsRecording bool // see warnOfRecording
	hinted         bool // the user knows how to join the meeting
	isReviewDue    bool // reviewAudience is scheduled

	alerter *bridge.Participant // the sender of the last alert; may be nil
}

// syncAudience applies the client's calls and the recording to its camera and its screen.
func (m *meeting) syncAudience(ctx context.Context) {
	if m.key.automatic() || m.handler.meeting != m {
		return
	}
	if err := m.calls.up.setAudience(ctx, m.audience()); bridge.CodeOf(err) == bridge.Unavailable {
		m.scheduleReview()
	}
	if next := m.screenReach(); next != m.privacy.screenReach {
		m.privacy.screenReach = next
		m.screens.restartPull(ctx)
	}
	_ = m.warnOfPublicCall() // the read loop detects a closed socket
	_ = m.warnOfRecording()
	m.privacy.hinted = m.privacy.hinted || m.calls.joinsMeeting()
	if m.privacy.knowsPublic && !m.hasPublicCall() {
		m.scheduleReview()
	}
}

func (m *meeting) hasPublicCall() bool { return m.isPublic() && m.hasNegotiatedCall() }

func (m *meeting) hasNegotiatedCall() bool {
	return slices.ContainsFunc(m.calls.order, func(l *peerConn) bool { return l.state == stateNegotiated })
}

// warnOfPublicCall notifies the user once that the whole room receives the call.
func (m *meeting) warnOfPublicCall() error {
	if m.privacy.knowsPublic || m.handler.closed || !m.hasPublicCall() {
		return nil
	}
	m.privacy.knowsPublic = true
	return m.sendAlert("notice.spreed.call.public")
}

// warnOfRecording notifies the user once that a recording captures the call.
func (m *meeting) warnOfRecording() error {
	knew := m.privacy.knowsRecording
	m.privacy.knowsRecording = m.isCaptured() && m.hasNegotiatedCall() && (knew || !m.handler.closed)
	if knew || !m.privacy.knowsRecording {
		return nil
	}
	return m.sendAlert("notice.spreed.call.recording")
}

// applyNoticeToCall adds what a notice about the room means for a manual call.
func (m *meeting) applyNoticeToCall(n notice.Notice) error {
	switch {
	case m.key.automatic() || n.Label.IsZero():
	case n.Topic == notice.Recording && m.isRecorded() && !m.isCaptured():
		return m.sendCallNotice("notice.spreed.call.recordedElsewhere")
	case n.Topic == notice.Stream && m.recordedRoom().WillStream(m.self):
		return m.sendCallNotice("notice.spreed.call.notStreamed")
	case n.Topic == notice.Agents && !m.isPublic():
		return m.sendCallNotice("notice.spreed.call.noCaptions")
	}
	return nil
}

// renewHint makes reviewAudience repeat its hint if the departure of a member has taken the client out of the meeting.
func (m *meeting) renewHint(wasInMeeting bool) {
	if wasInMeeting && !m.calls.joinsMeeting() {
		m.privacy.hinted = false
	}
}

// onMoved repeats the hint, because a breakout room has its own meeting.
func (m *meeting) onMoved(bridge.SessionMoved) error {
	m.privacy.hinted = false
	m.scheduleReview()
	return nil
}

// scheduleReview delays reviewAudience, because a page hangs up its calls one after another.
func (m *meeting) scheduleReview() {
	if m.key.automatic() || m.privacy.isReviewDue {
		return
	}
	h := m.handler
	m.privacy.isReviewDue = true
	h.after(reviewDelay, func(ctx context.Context) error {
		if h.meeting != m {
			return nil
		}
		m.privacy.isReviewDue = false
		m.syncAudience(ctx)
		return m.reviewAudience(ctx)
	})
}

// reviewAudience notifies the user of a call that has become private again, and of a meeting that the user can join.
func (m *meeting) reviewAudience(ctx context.Context) error {
	mayRejoin := slices.ContainsFunc(m.held.peers, isVirtualID) || slices.ContainsFunc(m.calls.order, func(l *peerConn) bool { return l.remote.virtual() })
	if mayRejoin {
		return nil
	}
	other := m.firstVirtualIf(func(x *member) bool { return !x.dependent }) // an agent is no meeting
	hasMeeting := other != nil && !m.isRecorder(other)
	if m.privacy.knowsPublic && !m.hasPublicCall() {
		m.privacy.knowsPublic = false
		m.held.save(ctx) // otherwise a restart would take the client for a part of the meeting
		if err := m.confirmPrivateCall(); err != nil {
			return err
		}
	}
	if m.privacy.hinted || !hasMeeting {
		m.privacy.hinted = hasMeeting // the next meeting gets its own hint
		return nil
	}
	m.privacy.hinted = true
	name := bridge.NewNotice("notice.unnamed.callee")
	if other.Name != "" {
		name = bridge.Quote(other.Name)
	}
	if !m.calls.extendsCalls() {
		return m.sendCallNotice("notice.spreed.call.eachToJoin", "name", name)
	}
	return m.sendCallNotice("notice.spreed.call.toJoin", "name", name)
}

// confirmPrivateCall notifies the user of a call that continues without the meeting, if there is one.
func (m *meeting) confirmPrivateCall() error {
	if m.isPublic() || !m.calls.anyConnected() && !m.hasDirectCall() {
		return nil
	}
	text := bridge.NoticeKind("notice.spreed.call.private")
	if m.isCaptured() {
		text = "notice.spreed.call.stillRecorded"
	}
	if err := m.sendAlert(text); err != nil || len(m.room.Agents) == 0 {
		return err
	}
	return m.sendAlert("notice.spreed.call.noCaptions")
}

func (m *meeting) sendCallNotice(kind bridge.NoticeKind, args ...any) error {
	if !m.handler.cfg.Notes {
		return nil
	}
	return m.sendNotice(bridge.NewNotice(kind, args...))
}
