package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
)

// ErrCancelled is the error for a cancelled meeting that is still stored. Its code is NotFound, as for a deleted one.
var ErrCancelled error = bridge.Errorf(bridge.NotFound, "the meeting was cancelled")

const (
	// A Cancelled record expires this long after the meeting's next date, and after maxRecordLife at the latest.
	recordGrace   = 30 * 24 * time.Hour
	maxRecordLife = 365 * 24 * time.Hour
	// minRecordSize keeps the records out of the copy of small tickets that a node of the previous release holds
	// for an outage. In bytes.
	minRecordSize = 320
)

// Cancelled is the record that the links of a cancelled meeting show. The JSON form is the stored form.
type Cancelled struct {
	Title  string    `json:"title,omitempty"`
	Starts time.Time `json:"starts,omitzero"`
	Ends   time.Time `json:"ends,omitzero"`
	AllDay bool      `json:"all_day,omitempty"`
	Zone   string    `json:"zone,omitempty"`
}

// Cancel cancels a meeting, ends it if it runs, and notifies the attendees unless it is over. The reason may be empty.
func (s *Service) Cancel(ctx context.Context, a Actor, m persist.Meeting, reason string) (Result, error) {
	return s.remove(ctx, a, m, reason, func(ctx context.Context) (err error) {
		if !a.KeepsCancelled {
			return s.env.Store.Meetings().Delete(ctx, m.ID)
		}
		_, err = s.env.Store.Meetings().Change(ctx, m.ID, func(m *persist.Meeting) error {
			if m.Cancelled {
				return ErrCancelled
			}
			m.Cancelled = true
			a.revise(m)
			return nil
		})
		return err
	})
}

// DeleteRoom deletes a room, and cancels its meeting.
func (s *Service) DeleteRoom(ctx context.Context, a Actor, id bridge.RoomID) error {
	m, err := s.FindRoom(ctx, id)
	if err == nil || m.Cancelled {
		_, err = s.remove(ctx, a, m, "", func(ctx context.Context) error { return s.env.Store.Rooms().Delete(ctx, id) })
	}
	return err
}

// remove applies the effects of a cancellation or deletion, which store writes.
func (s *Service) remove(ctx context.Context, a Actor, m persist.Meeting, reason string, store func(context.Context) error) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	if err := a.checkOwner(m); err != nil {
		return Result{}, err
	}
	records, err := s.describeCancelled(ctx, m)
	if err != nil {
		return Result{}, err
	}
	next, err := s.Next(ctx, m, time.Now()) // before the exceptions are deleted
	if err != nil {
		return Result{}, err
	}
	a.Silent = a.Silent || m.Cancelled || m.ID.IsZero() || HasEnded(m, time.Now())
	a.revise(&m)
	r, err := s.commit(ctx, a, func(ctx context.Context) ([]mail.Notice, error) {
		return []mail.Notice{{Kind: mail.Cancellation, Meeting: m, Next: &next, To: m.Attendees, ToOrganizer: true, Reason: reason}}, store(ctx)
	})
	if err != nil {
		return r, err
	}
	room := m.Room.Spec.ID
	if _, err = s.FindRoom(ctx, room); bridge.CodeOf(err) == bridge.NotFound { // else another imported meeting may have the room
		err = s.storeCancelled(ctx, records)
		err = errors.Join(err, s.runCommands(ctx, room, bridge.CloseRoom{Reason: bridge.ByEnd}))
		err = errors.Join(err, s.Links.RevokeAll(ctx, room, a.Account)) // afterwards, so that guests see the meeting end
	}
	return a.sendMail(ctx, r, err)
}

// cancelledRecords holds the records of one meeting.
type cancelledRecords struct {
	byName  map[string]Cancelled
	expires time.Time
}

// describeCancelled returns the records for the room's ID and the invites of a meeting that has not ended. A name that
// did not disclose the title gets an empty record.
func (s *Service) describeCancelled(ctx context.Context, m persist.Meeting) (r cancelledRecords, err error) {
	now, room := time.Now(), m.Room.Spec
	if m.ID.IsZero() || m.Cancelled || HasEnded(m, now) {
		return r, nil
	}
	if m, err = s.Next(ctx, m, now); err != nil {
		return r, err
	}
	r.expires = now.Add(recordGrace + min(max(m.Ends.At.Sub(now), 0), maxRecordLife-recordGrace))
	r.byName = map[string]Cancelled{string(room.ID): {}}
	var record Cancelled
	if room.Secrets[bridge.Speaker] == "" {
		record = Cancelled{m.Title, m.Starts.At, m.Ends.At, m.AllDay, m.Starts.Zone}
	}
	if !room.Invited {
		r.byName[string(room.ID)] = record
	}
	invites, err := s.Links.ListActive(ctx, room.ID)
	for _, i := range invites {
		if (i.Good(now) || i.Code.IsAddress()) && s.Links.IsActive(ctx, i) {
			r.byName[i.Code.String()] = record
		}
	}
	return r, err
}

func (s *Service) storeCancelled(ctx context.Context, r cancelledRecords) error {
	for name, record := range r.byName {
		data, err := json.Marshal(record)
		if err == nil {
			err = s.env.Store.Tickets().Put(ctx, persist.TicketSchedule, persist.CancellationTicket(name), fmt.Appendf(nil, "%*s", minRecordSize, data), r.expires)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// FindCancelled returns the record for an invite code or the room's ID of a cancelled meeting, or NotFound.
func (s *Service) FindCancelled(ctx context.Context, name string) (c Cancelled, err error) {
	data, err := s.env.Store.Tickets().Get(ctx, persist.CancellationTicket(name))
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	return c, err
}
