package asn

import (
	"encoding/binary"
	"time"

	"dragoman/bridge"
)

// A session token holds only the party's ID, so that ID has the time of the party's first join. It is a version 8 UUID
// (RFC 9562) whose last six bytes are Unix milliseconds.

const (
	partyIDVersion = 8
	partyTimeMask  = 1<<48 - 1

	// undatedPartyAge is assumed for a party that 0.11.0 has admitted.
	undatedPartyAge = 2 * time.Minute
)

func newPartyID() bridge.ParticipantID {
	raw := bridge.NewUUID().Array()
	raw[6] = partyIDVersion<<4 | raw[6]&0x0f
	tail := binary.BigEndian.Uint64(raw[8:])&^partyTimeMask | uint64(time.Now().UnixMilli())&partyTimeMask
	binary.BigEndian.PutUint64(raw[8:], tail)
	id, _ := bridge.ParticipantIDFrom(raw[:]) // the length is right
	return id
}

// findFirstJoin returns the time at which newPartyID has created an ID.
func findFirstJoin(id bridge.ParticipantID) time.Time {
	raw := id.Array()
	if raw[6]>>4 != partyIDVersion {
		return time.Now().Add(-undatedPartyAge)
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(raw[8:]) & partyTimeMask))
}
