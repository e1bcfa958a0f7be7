package nkmedia

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// Intervals and delays of watches.
const (
	pollInterval = time.Second     // between polls for conferences that do not exist yet
	settleTime   = 2 * time.Second // for a participant of another dialect to publish or send its name
	partTime     = settleTime / 8  // for that participant to leave after its last stream has ended
)

// watch is a hidden participant that converts a room's events to conference events (PROTOCOL.md 7).
type watch struct {
	*connHandler
	session   *bridge.Session
	room      bridge.RoomID
	roster    *roster
	announced map[bridge.ParticipantID][]member // members as the client knows them, for participants that are not settled
	soon      map[bridge.ParticipantID]func()   // cancels the scheduled sync of each participant
	api       bool                              // an NkMEDIA client is destroying the room

	refused bool // the room has recently refused the client as a reader
}

// wants reports whether any subscription matches a conference. With "*", it reports whether one matches all
// conferences.
func (h *connHandler) wants(room string) bool {
	return slices.ContainsFunc(h.subs, func(sub subscription) bool {
		switch {
		case sub.auto || sub.Class != mediaClass:
			return false
		case sub.Subclass != confClass && sub.Subclass != roomClass && sub.Subclass != wildcard:
			return false
		}
		return sub.Obj == wildcard || sub.topicFor(topic{Class: mediaClass, Subclass: confClass}).Obj == room
	})
}

// watchFor starts the watches that a new subscription needs. Existing members cause no events.
func (h *connHandler) watchFor(ctx context.Context, sub subscription) error {
	switch {
	case sub.Obj == wildcard && h.wants(wildcard):
		if err := h.watchAll(ctx, false); err != nil {
			return err
		}
	default:
		room := sub.room
		if room == "" || !h.wants(string(room)) {
			return nil
		}
		if most := h.server.cfg.Limits.Watches; h.watches[room] == nil && len(h.watches) >= most {
			return h.limitExceeded("watches", most)
		}
		if h.watchRoom(ctx, room, false); h.watches[room] != nil {
			h.watches[room].syncReader(ctx) // a wildcard subscription may have started the watch earlier
		}
	}
	h.schedulePoll()
	return nil
}

// unwatch stops the watches that no subscription needs.
func (h *connHandler) unwatch(ctx context.Context) {
	maps.DeleteFunc(h.unwatched, func(room bridge.RoomID, _ []member) bool { return !h.wants(string(room)) })
	for room, w := range h.watches {
		if !h.wants(string(room)) {
			w.stop()
			h.leave(ctx, w.session)
			h.releaseListeners(ctx, room)
		}
		w.syncReader(ctx)
	}
}

// schedulePoll polls for subscribed conferences that do not exist yet.
func (h *connHandler) schedulePoll() {
	if h.polling {
		return
	}
	h.polling = true
	h.conn.After(pollInterval, func(ctx context.Context) error {
		h.polling = false
		wanted := h.unwatchedRooms()
		if h.wants(wildcard) {
			if err := h.ignoreRefusal(h.watchAll(ctx, true)); err != nil {
				return err
			}
		}
		for _, room := range wanted {
			h.watchRoom(ctx, room, true)
		}
		if h.wants(wildcard) || len(h.unwatchedRooms()) > 0 {
			h.schedulePoll()
		}
		return nil
	})
}

// unwatchedRooms returns the conferences that subscriptions name and that have no watch.
func (h *connHandler) unwatchedRooms() (all []bridge.RoomID) {
	for _, sub := range h.subs {
		if sub.Obj == wildcard {
			continue
		}
		room := sub.room
		needsWatch := room != "" && h.watches[room] == nil && h.wants(string(room))
		if needsWatch && !slices.Contains(all, room) {
			all = append(all, room)
		}
	}
	return all
}

// watchAll watches all visible rooms.
func (h *connHandler) watchAll(ctx context.Context, news bool) error {
	infos, err := h.listVisibleRooms(ctx)
	if err != nil {
		return err
	}
	for _, info := range infos {
		if h.watches[info.ID] == nil {
			h.watchRoom(ctx, info.ID, news)
		}
	}
	return nil
}

// watchRoom starts to watch a room, unless the room refuses. If news is set, the client gets events for the room
// and its members.
func (h *connHandler) watchRoom(ctx context.Context, room bridge.RoomID, news bool) {
	if h.watches[room] != nil {
		return
	}
	if most := h.server.cfg.Limits.Watches; len(h.watches) >= most {
		if !h.exceeds["watches"] {
			_ = h.limitExceeded("watches", most) // only counted and logged: no request is waiting
		}
		return
	}
	w := &watch{connHandler: h, room: room, announced: map[bridge.ParticipantID][]member{}, soon: map[bridge.ParticipantID]func(){}}
	x, err := h.joinHidden(ctx, room, w)
	if err != nil {
		h.log.Debug("could not watch room", "room", string(room), "err", err)
		return
	}
	known := func(e *rosterEntry) bool { return !news && !e.namePending() && !h.isOwnReader(e) }
	w.session, w.roster = x, newRoster(x, known)
	w.api = slices.ContainsFunc(x.At.Docs, func(d bridge.Doc) bool { return d.Key == docEnd })
	dropSnapshot(x)
	h.watches[room] = w
	if err := w.start(ctx, news); err != nil {
		h.log.Debug("could not send the initial events of a room", "room", string(room), "err", err) // the connection is about to end
	}
}

// start sends events for the members that are not settled and, if news is set, for the room.
func (w *watch) start(ctx context.Context, news bool) error {
	if news {
		if err := w.sendConfEvent("created", confOf(w.session.At.Room).created()); err != nil {
			return err
		}
	}
	unsettled := slices.DeleteFunc(w.roster.people.Values(), func(e *rosterEntry) bool { return e.settled })
	for _, e := range sortByJoinTime(unsettled) {
		if err := w.syncMembers(ctx, w.roster.people.Edit(e.id), false); err != nil {
			return err
		}
	}
	w.syncReader(ctx)
	return w.stopDeparted(w.room, w.presentMembers)
}

// visibleMembers returns the members that represent a participant. It omits this client's own reader.
func (h *connHandler) visibleMembers(e *rosterEntry) []member {
	if h.isOwnReader(e) {
		return nil
	}
	return e.members()
}

func (h *connHandler) isOwnReader(e *rosterEntry) bool {
	return slices.ContainsFunc(h.memberships, func(ms *membership) bool { return ms.session.At.Self.ID == e.id }) && e.isReader()
}

// dropIfSettled drops the record of a participant's announced members if it equals the roster. That saves most of
// the memory in a large room.
func (w *watch) dropIfSettled(e *rosterEntry, now []member) {
	told := w.announced[e.id]
	if e.settled = len(told) > 0 && w.soon[e.id] == nil && slices.EqualFunc(told, now, func(a, b member) bool {
		a.provisional, b.provisional = false, false
		return a == b
	}); e.settled {
		delete(w.announced, e.id)
		w.roster.people.Share(e.id, e)
	}
}

// restoreAnnounced restores the record that dropIfSettled has dropped. It must be called before the roster
// changes.
func (w *watch) restoreAnnounced(id bridge.ParticipantID) {
	if e := w.roster.people.Edit(id); e != nil && e.settled {
		w.announced[id], e.settled = w.visibleMembers(e), false
	}
}

// onConfCreated handles the bus message that a client has created a conference.
func (h *connHandler) onConfCreated(ctx context.Context, data []byte) error {
	var m confNotice
	if json.Unmarshal(data, &m) != nil || !h.wants(string(m.Room)) || h.watches[m.Room] != nil {
		return nil
	}
	h.watchRoom(ctx, m.Room, true)
	if h.watches[m.Room] != nil {
		return nil
	}
	// The conference has already ended, or cannot be watched.
	if len(h.missed) >= h.server.cfg.Limits.Watches {
		clear(h.missed)
	}
	h.missed[m.Room] = true
	return h.deliver(topic{mediaClass, confClass, "created", string(m.Room)}, m.Body)
}

// onConfDestroyed handles the bus message that a client has destroyed a conference. It matters only for a
// conference that could not be watched.
func (h *connHandler) onConfDestroyed(data []byte) error {
	var m confNotice
	if json.Unmarshal(data, &m) != nil || !h.missed[m.Room] || h.watches[m.Room] != nil {
		return nil
	}
	delete(h.missed, m.Room)
	return h.deliver(topic{mediaClass, confClass, "destroyed", string(m.Room)}, m.Body)
}

func (w *watch) sendConfEvent(kind string, body any) error {
	return w.deliver(topic{mediaClass, confClass, kind, string(w.room)}, body)
}

// sendMemberEvent sends an event about a member. Only the body is the same for all clients.
func (w *watch) sendMemberEvent(kind string, m member) error {
	body, err := w.session.EncodeOnce(m.body(), func() ([]byte, error) { return dialects.EncodeJSON(m.body()) })
	if err != nil {
		return err
	}
	return w.sendConfEvent(kind, json.RawMessage(body))
}

// watchRenderers holds the handlers of a watch's room events.
var watchRenderers = dialects.NewRenderers(
	dialects.On((*watch).onSaid),
	dialects.On(func(w *watch, _ context.Context, e bridge.DocChanged) error {
		w.api = w.api || e.Doc.Key == docEnd
		return nil
	}),
	dialects.On(func(w *watch, _ context.Context, e bridge.Ended) error {
		w.stop()
		return w.sendConfEvent("destroyed", w.destroyedBody(e.Reason))
	}),
	dialects.On(func(w *watch, ctx context.Context, e bridge.RoomChanged) error { return w.onRoomChanged(ctx, e.Room) }),
	dialects.On(memberChanged[bridge.Joined]),
	dialects.On(memberChanged[bridge.Changed]),
	dialects.On(memberChanged[bridge.Left]),
	dialects.On(memberChanged[bridge.Published]),
	dialects.On(memberChanged[bridge.PublicationChanged]),
	dialects.On(memberChanged[bridge.Unpublished]),
)

// onEvent implements eventHandler.
func (w *watch) onEvent(ctx context.Context, e bridge.Event) error {
	// A client without a membership needs these notices, too.
	n, ok := notice.ForEvent(e)
	concernsWatcher := n.Topic == notice.Restart || n.Topic == notice.Chat && w.mayRead()
	if ok && concernsWatcher {
		return w.sendNotice(n.Value, nil)
	}
	return watchRenderers.Render(ctx, w, e)
}

// memberChanged handles an event that changes the roster.
func memberChanged[E bridge.Event](w *watch, ctx context.Context, event E) error { //nolint:revive // w is first, as in a method
	e := bridge.Event(event)
	id, _ := subject(e)
	w.restoreAnnounced(id)
	p := w.roster.apply(e)
	if err := w.syncMembers(ctx, p, false); err != nil {
		return err
	}
	if e, ok := e.(bridge.Left); ok && e.Reason == bridge.ByModerator && w.stopIfKicked(ctx, e.P) {
		return nil
	}
	w.syncReader(ctx)
	return nil
}

// onRoomChanged suspends the watch while the room is locked or has a waiting room, unless the client is in the
// room or is a controller.
func (w *watch) onRoomChanged(ctx context.Context, room bridge.Info) error {
	isOpen := !room.Locked && !room.WaitingRoom
	if isOpen || w.inRoom(w.room) || w.controls {
		return nil
	}
	return w.suspend(ctx)
}

// docEnd marks a room that an NkMEDIA client is about to destroy. It is a room document, so that a watch that
// starts in between also sees it.
const docEnd = Name + "/end"

// destroyedBody returns the body of the conference's "destroyed" event (PROTOCOL.md 10.6).
func (w *watch) destroyedBody(why bridge.Reason) object {
	code := userStop
	switch {
	case w.api:
		code = apiStop
	case why == bridge.Unused:
		code = timeout
	}
	body := reason(code)
	if why == bridge.ByShutdown || why == bridge.ByMove {
		body["shutdown"] = true
	}
	return body
}

// reason returns the body of a destroyed event.
func reason(code int) object { return object{"code": code, "reason": texts[code]} }

// onLost implements eventHandler. If the room is still subscribed to, polling for it resumes.
func (w *watch) onLost(context.Context, error) error {
	if w.watches[w.room] == w { // otherwise the conference has ended, and its members with it
		w.storeUnwatched(w.room, w.knownMembers())
	}
	w.stop()
	if w.wants(string(w.room)) {
		w.schedulePoll()
	}
	return nil
}

// stop removes the watch and cancels its timers.
func (w *watch) stop() {
	if w.watches[w.room] == w {
		delete(w.watches, w.room)
	}
	w.stopTimers()
}

func (w *watch) stopTimers() {
	for _, cancel := range w.soon {
		cancel()
	}
	clear(w.soon)
}

// syncMembers sends the events for changes in a participant's members. New members start before old ones stop, so
// that a participant who stays never seems to have left. If the participant may be about to publish, leave or send
// its name, the events are delayed; late is true once that delay has passed.
func (w *watch) syncMembers(ctx context.Context, e *rosterEntry, late bool) error {
	told := w.announced[e.id]
	want := e.withStandIn(w.visibleMembers(e), told, late)
	kept, wait, err := w.sendStarted(want, told, late)
	if err != nil {
		return err
	}
	for _, m := range told {
		if indexOf(want, m.id) >= 0 {
			continue
		}
		if wait > 0 {
			kept, wait = append(kept, m), partTime
		} else if err := w.sendMemberEvent("stopped_member", m); err != nil {
			return err
		}
	}
	w.announced[e.id] = kept
	if len(kept) == 0 {
		delete(w.announced, e.id)
	}
	w.scheduleSync(e, wait)
	w.dropIfSettled(e, want)
	return nil
}

// listMembers returns the members for a get_info response, except those whose name is pending. It records them, so
// that the client gets stopped_member for each even without a started_member.
func (h *connHandler) listMembers(room bridge.RoomID, people []*rosterEntry) (all []member) {
	all = make([]member, 0, len(people))
	for _, e := range people {
		if e.namePending() {
			continue
		}
		members := h.visibleMembers(e)
		all = append(all, members...)
		if w := h.watches[room]; w != nil {
			w.recordListed(e, members)
		}
	}
	return all
}

// recordListen records which tracks the client gets from a publisher, which is none if the request is refused. A lost
// track is announced late or not at all, so its return would otherwise not restart the member.
func (h *connHandler) recordListen(publisherID string, tracks dialects.Kinds) {
	for _, w := range h.watches {
		for _, told := range w.announced {
			if i := indexOf(told, publisherID); i >= 0 {
				told[i].tracks = told[i].tracks.And(tracks)
			}
		}
	}
}

// recordListed records the members of a participant in a get_info response.
func (w *watch) recordListed(e *rosterEntry, members []member) {
	if p := w.roster.people.Get(e.id); p != nil && p.settled && p.sameState(e) {
		return
	}
	w.restoreAnnounced(e.id)
	for _, m := range members {
		if indexOf(w.announced[e.id], m.id) < 0 {
			m.listed = true
			w.announced[e.id] = append(w.announced[e.id], m)
		}
	}
	if p := w.roster.people.Edit(e.id); p != nil {
		w.dropIfSettled(p, w.visibleMembers(p))
	}
}

// sendStarted sends started_member for new members. It returns the members that the client then knows, and the
// delay until the next sync, or 0 for none.
func (w *watch) sendStarted(want, told []member, late bool) (kept []member, wait time.Duration, err error) {
	for _, m := range want {
		i := indexOf(told, m.id)
		known := i >= 0 && !told[i].listed
		switch {
		case !known && m.provisional && !late:
			wait = settleTime
			if i >= 0 {
				kept = append(kept, told[i])
			}
		case known && m.restarts(told[i], late): // started again after its listeners have been notified of the end
			if !told[i].over {
				err = w.sendMemberEvent("stopped_member", told[i])
			}
			m.over = true // a get_info in the meantime still lists the member
			kept, wait = append(kept, m), max(wait, partTime)
		case known && m.same(told[i]):
			kept = append(kept, told[i])
		default: // new, or it has switched publishers or sent its name
			kept = append(kept, m)
			err = w.sendMemberEvent("started_member", m)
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

// scheduleSync schedules another syncMembers for a participant, unless one is pending. A wait of 0 cancels it.
func (w *watch) scheduleSync(e *rosterEntry, wait time.Duration) {
	cancel := w.soon[e.id]
	switch {
	case wait > 0 && cancel == nil:
		w.soon[e.id] = w.conn.After(wait, func(ctx context.Context) error {
			delete(w.soon, e.id)
			w.restoreAnnounced(e.id)
			return w.syncMembers(ctx, e, true)
		})
	case wait == 0 && cancel != nil:
		cancel()
		delete(w.soon, e.id)
	}
}
