package bridgetest

import (
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

func (c *crowd) breakoutCommand(h *actor) bridge.Command {
	switch c.IntN(5) {
	case 0:
		return bridge.CloseBreakouts{}
	case 1, 2:
		return bridge.AssignGroup{Target: pick(c, c.actors).At.Self.ID, Group: c.pickGroup(h)}
	}
	open := bridge.OpenBreakouts{Groups: make([]bridge.GroupPlan, 1+c.IntN(2)), Duration: time.Duration(c.IntN(2)) * 100 * time.Second}
	for _, a := range c.actors {
		if i := c.IntN(3); i < len(open.Groups) {
			open.Groups[i].Members = append(open.Groups[i].Members, a.At.Self.ID)
		}
	}
	return open
}

// pickGroup returns the main room or a group that an actor believes to be open.
func (c *crowd) pickGroup(h *actor) bridge.GroupID {
	if b := h.view.Room.Breakouts; b.IsOpen() && c.IntN(3) > 0 {
		return pick(c, b.Groups).ID
	}
	return bridge.GroupID{}
}

// withoutUnlisted removes the participants that an actor must not list from a snapshot of the main room.
func (h *actor) withoutUnlisted(main bridge.Snapshot) bridge.Snapshot {
	if h.otherRooms == bridge.OtherRoomsAlways || main.Self.Can.Has(bridge.Managing) {
		return main
	}
	isElsewhere := func(p bridge.Participant) bool { return p.In != main.Self.In }
	main.Participants = slices.DeleteFunc(main.Participants, isElsewhere)
	main.Elsewhere = slices.DeleteFunc(main.Elsewhere, isElsewhere)
	return main
}

// checkGroup compares the view of an actor in a breakout group with the state of the main room.
func (c *crowd) checkGroup(h *actor, main bridge.Snapshot) {
	c.t.Helper()
	v, self := h.view, main.Self
	if v.Group.ID != self.In || v.Self.Role != self.Role || v.Self.Can != self.Can || v.Self.Name != self.Name {
		c.t.Fatalf("the main room has %+v, but the client is %+v in %+v", self, v.Self, v.Group)
	}
	if v.Room.Settings != main.Room.Settings || v.Room.ID != main.Room.ID {
		c.t.Fatalf("%s sees the room %+v instead of %+v", self.ID, v.Room, main.Room)
	}
	seen := groupsByID(v.Elsewhere)
	for _, p := range v.Participants {
		seen[p.ID] = self.In
	}
	if want := groupsByID(slices.Concat(main.Participants, main.Elsewhere)); !maps.Equal(seen, want) {
		c.t.Fatalf("%s in %s sees the participants %v instead of %v", self.ID, self.In, seen, want)
	}
	for _, p := range h.Published() {
		if muted := self.ForcedMutes&1 != 0; p.Audio != bridge.Absent && p.Source == bridge.Camera && muted != (p.Audio == bridge.ForceMuted) {
			c.t.Fatalf("%+v does not have the forced mutes of %+v", p, self)
		}
	}
	c.checkPermissions(v.Snapshot)
	c.checkEnforced(h, v.Snapshot)
}
