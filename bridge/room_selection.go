package bridge

import (
	"context"
	"strings"
)

// A Selection names the one participant that a service needs, so that its request does not cost more in a large room.
// The zero Selection names none. A result may have further participants, so the caller must search it.
type Selection struct {
	ID ParticipantID
	// Identity also selects by AttrIdentity. The room searches for it only if the member with ID does not have it, or if
	// it may be a caller's, whose id does not derive from its identity.
	Identity string
}

// ReadMembers implements Host.
func (l *Local) ReadMembers(ctx context.Context, id RoomID, only *Selection) (Snapshot, error) {
	return callRoomByID(ctx, l, id, func(r *room) (Snapshot, error) {
		r.onlyRead = true
		reader := member{Participant: Participant{Kind: Service, Can: Moderator.Permissions()}, maxRole: Moderator, only: only}
		s := Snapshot{Room: r.info()}
		r.listMembers(&s, &reader)
		return s, nil
	})
}

// listMembers sets the participants and the publications in a snapshot for m.
func (r *room) listMembers(s *Snapshot, m *member) {
	if m.only == nil {
		fillLists(s, m, r.members.order, r.members.inside)
		for _, p := range r.pubOrder {
			if p.owner != m {
				s.Publications = appendSized(s.Publications, p.Publication, len(r.pubOrder))
			}
		}
		return
	}
	selected := r.members.findSelected(*m.only)
	fillLists(s, m, selected, len(selected))
	for _, o := range selected {
		for i, found := 0, 0; i < len(r.pubOrder) && found < o.pubs; i++ {
			if p := r.pubOrder[i]; p.owner == o {
				s.Publications = append(s.Publications, p.Publication)
				found++
			}
		}
	}
}

// findSelected returns the members of a selection, oldest first.
func (t *memberTable) findSelected(only Selection) (found []*member) {
	named := t.byID[only.ID]
	isUnique := named != nil && named.Attrs[AttrIdentity] == only.Identity && !strings.HasPrefix(only.Identity, CallerPrefix)
	if only.Identity != "" && !isUnique {
		for _, m := range t.order {
			if m == named || m.Attrs[AttrIdentity] == only.Identity {
				found = append(found, m)
			}
		}
	} else if named != nil {
		found = append(found, named)
	}
	return found
}

// fillLists sorts members into the lists of a snapshot for m. At most inside of them are neither hidden nor waiting.
func fillLists(s *Snapshot, m *member, members []*member, inside int) {
	listsGroups, inGroups := m.out == nil || !m.out.skipsElsewhere(), countInGroups(members)
	for _, o := range members {
		switch {
		case o.isHiddenClient() && m.seesHidden():
			s.Hidden = append(s.Hidden, o.Participant)
		case o == m || o.Kind.Hidden():
		case !o.In.IsZero():
			if listsGroups {
				s.Elsewhere = appendSized(s.Elsewhere, o.Participant, inGroups)
			}
		case !o.waiting:
			s.Participants = appendSized(s.Participants, o.Participant, max(inside-inGroups, 0))
		case !o.admitted && m.Can.Has(Admitting):
			s.Knocking = append(s.Knocking, o.Participant)
		}
	}
}

func countInGroups(members []*member) (n int) {
	for _, m := range members {
		if !m.In.IsZero() {
			n++
		}
	}
	return n
}

// appendSized is append for a list that will have about size elements.
func appendSized[T any](list []T, v T, size int) []T {
	if list == nil {
		list = make([]T, 0, size)
	}
	return append(list, v)
}
