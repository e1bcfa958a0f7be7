package bridge

import (
	"slices"
	"time"
)

// Any visitor can create a room under a name that clients with PrivateCalls use. Such a client cannot lift a ban, so its
// ban lapses like a lock; see meeting_lapse.go.

// findLapseDialect returns BanDetails.SetIn for the ban of t by m.
func (r *room) findLapseDialect(m, t *member) string {
	shows := t.Shows
	if i := slices.IndexFunc(r.gone, func(d Departed) bool { return d.P.ID == t.ID }); i >= 0 && !r.members.has(t) {
		shows = r.gone[i].P.Shows
	}
	if !shows.Has(PrivateCalls) || !r.isUnproven(m) {
		return ""
	}
	return m.Dialect
}

// lapseBans starts, cancels and applies the deadlines of the bans that no moderator inside has set or can lift.
func (r *room) lapseBans() {
	was := r.deadlines.lapses.bans
	var due map[string]time.Time
	var attended []string
	for _, b := range r.banned {
		dialect := b.Details.SetIn
		switch _, isKnown := due[dialect]; {
		case dialect == "" || isKnown || slices.Contains(attended, dialect):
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
			r.liftBans(func(b Ban) bool { return b.Details.SetIn == dialect })
		}
	}
	r.deadlines.lapses.bans = due
}
