package home

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A Limit is a maximum, with the configuration key that sets it.
type Limit struct {
	Max int
	Key string
}

// Limits bounds what a user can create.
type Limits struct {
	Rooms    Limit // per account, with those of past meetings
	Upcoming Limit // meetings per account; a room without a date counts as one. Zero: no limit
	Links    Limit // per room

	// The settings of new rooms. 0: no limit.
	Members  int
	Bitrate  int // bit/s
	Duration time.Duration
}

// checkLimit returns TooMany if n has reached a limit. The message has a verb for n.
func (s *Server) checkLimit(l Limit, n int, message string) error {
	if n < l.Max {
		return nil
	}
	s.Counts.Limited.Add(1)
	return bridge.Errorf(bridge.TooMany, message+" (%s)", n, l.Key)
}

func (s *Server) checkRoomLimits(ctx context.Context, owner persist.AccountID) error {
	_, n, err := s.env.Store.Rooms().List(ctx, owner, 0, 1)
	if err == nil {
		err = s.checkLimit(s.cfg.Limits.Rooms, n, "room limit reached: you have %d rooms and meetings; delete some")
	}
	limit := s.cfg.Limits.Upcoming
	if err != nil || limit.Max == 0 || n < limit.Max {
		return err
	}
	if n, err = persist.CountUpcoming(ctx, s.env.Store.Meetings(), owner, limit.Max); err != nil {
		return err
	}
	if n < limit.Max { // look for the room that would fill the limit
		rooms, err := s.cfg.ListRooms(ctx, owner, limit.Max-n-1, 1)
		if len(rooms) == 0 {
			return err
		}
	}
	return s.checkLimit(limit, limit.Max, "meeting limit reached: you have %d rooms and upcoming meetings; delete some")
}

func (s *Server) checkLinkLimit(ctx context.Context, room bridge.RoomID) error {
	_, n, err := s.env.Store.Invites().List(ctx, room, 0, 1)
	if n >= s.cfg.Limits.Links.Max {
		if err := s.cfg.PruneLinks(ctx, room); err != nil {
			return err
		}
		_, n, err = s.env.Store.Invites().List(ctx, room, 0, 1)
	}
	if err != nil {
		return err
	}
	return s.checkLimit(s.cfg.Limits.Links, n, "link limit reached: the room has %d links; revoke some")
}
