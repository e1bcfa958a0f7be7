package bridge

import "strconv"

// SessionStart returns the start of the participant's current session, as Unix time in milliseconds. A session that
// replaces another one keeps Joined, but has a later SessionStart. Without AttrSessionStart, the result is Joined.
func (p Participant) SessionStart() int64 {
	if start, err := strconv.ParseInt(p.Attrs[AttrSessionStart], 10, 64); err == nil {
		return start
	}
	return p.Joined.UnixMilli()
}

// orderSession makes the session of a new member later than the previous one of its id, because clients ignore a session
// that seems older. The member's node has proposed the start by its own clock. old may be nil.
func (r *room) orderSession(m, old *member) {
	if m.Attrs[AttrSessionStart] == "" || r.spec.Parent != "" { // a breakout room continues the session of the main room
		return
	}
	start := m.SessionStart()
	if old != nil {
		start = max(start, old.SessionStart()+1)
	}
	for i := range r.gone {
		if p := &r.gone[i].P; p.ID == m.ID {
			start = max(start, p.SessionStart()+1)
		}
	}
	m.Attrs[AttrSessionStart] = strconv.FormatInt(start, 10)
}

// sessionAttrs returns only the attributes by which clients recognize a session, or nil.
func sessionAttrs(attrs map[string]string) map[string]string {
	kept := map[string]string{}
	for _, key := range []string{AttrIdentity, AttrSession, AttrSessionStart} {
		if value := attrs[key]; value != "" {
			kept[key] = value
		}
	}
	if len(kept) == 0 || checkAttrs(kept, maxGoneAttrs) != nil {
		return nil
	}
	return kept
}
