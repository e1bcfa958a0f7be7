package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// A manual call among Spreed clients is private: its media reaches only its parties (DECISIONS.md 24).

// joinsMeeting reports whether the client has a call with a participant of another dialect.
func (cs *calls) joinsMeeting() bool { return cs.firstVirtualCall() != nil }

// firstVirtualCall returns the oldest negotiated call with a participant of another dialect, or nil.
func (cs *calls) firstVirtualCall() *peerConn {
	for _, l := range cs.order {
		if l.state == stateNegotiated && l.remote.virtual() {
			return l
		}
	}
	return nil
}

// isPublic reports whether the whole room may receive the client's media.
func (m *meeting) isPublic() bool {
	return m.key.automatic() || m.calls.joinsMeeting() || m.isRecorded()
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

// privacy holds what the server has applied and reported of a client's audience.
type privacy struct {
	isScreenPublic bool
	warned         bool // the user has read that the current call is public
	hinted         bool // the user knows how to join the meeting
	isReviewDue    bool // reviewAudience is scheduled
}

// syncAudience applies the client's calls and the recording to its camera and its screen.
func (m *meeting) syncAudience(ctx context.Context) {
	if m.key.automatic() || m.handler.meeting != m {
		return
	}
	audience := m.audience()
	if err := m.calls.up.setAudience(ctx, audience); bridge.CodeOf(err) == bridge.Unavailable {
		m.scheduleReview()
	}
	if isPublic := audience == nil; isPublic != m.privacy.isScreenPublic {
		m.privacy.isScreenPublic = isPublic
		m.screens.setPublic(ctx, isPublic)
	}
	_ = m.warnOfPublicCall() // the read loop detects a closed socket
	m.privacy.hinted = m.privacy.hinted || m.calls.joinsMeeting()
	if m.privacy.warned && !m.hasPublicCall() {
		m.scheduleReview()
	}
}

func (m *meeting) hasPublicCall() bool {
	return m.isPublic() && slices.ContainsFunc(m.calls.order, func(l *peerConn) bool { return l.state == stateNegotiated })
}

// warnOfPublicCall notifies the user once that the whole room receives the call.
func (m *meeting) warnOfPublicCall() error {
	if m.privacy.warned || m.handler.closed || !m.hasPublicCall() {
		return nil
	}
	m.privacy.warned = true
	if !m.calls.joinsMeeting() {
		return m.sendCallNotice("notice.spreed.call.recorded")
	}
	return m.sendCallNotice("notice.spreed.call.public")
}

// renewHint makes reviewAudience repeat its hint if the departure of a member has taken the client out of the meeting.
func (m *meeting) renewHint(wasInMeeting bool) {
	if wasInMeeting && !m.calls.joinsMeeting() {
		m.privacy.hinted = false
	}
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
	other := m.firstVirtual()
	hasMeeting := other != nil && !m.isRecorder(other)
	if m.privacy.warned && !m.hasPublicCall() {
		m.privacy.warned = false
		if err := m.confirmPrivateCall(ctx); err != nil {
			return err
		}
	}
	if m.privacy.hinted || !hasMeeting {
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
func (m *meeting) confirmPrivateCall(ctx context.Context) error {
	if m.isPublic() || !m.calls.anyConnected() && !m.hasDirectCall() {
		return nil
	}
	m.held.save(ctx) // otherwise a restart would connect the call to the meeting again
	return m.sendCallNotice("notice.spreed.call.private")
}

func (m *meeting) sendCallNotice(kind bridge.NoticeKind, args ...any) error {
	if !m.handler.cfg.Notes {
		return nil
	}
	return m.sendNotice(bridge.NewNotice(kind, args...))
}
