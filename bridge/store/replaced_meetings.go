package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// meetingState is the part of a meeting that a restore compares.
type meetingState struct {
	cancelled time.Time // zero unless the meeting is cancelled
}

func (s snapshot) visitMeetings(ctx context.Context, f func(id string, room bridge.RoomID, state meetingState, organizer string)) error {
	return s.visit(ctx, "meetings", `SELECT id, room, series IS NULL, body FROM meetings`, func(from row) error {
		var id string
		var room bridge.RoomID
		var isMain bool
		var b body
		var state meetingState
		err := from.Scan(&id, &room, &isMain, jsonScanner{&b})
		if b.Cancelled && isMain {
			state.cancelled = b.Updated
		}
		f(id, room, state, mailOwner(b.Organizer.Mail))
		return err
	})
}

func (r *replacedStore) readMeetings(ctx context.Context, s snapshot) error {
	r.meetings = map[string]meetingState{}
	return s.visitMeetings(ctx, func(id string, _ bridge.RoomID, state meetingState, _ string) { r.meetings[id] = state })
}

// findCancellations finds the meetings that were cancelled later. They return like deleted ones.
func (m *accessMerge) findCancellations(ctx context.Context) error {
	m.cancelled, m.organizers = map[bridge.RoomID]time.Time{}, map[string]string{}
	return m.visitMeetings(ctx, func(id string, room bridge.RoomID, state meetingState, organizer string) {
		if at := m.old.meetings[id].cancelled; !at.IsZero() && state.cancelled.IsZero() {
			m.cancelled[room], m.report.Rooms = at, append(m.report.Rooms, room)
		}
		if organizer != "" {
			m.organizers[id] = organizer
		}
	})
}

// attendeeKey is a hash of a meeting's ID and of an attendee's invitation, address or account.
type attendeeKey [16]byte

// attendeeState is the part of an attendee that a restore compares.
type attendeeState struct {
	role       bridge.Role
	invitation persist.Invitation
}

// listedAttendee is an attendee with the parts of its meeting from which its grant derives.
type listedAttendee struct {
	persist.Attendee
	meeting, creator string
	room             bridge.RoomID
	created          time.Time
	address          string // its own, or that of its account
	user             string // of its account
}

func (a listedAttendee) grant() bridge.Grant {
	m := persist.Meeting{Created: a.created}
	m.Room.Spec.ID = a.room
	return a.Grant(m)
}

func (a listedAttendee) keyOf(name string) attendeeKey {
	sum := sha256.Sum256([]byte(a.meeting + " " + name))
	return attendeeKey(sum[:len(attendeeKey{})])
}

// visitAttendees calls f with the attendees of each meeting that has any.
func (s snapshot) visitAttendees(ctx context.Context, f func([]listedAttendee)) error {
	var list []listedAttendee
	err := s.visit(ctx, "attendees", `SELECT a.meeting, m.creator, m.room, m.created, a.account, a.name, a.mail, a.role, a.answer,
		COALESCE(own.mail, ''), COALESCE(own.subject, ''), `+s.selectSince(invitationsMigration, `a.grant_id, a.invited`, `'', NULL`)+`
		FROM attendees a JOIN meetings m ON m.id = a.meeting LEFT JOIN accounts own ON own.id = a.account
		ORDER BY a.meeting, a.position`, func(from row) error {
		var a listedAttendee
		err := from.Scan(&a.meeting, &a.creator, &a.room, timeScanner{&a.created}, idScanner{&a.Account}, &a.Name, &a.Mail, &a.Role, &a.Answer,
			&a.address, &a.user, &a.Invitation.ID, timeScanner{&a.Invitation.Issued})
		if len(list) > 0 && list[0].meeting != a.meeting {
			f(list)
			list = nil
		}
		a.address = cmp.Or(mailKey(a.Mail), a.address)
		list = append(list, a)
		return err
	})
	if err == nil && len(list) > 0 {
		f(list)
	}
	return err
}

func (r *replacedStore) readAttendees(ctx context.Context, s snapshot) error {
	r.attendees = map[attendeeKey]attendeeState{}
	return s.visitAttendees(ctx, func(list []listedAttendee) {
		for _, a := range list {
			for _, name := range []string{string(a.grant().ID), a.address, idText(a.Account)} {
				if name != "" {
					r.attendees[a.keyOf(name)] = attendeeState{a.Role, a.Invitation}
				}
			}
		}
	})
}

// findRole returns an attendee's role in the replaced store. An attendee without a stored invitation gets another grant when
// its placeholder account is claimed.
func (r *replacedStore) findRole(a listedAttendee) (role bridge.Role, listed bool) {
	later, listed := r.attendees[a.keyOf(string(a.grant().ID))]
	if !listed && a.Invitation.ID == "" && a.address != "" {
		later, listed = r.attendees[a.keyOf(a.address)]
	}
	return later.role, listed
}

// findReinvitation returns the replaced store's entry for an attendee who was removed and invited again. taken holds the
// invitations of its meeting. A user is not matched by its address, which may be unverified.
func (m *accessMerge) findReinvitation(a listedAttendee, taken map[bridge.GrantID]bool) (later attendeeState, found bool) {
	if _, listed := m.old.attendees[a.keyOf(string(a.grant().ID))]; listed || m.schema.index(invitationsMigration) < 0 {
		return later, false
	}
	name := a.address
	if a.user != "" && !strings.HasPrefix(a.user, string(persist.PlaceholderUser(""))) {
		name = idText(a.Account)
	}
	later = m.old.attendees[a.keyOf(name)]
	return later, later.invitation.ID != "" && !taken[later.invitation.ID]
}

// mergeAttendee returns an attendee with its later role and invitation, and whether it stays invited. It adds that
// invitation to taken.
func (m *accessMerge) mergeAttendee(a listedAttendee, taken map[bridge.GrantID]bool) (_ listedAttendee, stays bool) {
	g, name := a.grant(), cmp.Or(a.address, a.user, a.Name)
	role, listed := m.old.findRole(a)
	_, hasMeeting := m.old.meetings[a.meeting]
	later, isReinvited := m.findReinvitation(a, taken)
	if (!listed || isReinvited) && m.isRemoved(g, a.Invitation.Issued, !hasMeeting) {
		if isReinvited {
			m.withdraw(string(g.ID), a.room, "earlier invitation of "+name)
			a.Invitation, a.Role, taken[later.invitation.ID] = later.invitation, min(a.Role, later.role), true
			return a, true
		}
		m.withdraw(string(g.ID), a.room, "invitee "+name)
		return a, false
	}
	m.spareGrant(g.ID)
	isDemoted := listed && a.Role == bridge.Moderator && role < a.Role
	if change := changePrefix + string(g.ID); isDemoted && m.isLaterChange(change) {
		m.withdraw(change, a.room, "co-host "+name)
		a.Role = role
	}
	return a, true
}

// keepAttendees removes the invitees and demotes the co-hosts that the replaced store has removed or demoted.
func (m *accessMerge) keepAttendees(ctx context.Context) error {
	var meetings []any
	var rows, owners [][]any
	hasGrants := m.schema.index(invitationsMigration) >= 0
	err := m.visitAttendees(ctx, func(list []listedAttendee) {
		var remaining []listedAttendee
		taken := map[bridge.GrantID]bool{}
		for _, a := range list {
			taken[a.Invitation.ID] = true
		}
		for _, a := range list {
			if a, stays := m.mergeAttendee(a, taken); stays {
				remaining = append(remaining, a)
			}
		}
		if slices.Equal(list, remaining) {
			return
		}
		meetings, owners = append(meetings, list[0].meeting), append(owners, m.listRemovedOwners(list, remaining)...)
		for i, a := range remaining {
			values := []any{a.meeting, i, idText(a.Account), a.Name, a.Mail, int64(a.Role), int64(a.Answer)}
			if hasGrants {
				values = append(values, string(a.Invitation.ID), toMicros(a.Invitation.Issued))
			}
			rows = append(rows, values)
		}
	})
	if err == nil {
		err = execForKeys(ctx, m.tx, `DELETE FROM attendees WHERE meeting IN (%s)`, meetings)
	}
	if err == nil {
		err = insert(ctx, m.tx, `INSERT INTO attendees (meeting, position, account, name, mail, role, answer`+
			m.selectSince(invitationsMigration, `, grant_id, invited`, ``)+`) VALUES `, rows)
	}
	if err == nil {
		err = execForKeys(ctx, m.tx, `UPDATE meetings SET invited = (SELECT COUNT(*) FROM attendees WHERE meeting = meetings.id) WHERE id IN (%s)`, meetings)
	}
	if err != nil {
		return err
	}
	return execForRows(ctx, m.tx, `WITH gone (meeting, owner) AS (VALUES %s)
		DELETE FROM calendar WHERE (meeting, owner) IN (SELECT meeting, owner FROM gone)`, owners)
}

// listRemovedOwners returns the keys of the calendar rows that only a meeting's removed attendees have needed.
func (m *accessMerge) listRemovedOwners(before, remaining []listedAttendee) (keys [][]any) {
	meeting := before[0].meeting
	needed := map[string]bool{"": true}
	needed[before[0].creator], needed[m.organizers[meeting]] = true, true
	for _, a := range remaining {
		needed[idText(a.Account)], needed[mailOwner(a.Mail)] = true, true
	}
	for _, a := range before {
		for _, owner := range []string{idText(a.Account), mailOwner(a.Mail)} {
			if !needed[owner] {
				keys = append(keys, []any{meeting, owner})
			}
		}
	}
	return keys
}

// inviteState is the mutable part of an invite. The times are in microseconds.
type inviteState struct {
	updated, expires int64
	active           bool
}

func (s snapshot) visitInvites(ctx context.Context, f func(persist.Invite)) error {
	return s.visit(ctx, "invites", `SELECT code, room, creator, created, updated_by, updated, expires, active, '' FROM invites`, func(from row) error {
		i, err := scanInvite(from)
		f(i)
		return err
	})
}

func (r *replacedStore) readInvites(ctx context.Context, s snapshot) error {
	r.invites = map[persist.InviteCode]inviteState{}
	return s.visitInvites(ctx, func(i persist.Invite) {
		r.invites[i.Code] = inviteState{toMicros(i.Updated), toMicros(i.Expires), i.Active}
	})
}

// keepInvites deactivates the invites that the replaced store has deactivated or pruned, and keeps its earlier expiries.
func (m *accessMerge) keepInvites(ctx context.Context) error {
	var rows [][]any
	err := m.visitInvites(ctx, func(i persist.Invite) {
		was := inviteState{toMicros(i.Updated), toMicros(i.Expires), i.Active}
		if !i.Active {
			return
		}
		if is := m.mergeInvite(i, was); is != was {
			rows = append(rows, []any{idText(i.Code), is.updated, is.expires, is.active})
		}
	})
	if err != nil {
		return err
	}
	return updateRows(ctx, m.tx, "invites", []string{"code", "updated", "expires", "active"}, rows)
}

func (m *accessMerge) mergeInvite(i persist.Invite, is inviteState) inviteState {
	g := i.Grant()
	later, exists := m.old.invites[i.Code]
	_, returns := m.returning[i.Room]
	cancelled, isCancelled := m.cancelled[i.Room]
	switch {
	case !exists:
		is.active = g.Expired() || !m.isRemoved(g, i.Created, returns)
	case later.updated < is.updated && !m.ancestry.descends, isCancelled && later.updated >= toMicros(cancelled):
	case !later.active:
		is.active, is.updated = false, later.updated // undoing a user's revocation finds its links by this time
	case later.expiresBefore(is):
		is.expires = later.expires
		m.reportKept(i.Room, "expiry of "+string(g.ID))
	}
	if is.active {
		m.spareGrant(g.ID)
	} else {
		m.withdraw(string(g.ID), i.Room, string(g.ID))
	}
	return is
}

func (i inviteState) expiresBefore(other inviteState) bool {
	never := toMicros(time.Time{})
	return i.expires != never && (other.expires == never || i.expires < other.expires)
}
