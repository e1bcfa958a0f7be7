package siptest

import (
	"context"
	"slices"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The ID and the PIN of a Store's room.
const (
	ID  = "9926697184"
	PIN = "0148622352"
)

// Store is a persist.Store that has only one dial-in number, its event and routes. Only Deleted may change during a test.
type Store struct {
	persist.Store
	Room       bridge.RoomID
	Realm      bridge.Realm     // of the number
	Event      *persist.Meeting // of Room; nil: the room is not stored
	CallRoutes []persist.CallRoute
	Deleted    atomic.Bool // the number no longer exists
}

// DialIns implements persist.Store.
func (s *Store) DialIns() persist.DialIns { return dialIns{s: s} }

type dialIns struct {
	persist.DialIns
	s *Store
}

func (d dialIns) ByID(_ context.Context, id string) (persist.DialIn, error) {
	if id != ID || d.s.Deleted.Load() {
		return persist.DialIn{}, bridge.Errorf(bridge.NotFound, "there is no such dial-in number")
	}
	return persist.DialIn{Room: d.s.Room, ID: ID, PIN: PIN, Realm: d.s.Realm}, nil
}

func (d dialIns) Routes(context.Context) ([]persist.CallRoute, error) {
	return slices.Clone(d.s.CallRoutes), nil
}

// Meetings implements persist.Store.
func (s *Store) Meetings() persist.Meetings { return meetings{s: s} }

type meetings struct {
	persist.Meetings
	s *Store
}

func (m meetings) OfRoom(_ context.Context, room bridge.RoomID, _ persist.AccountID) (persist.Entry, error) {
	if m.s.Event == nil || room != m.s.Room {
		return persist.Entry{}, bridge.Errorf(bridge.NotFound, "there is no such meeting")
	}
	return persist.Entry{Meeting: *m.s.Event}, nil
}

// Rooms implements persist.Store.
func (s *Store) Rooms() persist.Rooms { return rooms{s: s} }

type rooms struct {
	persist.Rooms
	s *Store
}

func (r rooms) Get(ctx context.Context, room bridge.RoomID) (persist.StoredRoom, error) {
	m, err := r.s.Meetings().OfRoom(ctx, room, persist.AccountID{})
	return m.Room, err
}

// Accounts implements persist.Store. There are none.
func (*Store) Accounts() persist.Accounts { return accounts{} }

type accounts struct{ persist.Accounts }

func (accounts) ByMail(context.Context, string) (persist.Account, error) {
	return persist.Account{}, bridge.Errorf(bridge.NotFound, "there is no such account")
}
