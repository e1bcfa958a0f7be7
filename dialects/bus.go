package dialects

import "dragoman/bridge"

// A Bus is a hidden room through which the connections of one dialect reach each other, across rooms and nodes.
// They join it as hidden participants, which cause no events.
type Bus struct {
	Room    bridge.RoomID
	Spec    bridge.Spec
	dialect string
}

// NewBus returns a dialect's bus. Derive room and password from Env.IDs, so that clients cannot join it. Both must
// be the same on all nodes of a cluster, including nodes of the previous release.
func NewBus(dialect string, room bridge.RoomID, password bridge.Secret) Bus {
	b := Bus{Room: room, dialect: dialect}
	b.Spec.Keep, b.Spec.Unlisted = true, true // hidden participants do not count, so the room is always empty
	b.Spec.Realm = bridge.OperatorRealm       // all clients share it, so it counts against no budget
	b.Spec.Secrets = map[bridge.Role]bridge.Secret{bridge.Moderator: password, bridge.Speaker: password, bridge.Listener: password}
	return b
}

// JoinRequest returns the request to join the bus as id, which creates the room if necessary. The zero id selects
// a random one.
func (b Bus) JoinRequest(id bridge.ParticipantID) bridge.JoinRequest {
	return bridge.JoinRequest{Room: b.Room, Create: &b.Spec, ID: id, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Speaker}, Dialect: b.dialect}
}
