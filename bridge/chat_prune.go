package bridge

import (
	"context"
	"maps"
	"net/netip"
	"slices"
)

// PruneChat deletes the matching messages from the memory of all rooms, so that late joiners do not receive them.
// It does not change LocalConfig.History, and notifies no participant. The rooms' loops call drop.
func (l *Local) PruneChat(ctx context.Context, drop func(Said) bool) error {
	return l.changeRooms(ctx, func(r *room) {
		r.chat.stored, r.chat.bytes = slices.DeleteFunc(r.chat.stored, drop), 0
		r.chat.recent.Delete(drop)
		r.unconfirmed.deleteIf(drop)
		for _, s := range r.chat.stored {
			r.chat.bytes += s.size()
		}
	})
}

func (l *Local) changeRooms(ctx context.Context, change func(*room)) error {
	l.mu.Lock()
	ids := slices.Collect(maps.Keys(l.rooms))
	l.mu.Unlock()
	for _, id := range ids {
		err := l.call(ctx, id, func(r *room) error {
			change(r)
			return nil
		})
		if err != nil && CodeOf(err) != NotFound {
			return err
		}
	}
	return nil
}

// Anonymize returns a participant without the fields that identify a person.
func Anonymize(p Participant) Participant {
	p.User, p.Name, p.Remote, p.Attrs = "", "", netip.Addr{}, nil
	return p
}

// AnonymizeDeparted returns a copy of the list in which the matching participants are anonymous. They stay listed for
// FindMeetingEnd.
func AnonymizeDeparted(gone []Departed, match func(Participant) bool) []Departed {
	gone = slices.Clone(gone)
	for i, d := range gone {
		if match(d.P) {
			gone[i].P = Anonymize(d.P)
		}
	}
	return gone
}

// AnonymizeDeparted anonymizes the matching departed participants of all rooms. The rooms' loops call match.
func (l *Local) AnonymizeDeparted(ctx context.Context, match func(Participant) bool) error {
	return l.changeRooms(ctx, func(r *room) { r.gone = AnonymizeDeparted(r.gone, match) })
}
