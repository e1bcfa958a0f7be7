package bridge

import (
	"context"
	"time"
)

// detach releases the state from its session and starts runDetached.
func (h *sessionState) detach(ctx context.Context, s *Session, grace time.Duration) ResumeToken {
	if !h.heldBy(s) {
		return ""
	}
	away := &detachment{token: newResumeToken(), stop: make(chan struct{}), done: make(chan struct{})}
	h.mu.Lock()
	h.holder, h.memo, h.away = nil, s.Memo, away
	h.mu.Unlock()
	if grace <= 0 || h.link.Away(ctx, true, grace) != nil {
		_ = h.leave(ctx, ByLoss)
		return ""
	}
	wake := make(chan struct{}, 1)
	h.setWakeChannel(wake)
	if !h.local.watchDetached(h, away, wake) {
		_ = h.leave(ctx, ByLoss)
		return ""
	}
	return away.token
}

// runDetached enforces events while the client is away. It returns when the membership ends or the client resumes.
func (h *sessionState) runDetached(ctx context.Context, away *detachment, wake <-chan struct{}) {
	defer close(away.done)
	for {
		select {
		case <-wake:
			if _, err := h.drain(ctx, keepWhileDetached); err != nil {
				return
			}
		case <-away.stop:
			return
		case <-ctx.Done():
			h.finish()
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
func (h *sessionState) resume(ctx context.Context, away *detachment) (*Session, error) {
	close(away.stop)
	<-away.done
	at, _, err := h.retakeView(ctx)
	h.pending = nil // the snapshot includes their effects
	if err != nil {
		_ = h.leave(ctx, ByLoss)
		if CodeOf(err) == Closed || CodeOf(err) == Lagged {
			return nil, errNoMember()
		}
		return nil, err
	}
	s := &Session{Link: h.link, At: h.recordable.filterSnapshot(h.withoutEncrypted(at)), state: h}
	h.setWakeChannel(make(chan struct{}, 1))
	h.mu.Lock()
	over := h.over
	h.holder, h.away, s.Memo, h.memo = s, nil, h.memo, nil
	h.waiting = at.Waiting
	h.mu.Unlock()
	if over {
		return nil, errNoMember()
	}
	h.applyPermissions(at.Self.Can)
	h.applyAudiences(at)
	return s, nil
}

// Release frees a detached session whose client resumes on another node; see JoinRequest.Again. It closes the
// peers. The member stays in the room until it is resumed or its grace period ends. Release returns NotFound if
// the session no longer exists.
func (l *Local) Release(token ResumeToken) (RoomID, ParticipantID, error) {
	l.mu.Lock()
	h := l.away[token]
	delete(l.away, token)
	l.mu.Unlock()
	if h == nil {
		return "", ParticipantID{}, errNoMember()
	}
	l.count.detached.Add(-1)
	h.mu.Lock()
	away := h.away
	h.mu.Unlock()
	close(away.stop)
	<-away.done
	h.finish()
	return h.room, h.self, nil
}

// Resume resumes a detached session. It returns NotFound if the session no longer exists.
func (l *Local) Resume(ctx context.Context, token ResumeToken) (*Session, error) {
	l.mu.Lock()
	h := l.away[token]
	delete(l.away, token)
	l.mu.Unlock()
	if h == nil {
		return nil, errNoMember()
	}
	l.count.detached.Add(-1)
	h.mu.Lock()
	away := h.away
	h.mu.Unlock()
	return h.resume(ctx, away)
}

// watchDetached registers a detached session and starts its runDetached goroutine.
func (l *Local) watchDetached(h *sessionState, away *detachment, wake chan struct{}) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, held := l.sessions[h]; l.closed || !held {
		return false
	}
	l.away[away.token] = h
	l.count.detached.Add(1)
	l.tasks.Go(func() { h.runDetached(l.ctx, away, wake) })
	return true
}

// Detach keeps the membership and its peers for the grace period while the client is disconnected. Room events are
// still enforced on the peers, and the others see the participant as Away. The session cannot be used afterwards;
// the returned token resumes it once. If the membership has ended or grace is not positive, the session leaves and
// the token is empty.
func (s *Session) Detach(ctx context.Context, grace time.Duration) ResumeToken {
	return s.state.detach(ctx, s, grace)
}
