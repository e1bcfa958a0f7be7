package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
)

// NewRoom returns an unlisted room that requires an invitation, without storing it. No user learns its moderator
// password: a dialect presents it for the owner.
func NewRoom(owner persist.AccountID, settings bridge.Settings) persist.StoredRoom {
	now := time.Now()
	settings.Default, settings.Unlisted, settings.Consent = bridge.Speaker, true, bridge.ConsentAsk
	return persist.StoredRoom{Creator: owner, Created: now, Updated: now, Spec: bridge.Spec{
		ID: bridge.RoomID(bridge.NewUUID().String()), Invited: true, Settings: settings,
		Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: bridge.Secret(rand.Text())},
	}}
}

// CreateRoom stores a room without a meeting.
func (s *Service) CreateRoom(ctx context.Context, a Actor, room persist.StoredRoom, dialIn bool) error {
	if err := s.checkRoomLimits(ctx, a); err != nil {
		return err
	}
	return s.env.Store.Atomically(ctx, func(ctx context.Context) error {
		err := s.env.Store.Rooms().Create(ctx, room)
		if err == nil && a.AddsAddress {
			_, err = s.addAddress(ctx, a, room, true)
		}
		if err == nil && dialIn {
			err = s.addDialIn(ctx, room)
		}
		if err == nil && a.AlsoWrite != nil {
			err = a.AlsoWrite(ctx)
		}
		return err
	})
}

func (s *Service) addDialIn(ctx context.Context, room persist.StoredRoom) error {
	_, _, err := s.PINs.Put(ctx, pins.Change{Room: room.Spec.ID, Issuer: room.Creator})
	return err
}

// ChangeRoom changes a room, also while it runs. See Change for edit.
func (s *Service) ChangeRoom(ctx context.Context, a Actor, id bridge.RoomID, edit func(*persist.StoredRoom) error) (persist.StoredRoom, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	m, err := s.FindRoom(ctx, id)
	if err := cmp.Or(err, a.checkOwner(m)); err != nil {
		return persist.StoredRoom{}, err
	}
	was := m
	room, err := s.env.Store.Rooms().Change(ctx, id, func(room *persist.StoredRoom) error {
		was.Room = *room
		return edit(room)
	})
	if err != nil {
		return room, err
	}
	m.Room = room
	return room, s.updateRunningRoom(ctx, a, was, m)
}

// CreateInvite stores a link to a room that the API has authorized the actor to share. Without an expiry, the link lasts
// as long as the room.
func (s *Service) CreateInvite(ctx context.Context, a Actor, room bridge.RoomID, expires time.Time) (persist.Invite, error) {
	now := time.Now()
	i := persist.Invite{
		Code: persist.NewInviteCode(), Room: room, Creator: a.Account, Created: now, UpdatedBy: a.Account, Updated: now, Expires: expires, Active: true,
	}
	if err := a.Limits.Budget.Take(a.Client); err != nil {
		return i, err
	}
	if err := s.checkInviteLimit(ctx, a.Limits, room); err != nil {
		return i, err
	}
	return i, s.env.Store.Invites().Create(ctx, i)
}

// SetExpiry changes the expiry of an invite. A revoked invite stays revoked.
func (s *Service) SetExpiry(ctx context.Context, a Actor, i persist.Invite, expires time.Time) (persist.Invite, error) {
	active := s.Links.IsActive(ctx, i)
	return s.env.Store.Invites().Change(ctx, i.Code, func(i *persist.Invite) error {
		i.Active = i.Active && active // a later Updated would otherwise renew the grant of a mailed link
		i.Expires, i.Updated, i.UpdatedBy = expires, time.Now(), a.Account
		return nil
	})
}
