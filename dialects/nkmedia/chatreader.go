package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// Nobody reads a conference's chat unseen. A client that reads without a media session gets a
// visible seat: the others see a participant who sends nothing, and can remove it. If only readers
// are left, these seats are given up so that the unused conference can end.
//
// Applications named in Config.Controllers are exempt.

// attrReads marks a participant that is in a room to read.
const attrReads = Name + "/reads"

// readTime is how long a client without a subscription stays visible after it has used the log.
const readTime = time.Minute

// reads reports whether a participant only reads the log.
func (p *person) reads() bool {
	if p.dialect != Name || p.attrs[attrReads] == "" {
		return false
	}
	all := p.own()
	return len(all) == 1 && all[0].reader
}

// used reports whether any participant does more than read.
func (r *roster) used() bool {
	return slices.ContainsFunc(r.people, func(p *person) bool { return p.known && !p.reads() })
}

// reader returns the visible seat from which the client uses the log. It returns nil for an
// application, and if the room is empty.
func (s *speaker) reader(ctx context.Context, room bridge.RoomID) (*seat, error) {
	if t := s.seatIn(room); t != nil || s.controls {
		return t, nil
	}
	info, err := s.d.env.Host.Lookup(ctx, room)
	switch {
	case err != nil:
		return nil, err
	case info.WaitingRoom:
		return nil, refuse(unauthorized) // readers do not wait for admission
	case info.Members == 0:
		return nil, nil
	}
	t, err := s.sit(ctx, room, map[string]string{attrReads: "1"})
	if err != nil {
		return nil, err
	}
	if t.waiting { // a moderator has put the user there
		t.vacate(ctx)
		return nil, refuse(unauthorized)
	}
	t.reads = true
	return t, nil
}

// busy keeps a reader's seat for another readTime.
func (t *seat) busy() {
	if t.rest != nil {
		t.rest()
	}
	t.rest = t.s.c.After(readTime, func(ctx context.Context) error {
		t.rest = nil
		if w := t.s.watches[t.room]; w == nil || !w.reads() {
			t.reads = false
			t.vacate(ctx)
		}
		return nil
	})
}

// reads reports whether a subscription that names the conference asks for its messages.
func (w *watch) reads() bool {
	return slices.ContainsFunc(w.subs, func(sub subscription) bool {
		_, ok := sub.level(topic{mediaClass, confClass, "msglog_new_msg", string(w.room)})
		return ok && sub.Obj != anything
	})
}

// hears reports whether the client is told what is said.
func (w *watch) hears() bool { return w.controls || w.inside(w.room) || !w.roster.used() }

// appear takes a visible seat while the client reads, and gives it up afterwards. A client that
// the room refuses gets no messages.
func (w *watch) appear(ctx context.Context) {
	t := w.seatIn(w.room)
	if _, barred := w.barred[w.room]; t != nil && !t.reads || w.controls || w.refused || barred {
		return
	}
	reads := w.reads() && w.roster.used()
	switch {
	case reads && t == nil:
		if _, err := w.reader(ctx, w.room); err != nil {
			w.log.Debug("not let in to read", "room", string(w.room), "err", err)
			w.refused = true
			w.c.After(readTime, func(context.Context) error {
				w.refused = false
				return nil
			})
		}
	case !reads && t != nil && (t.rest == nil || !w.roster.used()):
		t.reads = false
		t.vacate(ctx)
	}
}

// bar notes that a moderator has sent the user away from a room.
func (s *speaker) bar(room bridge.Info) {
	if len(s.barred) >= maxCached {
		clear(s.barred)
	}
	s.barred[room.ID] = room.Created
}

// isBarred reports whether a moderator has removed the user from this room. A later room of the
// same name does not count.
func (s *speaker) isBarred(ctx context.Context, room bridge.RoomID) bool {
	since, barred := s.barred[room]
	if !barred {
		return false
	}
	info, err := s.d.env.Host.Lookup(ctx, room)
	return err == nil && since.Equal(info.Created)
}

// sentAway stops the watch if p, whom a moderator has removed, is this client's user. It stays off
// until the user joins again or the room is created anew.
func (w *watch) sentAway(ctx context.Context, p bridge.Participant) bool {
	others := slices.ContainsFunc(w.seats, func(t *seat) bool {
		return t.room == w.room && !t.waiting && t.session.At.Self.ID != p.ID
	})
	if p.User == "" || p.User != w.grant.User || others || w.controls {
		return false
	}
	w.bar(w.session.At.Room)
	w.stop()
	w.leave(ctx, w.session)
	return true
}
