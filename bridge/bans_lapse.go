package bridge

import (
	"slices"
	"time"
)

// Any visitor can create a room under a name that clients with PrivateCalls use. Such a client cannot lift a ban, so its
// ban lapses like a lock; see meeting_lapse.go. So does the ban of any other client's address, which it may share.

// findLapse returns BanDetails.SetIn and BanDetails.KeepsPerson for the ban of t by m.
func (r *room) findLapse(m, t *member) (setIn string, keepsPerson bool) {
	shows := t.Shows
	if i := slices.IndexFunc(r.gone, func(d Departed) bool { return d.P.ID == t.ID }); i >= 0 && !r.members.has(t) {
		shows = r.gone[i].P.Shows
	}
	keepsPerson = !shows.Has(PrivateCalls)
	if !r.isUnproven(m) || keepsPerson && !t.attendance.identity().address.from.IsValid() {
		return "", false
	}
	return m.Dialect, keepsPerson
}

// lapseBans starts, cancels and applies the deadlines of the bans that no moderator inside has set or can lift.
func (r *room) lapseBans() {
	was := r.deadlines.lapses.bans
	var due map[string]time.Time
	var attended []string
	isBurdened := len(r.banned) > 0 && slices.ContainsFunc(r.members.order, (*member).isInsideWithPrivateCalls)
	canLapse := func(b Ban) bool { return b.Details.SetIn != "" && (isBurdened || !b.Details.KeepsPerson) }
	for _, b := range r.banned {
		dialect := b.Details.SetIn
		switch _, isKnown := due[dialect]; {
		case !canLapse(b) || isKnown || slices.Contains(attended, dialect):
		case r.hasModeratorFor(dialect, ControlsBans, Kicking):
			attended = append(attended, dialect)
		default:
			if due == nil {
				due = map[string]time.Time{}
			}
			if due[dialect] = was[dialect]; due[dialect].IsZero() {
				due[dialect] = time.Now().Add(lapseTime)
			}
		}
	}
	for dialect, at := range due {
		if !time.Now().Before(at) {
			delete(due, dialect)
			r.applyLapse(func(b Ban) bool { return b.Details.SetIn == dialect && canLapse(b) })
		}
	}
	r.deadlines.lapses.bans = due
}

func (m *member) isInsideWithPrivateCalls() bool { return m.isInside() && m.Shows.Has(PrivateCalls) }

// applyLapse lifts the matching bans. Nodes can lift only a whole ban, so the evidence that remains becomes a new one.
func (r *room) applyLapse(match func(Ban) bool) {
	var remaining []Ban
	renewed := map[Stamp]Stamp{}
	for _, b := range r.banned {
		if !match(b) || !b.Details.KeepsPerson || b.isAddress() {
			continue
		}
		if renewed[b.At] == 0 {
			renewed[b.At] = r.stamp()
		}
		b.At, b.Details.SetIn, b.Details.KeepsPerson, b.Details.Anonymous = renewed[b.At], "", false, false
		remaining = append(remaining, b)
	}
	r.setBans(r.banned.with(remaining...))
	r.liftBans(match)
}
