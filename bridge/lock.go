package bridge

import (
	"slices"
	"time"
)

// rejoinTime is how long participants whose node was stopped or lost may rejoin a locked room. The room stays
// locked for that time even if it is empty.
const rejoinTime = 10 * time.Minute

// allowRejoin lets participants who were disconnected by the server pass the lock once.
func (r *room) allowRejoin(visitors ...Visitor) {
	if !r.locked || len(visitors) == 0 {
		return
	}
	r.rejoining = append(r.rejoining, visitors...)
	r.deadlines.rejoin = time.Now().Add(rejoinTime)
	r.markDirty()
}

// findRejoining returns the index of a joining participant in r.rejoining, or -1. Clients of some
// dialects send their name only after joining.
func (r *room) findRejoining(p Participant) int {
	joiner := visitorOf(p)
	if i := slices.IndexFunc(r.rejoining, joiner.sameAccount); i >= 0 {
		return i
	}
	return slices.IndexFunc(r.rejoining, func(v Visitor) bool {
		return v.User == "" && v.sharesAddress(joiner) && v.Dialect == joiner.Dialect && (joiner.Name == "" || v.Name == joiner.Name)
	})
}

// noteRejoined updates the participants who may pass the lock after a member has joined.
func (r *room) noteRejoined(m *member) {
	r.unsaved = r.unsaved || r.locked && m.isInside()
	if i := r.findRejoining(m.Participant); i >= 0 && !m.Kind.Hidden() {
		r.rejoining = slices.Delete(r.rejoining, i, i+1)
		r.markDirty()
	}
}

// unlockIfEmpty lifts the lock when the last participant is gone, so that the room can be used again.
func (r *room) unlockIfEmpty() {
	if r.locked && len(r.rejoining) == 0 && r.countIndependent() == 0 {
		r.locked = false
		r.markDirty()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// expireRejoining stops waiting for disconnected participants.
func (r *room) expireRejoining() {
	waited := len(r.rejoining) > 0
	r.rejoining, r.deadlines.rejoin = nil, time.Time{}
	if waited {
		r.markDirty()
		r.unlockIfEmpty()
	}
}

// pruneRejoining stops waiting for the participants who have lost their admission in another copy of the room.
func (r *room) pruneRejoining() {
	for i := range r.absent {
		if a := &r.absent[i]; !a.Admitted && a.Decided.Dropped != 0 {
			r.rejoining = slices.DeleteFunc(r.rejoining, func(v Visitor) bool { return v.ID == a.Visitor.ID })
		}
	}
}
