package bridge

import (
	"slices"
	"time"
)

// This file notifies the sender of a private message that a failed link may have lost. Nodes neither store nor acknowledge
// such messages.

// PrivateLossWindow is how long a link can have been losing messages when its failure is detected.
const PrivateLossWindow = 10 * time.Second

// NoticePrivateLost is the kind of the notice for the sender of private messages within PrivateLossWindow of a failure.
const NoticePrivateLost NoticeKind = "notice.chat.privateLost"

// privateChat records a member's private messages to other nodes.
type privateChat struct {
	sent   map[*NodeQueue]time.Time // of the latest message; an entry ends with its queue
	warned time.Time                // when the member was last sent NoticePrivateLost
}

// trackPrivate records a message that has just been delivered. to is nil unless it is private.
func (r *room) trackPrivate(from, to *member) {
	if to == nil {
		return
	}
	switch q := to.out.nodeQueue; {
	case q == nil:
	case to.nodeLost():
		r.warnOfPrivateLoss(from)
	case from.private.sent == nil:
		from.private.sent = map[*NodeQueue]time.Time{q: time.Now()}
	default:
		from.private.sent[q] = time.Now()
	}
}

// reportPrivateLoss notifies the members who have just sent a private message through a queue that has ended. A queue
// without members has not failed.
func (r *room) reportPrivateLoss(q *NodeQueue) {
	var senders []*member
	for _, m := range r.members.order {
		if at, ok := m.private.sent[q]; ok && time.Since(at) < PrivateLossWindow {
			senders = append(senders, m)
		}
		delete(m.private.sent, q)
	}
	if slices.ContainsFunc(r.members.order, func(m *member) bool { return m.out.nodeQueue == q }) {
		for _, m := range senders {
			r.warnOfPrivateLoss(m)
		}
	}
}

// reportReplacedQueues is reportPrivateLoss for a node that attaches again before its previous queue was abandoned.
func (r *room) reportReplacedQueues(claims []Claim) {
	reported := map[*NodeQueue]bool{nil: true}
	for _, c := range claims {
		if m := r.members.byID[c.Member.Participant.ID]; m != nil && m.since.Equal(c.Since) && !reported[m.out.nodeQueue] {
			reported[m.out.nodeQueue] = true
			r.reportPrivateLoss(m.out.nodeQueue)
		}
	}
}

func (r *room) warnOfPrivateLoss(m *member) {
	m.private.warned = time.Now()
	r.sendTo(m, NewNotice(NoticePrivateLost).Event(m.ID))
}

// resendPrivateLoss repeats a notice that the member's own link may have lost.
func (r *room) resendPrivateLoss(m *member) {
	if time.Since(m.private.warned) < PrivateLossWindow {
		r.sendTo(m, NewNotice(NoticePrivateLost).Event(m.ID))
	}
}
