package bridge

import (
	"context"
	"time"
)

// detach releases the state from its session and starts runDetached.
func (st *sessionState) detach(ctx context.Context, s *Session, grace time.Duration) ResumeToken {
	if !st.heldBy(s) {
		return ""
	}
	away := &detachment{token: newResumeToken(), stop: make(chan struct{}), done: make(chan struct{})}
	st.mu.Lock()
	st.holder, st.memo, st.away = nil, s.Memo, away
	st.mu.Unlock()
	st.local.places.detach(st)
	if grace <= 0 || st.link.Away(ctx, true, grace) != nil {
		_ = st.leave(ctx, ByLoss)
		return ""
	}
	wake := make(chan struct{}, 1)
	st.setWakeChannel(wake)
	if !st.local.watchDetached(st, away, wake) {
		_ = st.leave(ctx, ByLoss)
		return ""
	}
	return away.token
}

// runDetached enforces events while the client is away. It returns when the membership ends or the client resumes.
func (st *sessionState) runDetached(ctx context.Context, away *detachment, wake <-chan struct{}) {
	defer close(away.done)
	st.out.setDetached(st.self)
	defer st.out.setDetached(ParticipantID{})
	st.share.detached.Add(1)
	defer st.share.detached.Add(-1)
	for {
		select {
		case <-wake:
			if _, err := st.drain(ctx, keepWhileDetached); err != nil {
				return
			}
		case <-away.stop:
			return
		case <-ctx.Done():
			st.finish(ByShutdown)
			return
		}
	}
}

// keepWhileDetached reports whether an event stays queued for a client that is away. Peer states do, because no
// snapshot contains them. Data channel messages do not, because no handler would respond to them.
func keepWhileDetached(e Event) bool {
	_, ok := peerOf(e)
	_, message := e.(PeerMessage)
	return ok && !message
}

// resume attaches the state to a new session.
func (st *sessionState) resume(ctx context.Context, away *detachment) (*Session, error) {
	close(away.stop)
	<-away.done
	if CodeOf(st.local.checkGrant(ctx, st.route.req.Grant)) == Forbidden {
		_ = st.leave(ctx, ByModerator)
		return nil, errNoMember()
	}
	st.resetOtherRooms()
	at, home, err := st.retakeView(ctx)
	st.pending = nil // the snapshot includes their effects
	if err != nil {
		_ = st.leave(ctx, ByLoss)
		if CodeOf(err) == Closed || CodeOf(err) == Lagged {
			return nil, errNoMember()
		}
		return nil, err
	}
	if !st.shows.Has(ShowsBreakouts) { // the client may have missed its move to a group
		at.Gone = home.Gone
	}
	st.resumeDevices(at.TurnedOff)
	s := &Session{Link: st.link, At: st.filterSnapshot(st.resumeDelivery(at)), state: st}
	st.setWakeChannel(make(chan struct{}, 1))
	st.mu.Lock()
	over := st.over
	st.holder, st.away, s.Memo, st.memo = s, nil, st.memo, nil
	st.waiting, st.call.next.Name = at.Waiting, at.Self.Name
	st.call.next.Resumes++
	st.call.hungUp = false
	st.audio.repeat = st.audio.notified != 0
	st.mu.Unlock()
	if over {
		return nil, errNoMember()
	}
	st.out.awaitReturns(at.Self, st.share)
	st.local.places.resume(st)
	st.applyPermissions(at.Self.Can)
	st.applyAudiences(at)
	return s, nil
}

// Release frees a detached session whose client resumes on another node; see JoinRequest.Again. It closes the
// peers. The member stays in the room until it is resumed or its grace period ends. Release returns NotFound if
// the session no longer exists.
func (l *Local) Release(token ResumeToken) (RoomID, ParticipantID, error) {
	l.mu.Lock()
	st := l.away[token]
	delete(l.away, token)
	l.mu.Unlock()
	if st == nil {
		return "", ParticipantID{}, errNoMember()
	}
	l.count.detached.Add(-1)
	st.mu.Lock()
	away := st.away
	st.mu.Unlock()
	close(away.stop)
	<-away.done
	st.finish(ByMove)
	return st.room, st.memberID(), nil
}

// Resume resumes a detached session. It returns NotFound if the session no longer exists.
func (l *Local) Resume(ctx context.Context, token ResumeToken) (*Session, error) {
	l.mu.Lock()
	st := l.away[token]
	delete(l.away, token)
	l.mu.Unlock()
	if st == nil {
		return nil, errNoMember()
	}
	l.count.detached.Add(-1)
	st.mu.Lock()
	away := st.away
	st.mu.Unlock()
	return st.resume(ctx, away)
}

// watchDetached registers a detached session and starts its runDetached goroutine.
func (l *Local) watchDetached(st *sessionState, away *detachment, wake chan struct{}) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, held := l.sessions[st]; l.closed || !held {
		return false
	}
	l.away[away.token] = st
	l.count.detached.Add(1)
	l.tasks.Go(func() { st.runDetached(l.ctx, away, wake) })
	return true
}

// Detach keeps the membership and its peers for the grace period while the client is disconnected. Room events are
// still enforced on the peers, and the others see the participant as Away. The session cannot be used afterwards;
// the returned token resumes it once. If the membership has ended or grace is not positive, the session leaves and
// the token is empty.
func (s *Session) Detach(ctx context.Context, grace time.Duration) ResumeToken {
	return s.state.detach(ctx, s, grace)
}
