package serve

import (
	"context"

	"dragoman/bridge"
	"dragoman/cluster/load"
)

// admit is the node's bridge.ArrivalPolicy. It applies the drain, and then the load.
func (m *monitor) admit(ctx context.Context, a bridge.Arrival, local bridge.StandingFunc) (func(joined bool), error) {
	if !m.drainer.acceptsClients(ctx, a.Room) {
		return nil, bridge.ErrDraining
	}
	if a.Auxiliary {
		return func(bool) {}, nil
	}
	done, err := m.load.Admit(ctx, a, func() bridge.Standing { return m.findStanding(ctx, a, local) })
	if err == nil && !m.drainer.acceptsClients(ctx, a.Room) { // a drain has started during the wait
		done(false)
		return nil, bridge.ErrDraining
	}
	return done, err
}

// mustYield is the node's dialects.Env.MustYield.
func (m *monitor) mustYield(s *bridge.Session) bool { return m.load.IsShortOfCPU() && s.IsNewcomer() }

// findStanding adds the meetings of other nodes to a local standing. They count only for a client that has no better node.
func (m *monitor) findStanding(ctx context.Context, a bridge.Arrival, local bridge.StandingFunc) bridge.Standing {
	// Below this level, a connected participant's namesake can join as a latecomer, and gets a place of its own.
	isFull := m.load.Status().Level == load.Full
	standing := local(isFull)
	if standing != bridge.NewMeeting || isFull {
		return standing
	}
	canUseBetterNode := !a.Counted && m.hasBetterNode() // an answered call cannot
	if !canUseBetterNode && m.runsElsewhere(ctx, a.Room) {
		return bridge.MeetingElsewhere
	}
	return bridge.NewMeeting
}

// runsElsewhere reports whether a meeting has participants on other nodes or sites. Without a room, it reports whether any may.
func (m *monitor) runsElsewhere(ctx context.Context, room bridge.RoomID) bool {
	if room == "" {
		return m.node != nil && len(m.node.OtherNodes()) > 0
	}
	info, err := m.allRooms.Lookup(ctx, room)
	return err == nil && info.Members > 0
}
