package bridge

// This file serves the nodes of release 0.5.0 in a mixed cluster, and a rollback to it. It expires with that release.

// listSentBack returns the evidence of the persons who were sent to the waiting room. 0.5.0 does not take that from
// their attendances.
func (r *room) listSentBack() (all []Ban) {
	r.attendances.each(func(a *Attendance, _ *member) {
		if !a.isSentBack() || a.Decided.SentBack <= r.decided.Settings[keyWaitingRoom] {
			return
		}
		who := a.identity()
		if !who.isAnonymous() {
			who.address = banKey{}
		}
		for _, key := range who.keys() {
			all = append(all, Ban{User: key.user, From: key.from, At: a.Decided.SentBack})
		}
	})
	return all
}
