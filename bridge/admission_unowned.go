package bridge

// Some protocols have no moderators. A room of their clients has no owner, so a visitor gains nothing by another dialect.

const (
	// AttrUnowned marks an ad hoc room in which only a grant makes a moderator. All other clients are at most speakers.
	AttrUnowned = "unowned"
	// AttrCommonRoom marks a room of the whole site. It implies AttrUnowned, whichever client opens the room.
	AttrCommonRoom = "common-room"
)

func (s *Spec) isUnowned() bool {
	return s.realm().IsAdHoc() && (s.Attrs[AttrUnowned] != "" || s.Attrs[AttrCommonRoom] != "")
}

// dropOwner removes the ways in which a client without a grant becomes a moderator of an unowned room. The node that runs
// the room applies it, also after a takeover.
func (s *Spec) dropOwner() {
	if !s.isUnowned() {
		return
	}
	delete(s.Secrets, Moderator)
	if s.Default != Listener {
		s.Default = Speaker
	}
}

// checkSharedRight is checkPermission for an action that every speaker may perform in an unowned room.
func (r *room) checkSharedRight(m *member, want Permissions) error {
	if r.spec.isUnowned() && m.Role == Speaker && m.isInside() && !m.IsRemote() {
		return nil
	}
	return m.checkPermission(want)
}
