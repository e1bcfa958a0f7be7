package sip

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// loadCheckTimeout bounds the delay of the answer if the database or a room's node is slow.
const loadCheckTimeout = 3 * time.Second

// checkLoad returns the node's refusal if the INVITE determines the call's possible meetings, and the load allows none of
// them. A trunk tries another node only before the answer. Other errors are left to the join, which announces them.
func (c *call) checkLoad(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, loadCheckTimeout)
	defer cancel()
	for _, room := range c.findDestinations(ctx) {
		// Without a grant, the probe opens no stored room.
		req := bridge.JoinRequest{Room: room, Kind: bridge.Phone, Dialect: Name, Remote: c.pseudoAddress()}
		c.describeCaller(&req)
		err = bridge.ProbeJoin(ctx, c.server.env.Host, req)
		if bridge.ReasonOf(err).Kind != "refusal.serverFull" || ctx.Err() != nil {
			return nil
		}
	}
	return err
}

// findDestinations returns the rooms of the call's dispatch rules, or that of a dialled ID. Otherwise it returns none.
func (c *call) findDestinations(ctx context.Context) (rooms []bridge.RoomID) {
	if len(c.rules) == 0 && persist.IsDialInNumber(c.called) {
		if number, err := c.server.env.Store.DialIns().ByID(ctx, c.called); err == nil {
			return []bridge.RoomID{number.Room}
		}
	}
	for _, route := range c.rules {
		if room, err := c.roomOfRule(route.Rule); err == nil {
			rooms = append(rooms, room)
		}
		if !c.needsRulePIN() { // the first rule applies
			break
		}
	}
	return rooms
}
