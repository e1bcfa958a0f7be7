package bridge

import "time"

const reasonEnded NoticeKind = "refusal.ended"

// HasMissedEnd reports whether a join with JoinRequest.Reconnects has failed because a moderator has ended the client's meeting.
func HasMissedEnd(err error) bool {
	return CodeOf(err) == Forbidden && ReasonOf(err).Kind == reasonEnded
}

// checkMissedEnd refuses a client that reconnects by itself after the end of its meeting, because it would start the next
// meeting with its devices on. Its user can still join.
//
// Some dialects know only a time before the client's join. Its attendance then shows that it belongs to the next meeting.
// A restart can lose that attendance, so the rule applies only for maxAbsence.
func (r *room) checkMissedEnd(req JoinRequest) error {
	end := max(r.decided.Closed, r.decided.Ended)
	missed := end.covers(req.Reconnects) && end.covers(time.Now().Add(-maxAbsence))
	if !missed || r.spec.Parent != "" || r.attendances.copyByID(req.ID) != nil {
		return nil
	}
	return Errorf(Forbidden, "the meeting has ended").WithReason(reasonEnded)
}
