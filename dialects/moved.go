package dialects

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A client that was moved to another meeting still names its first room when it reconnects. That room may have ended, so
// the store holds the move.

const (
	moveLife         = 24 * time.Hour
	moveStoreTimeout = time.Second // a running room must not depend on the store
)

// storedMove is the record of a move. It admits no client by itself; see bridge.JoinRequest.Alias.
type storedMove struct {
	Room    bridge.RoomID `json:"room"`
	Grant   bridge.Grant  `json:"grant"`
	Title   string        `json:"title,omitempty"` // of the first room
	Created time.Time     `json:"created"`         // the same
}

func moveTicket(first bridge.RoomID, id bridge.ParticipantID) bridge.Secret {
	return bridge.Secret("move " + id.String() + " " + string(first))
}

// storeMove records a move to another meeting, for a client that may reconnect by itself. Its copy of the event needs a
// large stack frame.
//
//go:noinline
func (c *Conn) storeMove(ctx context.Context, s *bridge.Session, event bridge.Event) {
	e, _ := event.(bridge.SessionMoved)
	first, self := e.At.Room, e.At.Self
	if e.Title == "" || c.Env.Store == nil || self.Shows&(bridge.ShowsMoves|bridge.NoReconnect) != 0 {
		return
	}
	c.move = moveTicket(first.ID, self.ID)
	if s.MainRoom() == first.ID {
		c.deleteMove(ctx)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, moveStoreTimeout)
	defer cancel()
	value, err := json.Marshal(storedMove{Room: s.MainRoom(), Grant: s.Grant(), Title: first.Title, Created: first.Created})
	if err == nil {
		err = c.Env.Store.Tickets().Put(ctx, persist.TicketSession, c.move, value, time.Now().Add(moveLife))
	}
	if err != nil {
		c.Log.Warn("could not store a participant's move; its client would reconnect to the previous room", "err", err)
	}
}

func (c *Conn) deleteMove(ctx context.Context) {
	if c.move == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, moveStoreTimeout)
	defer cancel()
	_, _ = c.Env.Store.Tickets().Take(ctx, c.move) // otherwise it expires
	c.move = ""
}

// joinCurrentRoom joins the room to which a reconnecting client was moved, or else the requested one.
func (c *Conn) joinCurrentRoom(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if !req.Reconnects.IsZero() {
		if err := c.AwaitReturn(ctx, req.Room); err != nil {
			return nil, err
		}
	}
	if moved, ok := c.loadMove(ctx, req); ok {
		c.move = moveTicket(req.Room, req.ID)
		s, err := c.Env.Host.Join(ctx, moved)
		if code := bridge.CodeOf(err); code != bridge.NotFound && code != bridge.RoomFull {
			return s, err
		}
	}
	if !req.Kind.Hidden() {
		c.deleteMove(ctx)
	}
	return c.Env.Host.Join(ctx, req)
}

// loadMove returns the request for the room to which a reconnecting client was moved.
func (c *Conn) loadMove(ctx context.Context, req bridge.JoinRequest) (_ bridge.JoinRequest, found bool) {
	if req.Reconnects.IsZero() || c.Env.Store == nil {
		return req, false
	}
	ctx, cancel := context.WithTimeout(ctx, moveStoreTimeout)
	defer cancel()
	var move storedMove
	value, err := c.Env.Store.Tickets().Get(ctx, moveTicket(req.Room, req.ID))
	if err != nil || json.Unmarshal(value, &move) != nil {
		return req, false
	}
	req.Alias = &bridge.Info{ID: req.Room, Settings: bridge.Settings{Title: move.Title}, Created: move.Created}
	req.Room, req.Grant = move.Room, move.Grant
	req.Create, req.Secret = nil, ""
	req.Group = bridge.GroupID{}
	req.Shows &^= bridge.ShowsBreakouts // as in the move
	return req, true
}
