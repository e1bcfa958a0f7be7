package persist

import "dragoman/bridge"

// RoomOwner describes a room that a user has stored.
type RoomOwner struct {
	Title string // of the room's meeting, if it has one
	User  bridge.UserID
	Name  string
	Mail  string
}
