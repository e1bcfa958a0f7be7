package load

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"dragoman/bridge"
)

const (
	// returnTime is how long a participant that has left, or reloads its page, can rejoin at any load.
	returnTime = 30 * time.Second
	// maxClients bounds the table of participants. One that does not fit is treated as new when it returns.
	maxClients = 1 << 16
)

// client identifies a participant across joins. In several dialects each join has a new participant ID.
type client struct {
	room   bridge.RoomID
	user   bridge.UserID
	name   string
	remote netip.Addr // only for guests
}

func clientOf(req bridge.JoinRequest) client {
	c := client{room: req.Room, user: req.User, name: req.Name}
	if req.User == "" {
		c.remote = req.Remote
	}
	return c
}

// presence records when a client was last in its room.
type presence struct {
	id   bridge.ParticipantID
	seen time.Time
}

// Refusals counts refused joins, by the node's level.
type Refusals struct{ Busy, Full uint64 }

// Refusals returns the counters.
func (c *Controller) Refusals() Refusals {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused
}

// Join calls join if the load allows it, and otherwise returns Unavailable. A busy node admits clients to the
// meetings that it has participants of, and to the requested one if running is set and the node is not overloaded.
// If only the estimate is too high, Join waits for the measurement, because the newest participants may cost little.
func (c *Controller) Join(ctx context.Context, req bridge.JoinRequest, running bool, join func() (*bridge.Session, error)) (*bridge.Session, error) {
	reserved, err := c.awaitReservation(ctx, req, running)
	if err != nil {
		return nil, err
	}
	s, err := join()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.joining.add(req.Room, -reserved)
	if err != nil || req.Kind.Hidden() {
		c.recent.add(req.Room, -reserved)
		return s, err
	}
	if len(c.clients) < maxClients {
		now := time.Now()
		c.clients[clientOf(req)], c.rooms[req.Room] = presence{s.At.Self.ID, now}, now
	}
	return s, nil
}

// reserve decides on a join, and returns the number of participants that it adds to the estimate. The lock is held.
func (c *Controller) reserve(w *waiter, canWait bool) (int, error) {
	req := &w.req
	if _, returns := c.clients[clientOf(w.req)]; returns {
		return 0, nil
	}
	_, here := c.rooms[req.Room]
	refusing := Busy
	if here || w.running && c.overloaded == 0 {
		refusing = Full
	}
	s := c.status(c.connections() - 1) // the client's own connection is open already
	if expected := c.estimate(req.Room); s.Level < refusing && expected.Level >= refusing {
		if canWait {
			return 0, errUnmeasured
		}
		if c.supportsEstimate(refusing, w.loadBefore) {
			s.Level, s.Key = refusing, expected.Key
		}
	}
	switch {
	case s.Level == Full:
		c.refused.Full++
		return 0, bridge.Errorf(bridge.Unavailable, "the server is full (%s): try again later", s.Key).WithReason("refusal.serverFull")
	case s.Level >= refusing:
		c.refused.Busy++
		return 0, bridge.Errorf(bridge.Unavailable, "the server is too busy for another meeting (%s): try again later", s.Key).
			WithReason("refusal.serverFull")
	case req.Kind.Hidden():
		return 0, nil
	}
	c.joining.add(req.Room, 1)
	c.recent.add(req.Room, 1)
	return 1, nil
}

// refresh updates the tables of clients and rooms, and counts the participants. The lock is held.
func (c *Controller) refresh(sessions []bridge.LocalSession) (participants int, byRoom map[bridge.RoomID]int) {
	byRoom = map[bridge.RoomID]int{}
	now, present := time.Now(), make(map[bridge.ParticipantID]bool, len(sessions))
	for _, s := range sessions {
		if s.Kind != bridge.Federated {
			participants++
			byRoom[s.Room]++
			present[s.Self], c.rooms[s.Room] = true, now
		}
	}
	for who, p := range c.clients {
		if present[p.id] {
			c.clients[who] = presence{p.id, now}
		} else if now.Sub(p.seen) > returnTime {
			delete(c.clients, who)
		}
	}
	maps.DeleteFunc(c.rooms, func(_ bridge.RoomID, seen time.Time) bool { return now.Sub(seen) > returnTime })
	return participants, byRoom
}
