package nkmedia

import "context"

// suspend ends a watch, and stores the members that the client knows for the room's next watch.
func (w *watch) suspend(ctx context.Context) error {
	for _, e := range w.roster.people.All() {
		w.restoreAnnounced(e.id)
	}
	var known []member
	for _, members := range w.announced {
		known = append(known, members...)
	}
	if len(w.suspended) < w.server.cfg.Limits.Watches {
		w.suspended[w.room] = known
	}
	w.leave(ctx, w.session)
	return w.onLost(ctx, nil)
}

// stopDeparted sends stopped_member for the members that have left while the room's watch was suspended.
func (w *watch) stopDeparted() error {
	known := w.suspended[w.room]
	delete(w.suspended, w.room)
	if len(known) == 0 {
		return nil
	}
	present := map[string]bool{}
	for _, e := range w.roster.people.Values() {
		for _, m := range e.members() {
			present[m.id] = true
		}
	}
	for _, m := range known {
		if present[m.id] {
			continue
		}
		if err := w.sendMemberEvent("stopped_member", m); err != nil {
			return err
		}
	}
	return nil
}
