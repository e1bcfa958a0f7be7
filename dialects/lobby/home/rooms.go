package home

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
)

// keptChat is the number of chat messages that a late joiner receives.
const keptChat = 200

// roomForm holds the settings of a room that its owner chooses.
type roomForm struct {
	Title       string `json:"title"`
	WaitingRoom bool   `json:"waiting_room"`
}

type roomDoc struct {
	roomForm
	Room    bridge.RoomID `json:"room"`
	Present int           `json:"present"`
}

func (f roomForm) applyTo(room *persist.StoredRoom) error {
	title := strings.TrimSpace(bridge.SingleLine(f.Title))
	if title == "" || len(title) > bridge.MaxTitle {
		return bridge.Errorf(bridge.BadRequest, "the title must have 1 to %d bytes", bridge.MaxTitle)
	}
	room.Spec.Title, room.Spec.WaitingRoom, room.Updated = title, f.WaitingRoom, time.Now()
	return nil
}

func (s *Server) describeRoom(ctx context.Context, room bridge.Spec) roomDoc {
	info, _ := s.env.Host.Lookup(ctx, room.ID) // a list is useful without the number
	return roomDoc{roomForm{room.Title, room.WaitingRoom}, room.ID, info.Members}
}

func (s *Server) listRooms(ctx context.Context, r *request) (any, error) {
	var doc listDoc[roomDoc]
	rooms, err := s.cfg.ListRooms(ctx, r.user.account(), r.offset(), pageSize+1)
	if len(rooms) > pageSize {
		rooms, doc.Next = rooms[:pageSize], strconv.Itoa(r.offset()+pageSize)
	}
	for _, room := range rooms {
		doc.Items = append(doc.Items, s.describeRoom(ctx, room.Spec))
	}
	return doc, err
}

// newRoom returns a room that requires an invitation, without storing it. No user learns its moderator password: k3k and
// asn present it for the owner.
func (s *Server) newRoom(ctx context.Context, r *request) (persist.StoredRoom, error) {
	if err := s.cfg.Budget.Take(r.client()); err != nil {
		return persist.StoredRoom{}, err
	}
	owner := r.user.account()
	return persist.StoredRoom{Creator: owner, Created: time.Now(), Spec: bridge.Spec{
		ID: bridge.RoomID(bridge.NewUUID().String()), Invited: true,
		Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: bridge.Secret(rand.Text())},
		Settings: bridge.Settings{
			Default: bridge.Speaker, Unlisted: true, Consent: bridge.ConsentAsk, KeepChat: keptChat,
			Max: s.cfg.Limits.Members, MaxBitrate: s.cfg.Limits.Bitrate, Limit: s.cfg.Limits.Duration,
		},
	}}, s.checkRoomLimits(ctx, owner)
}

// addDialIn gives a new room an ID and a PIN, if the node has a telephone number.
func (s *Server) addDialIn(ctx context.Context, room persist.StoredRoom) (err error) {
	if s.env.Telephone != "" {
		_, _, err = s.env.Schedule().PINs.Put(ctx, pins.Change{Room: room.Spec.ID, Issuer: room.Creator})
	}
	return err
}

func (s *Server) createRoom(ctx context.Context, r *request) (any, error) {
	var form roomForm
	if err := r.decode(&form); err != nil {
		return nil, err
	}
	room, err := s.newRoom(ctx, r)
	if err == nil {
		err = form.applyTo(&room)
	}
	if err == nil {
		err = s.env.Store.Rooms().Create(ctx, room)
	}
	if err != nil {
		return nil, err
	}
	return savedDoc{Room: room.Spec.ID}, s.addDialIn(ctx, room)
}

// loadUnscheduledRoom is loadOwnRoom for the changes that must go through a room's meeting, if it has one.
func (s *Server) loadUnscheduledRoom(ctx context.Context, r *request) (bridge.Spec, error) {
	m, err := s.loadOwnRoom(ctx, r)
	if err == nil && !m.ID.IsZero() {
		err = bridge.Errorf(bridge.BadRequest, "the room belongs to a meeting: change or cancel that")
	}
	return m.Room.Spec, err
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
	room, err := s.env.Store.Rooms().Change(ctx, was.ID, form.applyTo)
	if err != nil {
		return nil, err
	}
	return savedDoc{Room: was.ID}, s.updateRunningRoom(ctx, was, room.Spec)
}

// updateRunningRoom leaves an unchanged waiting room alone, because a moderator may have switched it in the meeting.
func (s *Server) updateRunningRoom(ctx context.Context, was, now bridge.Spec) error {
	commands := []bridge.Command{bridge.Describe{Title: &now.Title}}
	if was.WaitingRoom != now.WaitingRoom {
		commands = append(commands, bridge.SetWaitingRoom{On: now.WaitingRoom})
	}
	return s.runCommands(ctx, now.ID, commands...)
}

func (s *Server) deleteRoom(ctx context.Context, r *request) (any, error) {
	room, err := s.loadUnscheduledRoom(ctx, r)
	if err == nil {
		err = s.env.Store.Rooms().Delete(ctx, room.ID)
	}
	if err != nil {
		return nil, err
	}
	return nil, s.runCommands(ctx, room.ID, bridge.CloseRoom{Reason: bridge.ByEnd})
}

// runCommands does nothing if the room is not running.
func (s *Server) runCommands(ctx context.Context, room bridge.RoomID, commands ...bridge.Command) error {
	err := bridge.RunCommands(ctx, s.env.Host, room, dialectName, commands...)
	if code := bridge.CodeOf(err); code == bridge.NotFound || code == bridge.Closed {
		return nil
	}
	return err
}
