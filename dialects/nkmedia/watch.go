package nkmedia

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Times of watches.
const (
	pollInterval = time.Second     // between polls for conferences that do not exist yet
	settleTime   = 2 * time.Second // for a foreign participant to publish or get a name
	partTime     = settleTime / 8  // for it to leave after its last stream has ended
)

// watch is a hidden seat that turns a room's events into conference events (PROTOCOL.md 7).
type watch struct {
	*speaker
	session *bridge.Session
	room    bridge.RoomID
	roster  *roster
	told    map[bridge.ParticipantID][]member // what the client knows of those who are not settled
	soon    map[bridge.ParticipantID]func()   // who is looked at again in a moment
	api     bool                              // a client of this dialect ends it

	refused bool // it was not let in to read, just now
}

// wants reports whether any subscription asks for a conference; "*": for all.
func (s *speaker) wants(room string) bool {
	return slices.ContainsFunc(s.subs, func(sub subscription) bool {
		switch {
		case sub.auto || sub.Class != mediaClass:
			return false
		case sub.Subclass != confClass && sub.Subclass != roomClass && sub.Subclass != anything:
			return false
		}
		return sub.Obj == anything || sub.of(topic{Class: mediaClass, Subclass: confClass}).Obj == room
	})
}

// watchFor starts the watches that a new subscription needs. Existing members cause no events.
func (s *speaker) watchFor(ctx context.Context, t topic) error {
	switch {
	case t.Obj == anything && s.wants(anything):
		if err := s.watchAll(ctx, false); err != nil {
			return err
		}
	default:
		room, err := bridge.Normalize(t.Obj)
		if err != nil || !s.wants(string(room)) {
			return nil
		}
		if most := s.d.cfg.Limits.Watches; s.watches[room] == nil && len(s.watches) >= most {
			return s.exceeded("watches", most)
		}
		if s.watchRoom(ctx, room, false); s.watches[room] != nil {
			s.watches[room].appear(ctx) // it may have been looked at before, among all
		}
	}
	s.keepLooking()
	return nil
}

// unwatch stops the watches that no subscription needs.
func (s *speaker) unwatch(ctx context.Context) {
	for room, w := range s.watches {
		if !s.wants(string(room)) {
			w.stop()
			s.leave(ctx, w.session)
		}
		w.appear(ctx)
	}
}

// keepLooking polls for wanted conferences that do not exist yet.
func (s *speaker) keepLooking() {
	if s.looking {
		return
	}
	s.looking = true
	s.c.After(pollInterval, func(ctx context.Context) error {
		s.looking = false
		wanted := s.missing()
		if s.wants(anything) {
			if err := s.ignoreRefusal(s.watchAll(ctx, true)); err != nil {
				return err
			}
		}
		for _, room := range wanted {
			s.watchRoom(ctx, room, true)
		}
		if s.wants(anything) || len(s.missing()) > 0 {
			s.keepLooking()
		}
		return nil
	})
}

// missing returns the conferences that subscriptions name and that have no watch.
func (s *speaker) missing() (all []bridge.RoomID) {
	for _, sub := range s.subs {
		if sub.Obj == anything {
			continue
		}
		room, err := bridge.Normalize(sub.Obj)
		if err == nil && s.watches[room] == nil && s.wants(string(room)) && !slices.Contains(all, room) {
			all = append(all, room)
		}
	}
	return all
}

// watchAll watches all listed rooms.
func (s *speaker) watchAll(ctx context.Context, news bool) error {
	infos, err := s.d.rooms.List(ctx)
	if err != nil {
		return err
	}
	for _, info := range infos {
		if s.watches[info.ID] == nil {
			s.watchRoom(ctx, info.ID, news)
		}
	}
	return nil
}

// watchRoom starts to watch a room, unless the room refuses. With news, the client gets events for the
// room and its members.
func (s *speaker) watchRoom(ctx context.Context, room bridge.RoomID, news bool) {
	if s.watches[room] != nil {
		return
	}
	if most := s.d.cfg.Limits.Watches; len(s.watches) >= most {
		if !s.exceeds["watches"] {
			_ = s.exceeded("watches", most) // nobody has asked just now
		}
		return
	}
	w := &watch{speaker: s, room: room, told: map[bridge.ParticipantID][]member{}, soon: map[bridge.ParticipantID]func(){}}
	x, err := s.visit(ctx, room, w)
	if err != nil {
		s.log.Debug("cannot look at a room", "room", string(room), "err", err)
		return
	}
	w.session, w.roster = x, newRoster(x.At)
	w.api = slices.ContainsFunc(x.At.Docs, func(d bridge.Doc) bool { return d.Key == docEnd })
	dropSnapshot(x)
	s.watches[room] = w
	if err := w.begin(ctx, news); err != nil {
		s.log.Debug("cannot tell of a room", "room", string(room), "err", err) // the connection is about to end
	}
}

// begin sends events for the room and its members or, without news, marks them as known.
func (w *watch) begin(ctx context.Context, news bool) error {
	if news {
		if err := w.tell("created", confOf(w.session.At.Room).created()); err != nil {
			return err
		}
	}
	for _, p := range w.roster.byJoinTime() {
		if !news && !p.namePending() {
			w.told[p.id] = w.others(p)
			w.settle(p, w.told[p.id])
		} else if err := w.review(ctx, p, false); err != nil {
			return err
		}
	}
	w.appear(ctx)
	return nil
}

// others returns the members that stand for a participant, without this client's own reader seat.
func (s *speaker) others(p *person) []member {
	all := p.members()
	if len(all) == 1 && all[0].reader && slices.ContainsFunc(s.seats, func(t *seat) bool { return t.session.At.Self.ID == p.id }) {
		return nil
	}
	return all
}

// settle drops the record of what the client knows of a participant if it equals the roster. That
// saves most of the memory in a large room.
func (w *watch) settle(p *person, now []member) {
	told := w.told[p.id]
	if p.settled = len(told) > 0 && w.soon[p.id] == nil && slices.EqualFunc(told, now, func(a, b member) bool {
		a.soon, b.soon = false, false
		return a == b
	}); p.settled {
		delete(w.told, p.id)
	}
}

// recall restores the record that settle has dropped, before the roster changes.
func (w *watch) recall(id bridge.ParticipantID) {
	if p := w.roster.find(id); p != nil && p.settled {
		w.told[id], p.settled = w.others(p), false
	}
}

// created handles the message that a client has created a conference.
func (s *speaker) created(ctx context.Context, data []byte) error {
	var m confNotice
	if json.Unmarshal(data, &m) != nil || !s.wants(string(m.Room)) || s.watches[m.Room] != nil {
		return nil
	}
	s.watchRoom(ctx, m.Room, true)
	if s.watches[m.Room] != nil {
		return nil
	}
	// It has ended already, or cannot be looked at.
	if len(s.missed) >= s.d.cfg.Limits.Watches {
		clear(s.missed)
	}
	s.missed[m.Room] = true
	return s.deliver(topic{mediaClass, confClass, "created", string(m.Room)}, m.Body)
}

// gone handles the message that a client has destroyed a conference which could not be watched.
func (s *speaker) gone(data []byte) error {
	var m confNotice
	if json.Unmarshal(data, &m) != nil || !s.missed[m.Room] || s.watches[m.Room] != nil {
		return nil
	}
	delete(s.missed, m.Room)
	return s.deliver(topic{mediaClass, confClass, "destroyed", string(m.Room)}, m.Body)
}

func (w *watch) tell(kind string, body any) error {
	return w.deliver(topic{mediaClass, confClass, kind, string(w.room)}, body)
}

// watchRenderers has the events that a watch acts on.
var watchRenderers = dialects.NewRenderers(
	dialects.On((*watch).said),
	dialects.On(func(w *watch, _ context.Context, e bridge.Restarting) error { return w.restarting(e) }),
	dialects.On(func(w *watch, _ context.Context, e bridge.DocChanged) error {
		w.api = w.api || e.Doc.Key == docEnd
		return nil
	}),
	dialects.On(func(w *watch, _ context.Context, e bridge.Ended) error {
		w.stop()
		return w.tell("destroyed", w.end(e.Reason))
	}),
	dialects.On(func(w *watch, ctx context.Context, e bridge.RoomChanged) error { return w.roomChanged(ctx, e.Room) }),
	dialects.On(memberChanged[bridge.Joined]),
	dialects.On(memberChanged[bridge.Changed]),
	dialects.On(memberChanged[bridge.Left]),
	dialects.On(memberChanged[bridge.Published]),
	dialects.On(memberChanged[bridge.PublicationChanged]),
	dialects.On(memberChanged[bridge.Unpublished]),
)

// event implements seatHandler.
func (w *watch) event(ctx context.Context, e bridge.Event) error {
	return watchRenderers.Render(ctx, w, e)
}

// memberChanged renders an event that changes the roster.
func memberChanged[E bridge.Event](w *watch, ctx context.Context, event E) error { //nolint:revive // w is first, as in a method
	e := bridge.Event(event)
	id, _ := subject(e)
	w.recall(id)
	p := w.roster.apply(e)
	if err := w.review(ctx, p, false); err != nil {
		return err
	}
	if e, ok := e.(bridge.Left); ok && e.Reason == bridge.ByModerator && w.sentAway(ctx, e.P) {
		return nil
	}
	w.appear(ctx)
	return nil
}

// roomChanged suspends an outsider's watch while the room is locked or has a waiting room.
func (w *watch) roomChanged(ctx context.Context, room bridge.Info) error {
	if !room.Locked && !room.WaitingRoom || w.inside(w.room) || w.controls {
		return nil
	}
	w.leave(ctx, w.session)
	return w.lost(ctx, nil)
}

// docEnd marks a room that a client of this dialect is about to destroy. It is a room document, so
// that a watch that starts in between sees it, too.
const docEnd = Name + "/end"

// end is why the conference has ended (PROTOCOL.md 10.6).
func (w *watch) end(why bridge.Reason) object {
	code := userStop
	switch {
	case w.api:
		code = apiStop
	case why == bridge.Unused:
		code = timeout
	}
	return reason(code)
}

// reason returns the body of a destroyed event.
func reason(code int) object { return object{"code": code, "reason": texts[code]} }

// lost implements seatHandler. A room that has not ended is looked for again.
func (w *watch) lost(context.Context, error) error {
	w.stop()
	if w.wants(string(w.room)) {
		w.keepLooking()
	}
	return nil
}

// stop forgets the room.
func (w *watch) stop() {
	if w.watches[w.room] == w {
		delete(w.watches, w.room)
	}
	for _, cancel := range w.soon {
		cancel()
	}
	clear(w.soon)
}

// review sends the events for changes in a participant's members. New members start before old
// ones stop, so that a participant who stays never seems gone. If it may be about to publish,
// leave or get a name, the events wait a moment; late says that this has passed.
func (w *watch) review(ctx context.Context, p *person, late bool) error {
	told := w.told[p.id]
	want := p.withStandIn(w.others(p), told, late)
	kept, wait, err := w.begun(want, told, late)
	if err != nil {
		return err
	}
	for _, m := range told {
		if indexOf(want, m.id) >= 0 {
			continue
		}
		if wait > 0 {
			kept, wait = append(kept, m), partTime
		} else if err := w.tell("stopped_member", m.body()); err != nil {
			return err
		}
	}
	w.told[p.id] = kept
	if len(kept) == 0 {
		delete(w.told, p.id)
	}
	w.later(p, wait)
	w.settle(p, want)
	return nil
}

// listed returns the members for a list that the client has asked for, without those who may still
// get a name. It records them, so that the client gets stopped_member for each even without a
// started_member.
func (s *speaker) listed(room bridge.RoomID, r *roster) (all []member) {
	w := s.watches[room]
	for _, p := range r.people {
		if p.namePending() {
			continue
		}
		if w != nil {
			w.recall(p.id)
		}
		for _, m := range s.others(p) {
			all = append(all, m)
			if w != nil && indexOf(w.told[p.id], m.id) < 0 {
				m.listed = true
				w.told[p.id] = append(w.told[p.id], m)
			}
		}
		if w != nil {
			if p := w.roster.find(p.id); p != nil {
				w.settle(p, s.others(p))
			}
		}
	}
	return all
}

// begun sends started_member for new members. It returns the members that the client then knows,
// and how long to wait before the next review, or 0 for none.
func (w *watch) begun(want, told []member, late bool) (kept []member, wait time.Duration, err error) {
	for _, m := range want {
		i := indexOf(told, m.id)
		known := i >= 0 && !told[i].listed
		switch {
		case !known && m.soon && !late:
			wait = settleTime
			if i >= 0 {
				kept = append(kept, told[i])
			}
		case known && m.restarts(told[i], late): // when those who listen have been told that this is over
			if !told[i].over {
				err = w.tell("stopped_member", told[i].body())
			}
			m.over = true // a client that asks meanwhile learns of it all the same
			kept, wait = append(kept, m), max(wait, partTime)
		case known && m.same(told[i]):
			kept = append(kept, told[i])
		default: // or it listens to another publisher now, or has got a name
			kept = append(kept, m)
			err = w.tell("started_member", m.body())
		}
		if err != nil {
			return nil, 0, err
		}
	}
	return kept, wait, nil
}

func indexOf(all []member, id string) int {
	return slices.IndexFunc(all, func(m member) bool { return m.id == id })
}

// later schedules another review of a participant, unless one is pending. A wait of 0 cancels it.
func (w *watch) later(p *person, wait time.Duration) {
	cancel := w.soon[p.id]
	switch {
	case wait > 0 && cancel == nil:
		w.soon[p.id] = w.c.After(wait, func(ctx context.Context) error {
			delete(w.soon, p.id)
			w.recall(p.id)
			return w.review(ctx, p, true)
		})
	case wait == 0 && cancel != nil:
		cancel()
		delete(w.soon, p.id)
	}
}
