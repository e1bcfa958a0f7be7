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

// Store is a persist.Store that has only one dial-in number and routes. Only Deleted may change during a test.
type Store struct {
	persist.Store
	Room       bridge.RoomID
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
	return persist.DialIn{Room: d.s.Room, ID: ID, PIN: PIN}, nil
}

func (d dialIns) Routes(context.Context) ([]persist.CallRoute, error) {
	return slices.Clone(d.s.CallRoutes), nil
}
