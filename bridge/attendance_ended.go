package bridge

import (
	"context"
	"time"
)

const reasonEnded NoticeKind = "refusal.ended"

// EndLife is how long the store remembers that a moderator has ended a room. A token with which a client reconnects by
// itself must not be valid for longer.
const EndLife = 30 * 24 * time.Hour

// HasMissedEnd reports whether a join with JoinRequest.Reconnects has failed because a moderator has ended the client's meeting.
func HasMissedEnd(err error) bool {
	return CodeOf(err) == Forbidden && ReasonOf(err).Kind == reasonEnded
}

// WasEnded reports whether a moderator has ended an earlier meeting in the session's room at or after t. A later join with
// t as JoinRequest.Reconnects could then fail with HasMissedEnd. It returns false if the room does not respond within a second.
func WasEnded(ctx context.Context, h Host, s *Session, t time.Time) bool {
	if room := s.At.Room; t.After(room.Created) && t.After(room.PreviousEnd) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req := ServiceRequest(s.MainRoom(), "probe")
	req.Reconnects = t
	return HasMissedEnd(ProbeJoin(ctx, h, req))
}

// checkMissedEnd refuses a client that reconnects by itself after the end of its meeting, because it would enter the next
// meeting with its devices on. Its user can still join.
//
// An attendance shows that the client belongs to the next meeting, for example after a move from another room. That is not
// true of a visible token holder, because all clients of an identity have one ID.
func (r *room) checkMissedEnd(req JoinRequest) error {
	missed := max(r.decided.Closed, r.decided.Ended).covers(req.Reconnects)
	if !missed || r.spec.Parent != "" {
		return nil
	}
	sharesID := req.Grant.Kind == GrantToken && !req.Kind.Hidden()
	if !sharesID && r.attendances.copyByID(req.ID) != nil {
		return nil
	}
	return Errorf(Forbidden, "the meeting has ended").WithReason(reasonEnded)
}
