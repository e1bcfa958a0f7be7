package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// A client cannot read a conference's chat invisibly. A client that reads without a media session joins as a
// visible participant, called a reader, which publishes nothing and can be kicked. If only readers remain, they
// leave, so that the unused conference can end.
//
// Applications named in Config.Controllers are exempt.

// attrReads marks a participant that has joined to read the message log.
const attrReads = Name + "/reads"

// readTime is how long a client without a subscription stays visible after it has used the message log.
const readTime = time.Minute

// isReader reports whether a participant only reads the message log.
func (e *rosterEntry) isReader() bool {
	if e.dialect != Name || e.attrs[attrReads] == "" {
		return false
	}
	all := e.sessionMembers()
	return len(all) == 1 && all[0].reader
}

// inUse reports whether any participant does more than read.
func (r *roster) inUse() bool { return r.active > 0 }

// joinAsReader returns the membership through which the client uses the message log, and joins if necessary.
// Instead of joining, it returns nil for a controller and for an empty room.
func (h *connHandler) joinAsReader(ctx context.Context, room bridge.RoomID) (*membership, error) {
	if ms := h.membershipIn(room); ms != nil || h.controls {
		return ms, nil
	}
	info, err := h.server.env.Host.Lookup(ctx, room)
	switch {
	case err != nil:
		return nil, err
	case info.WaitingRoom:
		return nil, refuse(unauthorized) // readers do not wait for admission
	case info.Members == 0:
		return nil, nil
	}
	t, err := h.joinVisible(ctx, room, map[string]string{attrReads: "1"}, false)
	if err != nil {
		return nil, err
	}
	if t.waiting { // a moderator has sent the user to the waiting room
		t.leaveIfUnused(ctx)
		return nil, refuse(unauthorized)
	}
	t.reads = true
	return t, nil
}

// extendReading keeps a reader in the room for another readTime.
func (ms *membership) extendReading() {
	if ms.cancelReadTimer != nil {
		ms.cancelReadTimer()
	}
	ms.cancelReadTimer = ms.handler.conn.After(readTime, func(ctx context.Context) error {
		ms.cancelReadTimer = nil
		if w := ms.handler.watches[ms.room]; w == nil || !w.wantsMessages() {
			ms.reads = false
			ms.leaveIfUnused(ctx)
		}
		return nil
	})
}

// wantsMessages reports whether a subscription names the conference and its messages. One for all types of
// events only watches, unless the client has used the message log.
func (w *watch) wantsMessages() bool {
	return slices.ContainsFunc(w.subs, func(sub subscription) bool {
		_, ok := sub.topicFor(w.chatTopic()).matchLevel(w.chatTopic())
		return ok && sub.Obj != wildcard && (sub.Type != wildcard || w.usesLog)
	})
}

func (w *watch) chatTopic() topic {
	return topic{mediaClass, confClass, "msglog_new_msg", string(w.room)}
}

// mayRead reports whether the client may receive the conference's messages.
func (w *watch) mayRead() bool { return w.controls || w.inRoom(w.room) || !w.roster.inUse() }

// syncReader joins as a reader while the client reads, and leaves afterwards. A client that the room refuses gets
// no messages.
func (w *watch) syncReader(ctx context.Context) {
	ms := w.membershipIn(w.room)
	if _, barred := w.barred[w.room]; ms != nil && !ms.reads || w.controls || w.refused || barred {
		return
	}
	reads := w.wantsMessages() && w.roster.inUse()
	switch {
	case reads && ms == nil:
		if _, err := w.joinAsReader(ctx, w.room); err != nil {
			w.log.Debug("could not join the room to read its message log", "room", string(w.room), "err", err)
			w.refused = true
			w.conn.After(readTime, func(context.Context) error {
				w.refused = false
				return nil
			})
		}
	case !reads && ms != nil && (ms.cancelReadTimer == nil || !w.roster.inUse()):
		ms.reads = false
		ms.leaveIfUnused(ctx)
	}
}

// bar records that a moderator has removed the user from a room.
func (h *connHandler) bar(room bridge.Info) {
	if len(h.barred) >= maxCached {
		clear(h.barred)
	}
	h.barred[room.ID] = room.Created
}

// isBarred reports whether a moderator has removed the user from this room. A later room of the
// same name does not count.
func (h *connHandler) isBarred(ctx context.Context, room bridge.RoomID) bool {
	since, barred := h.barred[room]
	if !barred {
		return false
	}
	info, err := h.server.env.Host.Lookup(ctx, room)
	return err == nil && since.Equal(info.Created)
}

// stopIfKicked stops the watch if p, whom a moderator has removed, is this client's user. The watch stays off
// until the user joins again or the room is recreated.
func (w *watch) stopIfKicked(ctx context.Context, p bridge.Participant) bool {
	others := slices.ContainsFunc(w.memberships, func(ms *membership) bool {
		return ms.room == w.room && !ms.waiting && ms.session.At.Self.ID != p.ID
	})
	if p.User == "" || p.User != w.grant.User || others || w.controls {
		return false
	}
	w.bar(w.session.At.Room)
	w.stop()
	w.leave(ctx, w.session)
	return true
}
