package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// asker identifies the sender of a request to another connection. A session obeys its own user and
// the applications in Config.Controllers. Everybody else can only moderate it as the room allows
// (speaker.moderate).
type asker struct {
	User     bridge.UserID `json:",omitempty"` // whom the gate vouches for
	Controls bool          `json:",omitempty"`
}

func (s *speaker) asker() asker { return asker{s.grant.User, s.controls} }

// mayControl reports whether it may control what belongs to a user.
func (a asker) mayControl(owner bridge.UserID) bool {
	return a.Controls || a.User != "" && a.User == owner
}

// obeys reports whether a sender may control this connection and its sessions.
func (s *speaker) obeys(by asker) bool { return by.mayControl(s.grant.User) }

// controller reports whether the operator has named a user as an application.
func (c Config) controller(user string) bool {
	return slices.Contains(c.Controllers, user) || slices.Contains(c.Controllers, anything)
}

// deliverForeign delivers an event of another connection's session. A client without control over it
// only gets events from rooms that it may enter, and never a description, which holds the ICE
// credentials.
func (s *speaker) deliverForeign(ctx context.Context, t busEvent) error {
	if t.From == s.api {
		return nil
	}
	if !s.asker().mayControl(t.Of) && (t.Topic.Type == "answer" || !s.mayEnter(ctx, t.Room)) {
		return nil
	}
	return s.deliver(t.Topic, t.Body)
}

// entryTime is how long the result of mayEnter is cached.
const entryTime = 5 * time.Second

// mayEnter reports whether the client is in a room, or would be let in and was not sent away.
func (s *speaker) mayEnter(ctx context.Context, room bridge.RoomID) bool {
	if room == "" || s.inside(room) || s.watches[room] != nil {
		return room != ""
	}
	open, known := s.entries[room]
	if !known {
		if len(s.entries) == 0 {
			s.c.After(entryTime, func(context.Context) error {
				clear(s.entries)
				return nil
			})
		}
		open = !s.isBarred(ctx, room) && s.visiting(ctx, room, func(*bridge.Session) error { return nil }) == nil
		s.entries[room] = open
	}
	return open
}
