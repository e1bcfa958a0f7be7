package admin

import "dragoman/bridge"

// hiddenOf returns a room's hidden clients with their streams. Event streams leave them out,
// because rooms send no events about them.
func hiddenOf(s bridge.Snapshot) []Participant {
	return viewOf(bridge.Snapshot{Participants: s.Hidden, Publications: s.Publications}).Participants
}
