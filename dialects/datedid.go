package dialects

import (
	"encoding/binary"
	"time"

	"dragoman/bridge"
)

const (
	datedIDVersion = 8
	datedIDMask    = 1<<48 - 1

	// undatedAge is assumed for a participant that the previous release has admitted, whose token does not show which
	// ends it has attended.
	undatedAge = 2 * time.Minute
)

// NewDatedID returns a participant ID from which FindCreation can read the current time. It is a version 8 UUID (RFC 9562)
// whose last six bytes are Unix milliseconds.
func NewDatedID() bridge.ParticipantID {
	raw := bridge.NewUUID().Array()
	raw[6] = datedIDVersion<<4 | raw[6]&0x0f
	tail := binary.BigEndian.Uint64(raw[8:])&^datedIDMask | uint64(time.Now().UnixMilli())&datedIDMask
	binary.BigEndian.PutUint64(raw[8:], tail)
	id, _ := bridge.ParticipantIDFrom(raw[:]) // the length is right
	return id
}

// FindCreation returns the time at which NewDatedID has created an ID, for bridge.JoinRequest.Reconnects.
func FindCreation(id bridge.ParticipantID) time.Time {
	raw := id.Array()
	if raw[6]>>4 != datedIDVersion {
		return time.Now().Add(-undatedAge)
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(raw[8:]) & datedIDMask))
}
