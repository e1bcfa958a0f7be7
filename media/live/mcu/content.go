package mcu

import (
	"slices"

	"dragoman/bridge"
)

// roomState is the part of a room that decides a picture's content.
type roomState struct {
	members map[bridge.ParticipantID]bridge.Participant
	pubs    []bridge.Publication // the oldest first
}

// content is the result of selectContent.
type content struct {
	pubs     []bridge.Publication
	eligible []*viewer // the viewers that may receive exactly the selected videos
}

// rights has a byte for each restricted publication: whether a participant may watch it.
type rights string

const allowed = '1'

// selectContent selects the publications that most viewers may watch. A viewer that may watch more or fewer keeps the
// switched video. The lock is held.
func (r *roomState) selectContent(viewers []*viewer) (c content) {
	var restricted, private []bridge.Publication
	for _, pub := range r.pubs {
		owner := r.members[pub.Owner]
		switch {
		case pub.IsPrivateCall(owner.Shows) || pub.Audience != nil && pub.Video == bridge.Absent:
			private = append(private, pub)
		case pub.IsRestricted(owner):
			restricted = append(restricted, pub)
			fallthrough
		default:
			c.pubs = append(c.pubs, pub)
		}
	}
	groups, largest := r.groupViewers(viewers, restricted, private)
	c.eligible = groups[largest]
	for i, pub := range restricted {
		// A viewer that has yet to drop the picture delays the publication, however slowly its session runs.
		leaks := func(v *viewer) bool { return v.receives && !r.mayWatch(v.Viewer, pub) }
		if len(c.eligible) == 0 || largest[i] != allowed || slices.ContainsFunc(viewers, leaks) {
			c.pubs = slices.DeleteFunc(c.pubs, func(o bridge.Publication) bool { return o.ID == pub.ID })
		}
	}
	return c
}

// groupViewers groups the viewers by their rights, except for those that cannot have any picture. Of groups with the same
// size, the largest is that of the oldest viewer.
func (r *roomState) groupViewers(viewers []*viewer, restricted, private []bridge.Publication) (groups map[rights][]*viewer, largest rights) {
	groups = map[rights][]*viewer{}
	var order []rights
	for _, v := range viewers {
		watchesCall := func(pub bridge.Publication) bool { return pub.Video == bridge.Live && r.mayWatch(v.Viewer, pub) }
		if !r.members[v.Viewer].Can.Has(bridge.Subscribing) || slices.ContainsFunc(private, watchesCall) {
			continue
		}
		own := r.listRights(v.Viewer, restricted)
		if groups[own] == nil {
			order = append(order, own)
		}
		groups[own] = append(groups[own], v)
	}
	if len(order) > 0 {
		largest = slices.MaxFunc(order, func(a, b rights) int { return len(groups[a]) - len(groups[b]) })
	}
	return groups, largest
}

func (r *roomState) listRights(id bridge.ParticipantID, restricted []bridge.Publication) rights {
	list := make([]byte, len(restricted))
	for i, pub := range restricted {
		if r.mayWatch(id, pub) {
			list[i] = allowed
		}
	}
	return rights(list)
}

// mayWatch is false for a participant who is not in the room.
func (r *roomState) mayWatch(id bridge.ParticipantID, pub bridge.Publication) bool {
	return r.members[id].MayWatch(r.members[pub.Owner], pub)
}
