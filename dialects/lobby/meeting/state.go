package meeting

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// overtime is how long after its end a date of a series stays the current one, if its meeting still runs.
const overtime = 2 * time.Hour

// State is the time and the state of a meeting, for its entrance. A series has the times of its next date.
type State struct {
	State   string    `json:"state"` // ahead, empty, running, over or cancelled
	Starts  time.Time `json:"starts,omitzero"`
	Ends    time.Time `json:"ends,omitzero"`
	AllDay  bool      `json:"all_day,omitempty"`
	Zone    string    `json:"zone,omitempty"`
	Skipped time.Time `json:"skipped,omitzero"` // the first cancelled date before Starts
}

// Describe returns the state and the address of a user's stored room. Each is zero if it is missing or cannot be read.
func (srv *Server) Describe(ctx context.Context, room bridge.Info) (s State, address persist.Invite) {
	if !isUUID(string(room.ID)) {
		return s, address
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	service, now := srv.Env.Schedule(), time.Now()
	m, err := service.FindRoom(ctx, room.ID)
	if err != nil && !m.Cancelled {
		return s, address
	}
	if address, err = service.Links.FindAddress(ctx, room.ID); err != nil {
		return s, address // with a state, the page would conclude that the room has no address
	}
	after := now
	if room.Members > 0 {
		after = now.Add(-overtime)
	}
	next, err := service.Next(ctx, m, after)
	if err != nil {
		return s, address
	}
	s = State{Skipped: srv.findSkipped(ctx, m, next)}
	exhausted := series.IsFinished(next, after)
	if !exhausted {
		s.Starts, s.Ends, s.AllDay, s.Zone = next.Starts.At, next.Ends.At, next.AllDay, next.Starts.Zone
	}
	switch {
	case m.Cancelled:
		s.State = "cancelled"
	case room.Members > 0:
		s.State = "running"
	case s.Starts.After(now):
		s.State = "ahead"
	case exhausted || srv.isOver(ctx, next):
		s.State = "over"
	default:
		s.State = "empty"
	}
	return s, address
}

// isOver reports whether the time of a date has passed, or a moderator has ended the meeting since its start.
func (srv *Server) isOver(ctx context.Context, date persist.Meeting) bool {
	if date.Ends.At.IsZero() {
		return false
	}
	record, _ := srv.Env.Store.Checkpoints().Read(ctx, date.Room.Spec.ID) // without it, the time decides
	return date.Ends.At.Before(time.Now()) || record.FindEnd(bridge.ParticipantID{}, date.Starts.At) != nil
}

// findSkipped returns State.Skipped, for a visitor who has missed the cancellation.
func (srv *Server) findSkipped(ctx context.Context, m, next persist.Meeting) time.Time {
	whole, _ := srv.Env.Schedule().LoadSeries(ctx, m) // a single meeting has no exceptions
	for _, x := range whole.Exceptions {
		date := whole.Instance(x.Occurrence)
		isEarlier := next.Cancelled || date.Starts.At.Before(next.Starts.At)
		if date.Cancelled && isEarlier && date.Ends.At.After(time.Now()) {
			return date.Starts.At
		}
	}
	return time.Time{}
}

// FindCancelled returns the cancelled meeting that an invitation code or a room's ID has belonged to, or zero values.
func (srv *Server) FindCancelled(ctx context.Context, name string) (title string, s State) {
	if !isUUID(name) {
		return "", s
	}
	c, err := srv.Env.Schedule().FindCancelled(ctx, name)
	if err != nil {
		return "", s
	}
	return c.Title, State{State: "cancelled", Starts: c.Starts, Ends: c.Ends, AllDay: c.AllDay, Zone: c.Zone}
}

// isUUID reports whether a name can be an invitation code or the ID of a user's stored room.
func isUUID(name string) bool { return new(bridge.UUID).UnmarshalText([]byte(name)) == nil }
