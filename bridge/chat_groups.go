package bridge

import (
	"cmp"
	"slices"
)

const maxGroupClearings = 100

// A GroupClearing records when the chat of a breakout group was last cleared. The main room stores it, because a client that
// has missed the event may return to another room. The JSON form is the stored form.
type GroupClearing struct {
	Group GroupID `json:"group"`
	At    Stamp   `json:"at"`
}

// ReportClearing is the command by which a session reports its ClearChat in a group to the main room. It requires Managing.
type ReportClearing struct{}

func (ReportClearing) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil || m.In.IsZero() {
		return err
	}
	r.decided.addClearings(GroupClearing{Group: m.In, At: r.stamp()})
	return nil
}

func (d *Decisions) addClearings(more ...GroupClearing) {
	all := slices.Concat(d.GroupsCleared, more)
	slices.SortStableFunc(all, func(a, b GroupClearing) int { return cmp.Compare(b.At, a.At) })
	d.GroupsCleared = nil
	for _, c := range all {
		isListed := slices.ContainsFunc(d.GroupsCleared, func(later GroupClearing) bool { return later.Group == c.Group })
		if !isListed && len(d.GroupsCleared) < maxGroupClearings {
			d.GroupsCleared = append(d.GroupsCleared, c)
		}
	}
}
