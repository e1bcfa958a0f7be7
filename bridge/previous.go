package bridge

// This file serves the nodes of release 0.6.0 in a mixed cluster. It expires with that release.

// isObsoleteDoc reports whether a document is 0.6.0's copy of a part of MeetingDecisions. An edge of 0.6.0 would keep
// microphones disabled for an outdated copy.
func isObsoleteDoc(d Doc) bool {
	return d.Key == "k3k/force_mute" || d.Key == "k3k/poll" || d.Key == "k3k/timer"
}

// errNoCompanions returns the error for a companion whose room runs on 0.6.0, which would not attribute its streams to its parent.
func errNoCompanions() error {
	return Errorf(Unavailable, "cannot connect media: the room runs on a node of release 0.6.0; upgrade or drain that node")
}

// dropUnmarkedStreams unpublishes the streams of a companion that have lost Publication.ByCompanion in the state of a
// node of 0.6.0, so that the companion's claim restores them.
func (r *room) dropUnmarkedStreams(claimed []Publication) {
	for _, is := range claimed {
		if p := r.pubs[is.ID]; p != nil && p.Owner == is.Owner && !p.ByCompanion {
			r.unpublish(p)
		}
	}
}
