package bridgetest

import (
	"errors"
	"slices"

	"dragoman/bridge"
)

func (v *View) applyMoves(e bridge.Event) (bool, error) {
	switch e := e.(type) {
	case bridge.Elsewhere:
		n := len(v.Elsewhere)
		v.Elsewhere = slices.DeleteFunc(v.Elsewhere, func(p bridge.Participant) bool { return p.ID == e.P.ID })
		if known := len(v.Elsewhere) < n; known != e.Gone {
			return true, errors.New("announced twice, or unknown")
		}
		if !e.Gone {
			v.Elsewhere = append(v.Elsewhere, e.P)
		}
		v.Room.Members += len(v.Elsewhere) - n
	case bridge.SessionMoved:
		return true, v.moved(e)
	default:
		return false, nil
	}
	return true, nil
}

// moved checks that the events before e have produced its snapshot, and continues from that.
func (v *View) moved(e bridge.SessionMoved) (err error) {
	own := slices.DeleteFunc(slices.Clone(v.Publications), func(p bridge.Publication) bool { return p.Owner != v.Self.ID })
	if e.Title == "" || !e.At.Self.Shows.Has(bridge.ShowsMoves) {
		v.Self.Chat = e.At.Self.Chat
		v.Chat, v.Self.Joined, v.Self.Talking, v.Self.Quality = e.At.Chat, e.At.Self.Joined, e.At.Self.Talking, e.At.Self.Quality
		err = v.Diff(e.At)
	}
	v.set(e.At)
	v.Publications = append(v.Publications, own...)
	return err
}

func groupsByID(people []bridge.Participant) map[bridge.ParticipantID]bridge.GroupID {
	m := map[bridge.ParticipantID]bridge.GroupID{}
	for _, p := range people {
		m[p.ID] = p.In
	}
	return m
}
