package home

import (
	"context"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

// keptChat is the number of chat messages that a meeting stores.
const keptChat = 200

// roomForm holds the settings of a room that its owner chooses.
type roomForm struct {
	Title       string `json:"title"`
	WaitingRoom bool   `json:"waiting_room"`
	Language    string `json:"language,omitempty"` // of the page, for the mails; empty: unchanged
	// RequestID is the same in each attempt to save the form of a new room or meeting. It may be empty.
	RequestID string `json:"request_id,omitempty"`
	accessForm
}

type roomDoc struct {
	roomForm
	Room    bridge.RoomID `json:"room"`
	Present int           `json:"present"`
	Waiting int           `json:"waiting,omitempty"` // only for the owner and co-hosts

	OpenAddress bool `json:"open_address,omitempty"`
}

func (f roomForm) applyTo(room *persist.StoredRoom) error {
	title := strings.TrimSpace(bridge.SingleLine(f.Title))
	if title == "" || len(title) > bridge.MaxTitle {
		return bridge.Errorf(bridge.BadRequest, "the title must have 1 to %d bytes", bridge.MaxTitle).WithReason("refusal.titleLength")
	}
	if err := checkAddresses(f.CoHosts); err != nil {
		return err
	}
	room.Spec.Title, room.Updated = title, time.Now()
	if f.Waits != "" {
		return f.Waits.ApplyTo(&room.Spec)
	}
	room.Spec.WaitingRoom, room.Spec.OpenAddress = f.WaitingRoom, room.Spec.OpenAddress && !f.WaitingRoom
	return nil
}

func (s *Server) describeRoom(ctx context.Context, room bridge.Spec) roomDoc {
	info, _ := s.env.Host.Lookup(ctx, room.ID) // a list is useful without the number
	return roomDoc{roomForm{Title: room.Title, WaitingRoom: room.WaitingRoom}, room.ID, info.Members, info.Waiting, room.OpenAddress}
}

func (s *Server) listRooms(ctx context.Context, r *request) (any, error) {
	var doc listDoc[roomDoc]
	rooms, err := s.cfg.Limits.ListUnscheduled(ctx, r.user.account(), r.offset(), pageSize+1)
	if len(rooms) > pageSize {
		rooms, doc.Next = rooms[:pageSize], strconv.Itoa(r.offset()+pageSize)
	}
	for _, room := range rooms {
		doc.Items = append(doc.Items, s.describeRoom(ctx, room.Spec))
	}
	return doc, err
}

func (s *Server) newRoom(r *request) persist.StoredRoom {
	room := schedule.NewRoom(r.user.account(), s.cfg.Room)
	room.Spec.HidesEarlierChat = true
	return room
}

func (s *Server) createRoom(ctx context.Context, r *request) (any, error) {
	var form roomForm
	if err := r.decode(&form); err != nil {
		return nil, err
	}
	return s.createOnce(ctx, r, form.RequestID, func(room persist.StoredRoom) (any, error) {
		return s.storeRoom(ctx, r, room, form)
	}, func(was persist.Meeting, _ int) (any, error) {
		if isScheduled(was) {
			return nil, errNotFound("room")
		}
		return s.saveRoom(ctx, r, was, form)
	})
}

// storeRoom creates a room from a form.
func (s *Server) storeRoom(ctx context.Context, r *request, room persist.StoredRoom, form roomForm) (any, error) {
	if err := form.applyTo(&room); err != nil {
		return nil, err
	}
	if len(form.CoHosts) > 0 {
		m := schedule.NewStandingRoom(room, r.user.contact())
		return s.storeMeeting(ctx, r, m, meetingForm{roomForm: form})
	}
	if err := s.schedule.CreateRoom(ctx, s.actor(r), room, s.env.Telephone != ""); err != nil {
		return nil, err
	}
	return s.finishSaving(ctx, r, form.accessForm, schedule.Result{Meeting: persist.Meeting{Room: room}}, nil)
}

// isScheduled reports whether the page shows a result of loadOwnRoom as a meeting.
func isScheduled(m persist.Meeting) bool { return !m.ID.IsZero() && !m.IsStandingRoom() }

// loadUnscheduledRoom is loadOwnRoom for the changes that must go through a room's meeting, if it has one.
func (s *Server) loadUnscheduledRoom(ctx context.Context, r *request) (persist.Meeting, error) {
	m, err := s.loadOwnRoom(ctx, r)
	if err == nil && isScheduled(m) {
		err = bridge.Errorf(bridge.BadRequest, "the room belongs to a meeting: change or cancel that")
	}
	return m, err
}

func (s *Server) changeRoom(ctx context.Context, r *request) (any, error) {
	var form roomForm
	was, err := s.loadUnscheduledRoom(ctx, r)
	if err == nil {
		err = r.decode(&form)
	}
	if err != nil {
		return nil, err
	}
	return s.saveRoom(ctx, r, was, form)
}

// saveRoom applies a form to a result of loadUnscheduledRoom.
func (s *Server) saveRoom(ctx context.Context, r *request, was persist.Meeting, form roomForm) (_ any, err error) {
	if err := form.applyTo(new(was.Room)); err != nil { // validates the form before anything is stored
		return nil, err
	}
	if was.IsStandingRoom() || len(form.CoHosts) > 0 {
		return s.changeStandingRoom(ctx, r, was, form)
	}
	if was.Room, err = s.schedule.ChangeRoom(ctx, s.actor(r), was.Room.Spec.ID, form.applyTo); err != nil {
		return nil, err
	}
	return s.finishSaving(ctx, r, form.accessForm, schedule.Result{Meeting: was}, nil)
}

func (s *Server) deleteRoom(ctx context.Context, r *request) (any, error) {
	m, err := s.loadUnscheduledRoom(ctx, r)
	if err == nil {
		err = s.schedule.DeleteRoom(ctx, s.actor(r), m.Room.Spec.ID)
	}
	return nil, err
}
