package bridgetest

import "dragoman/bridge"

// StreamRequest returns the request with which a stream's service joins a room. kind is a value of bridge.AttrStream.
func StreamRequest(room bridge.RoomID, kind string) bridge.JoinRequest {
	return bridge.JoinRequest{
		Room: room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}, Attrs: map[string]string{bridge.AttrStream: kind},
	}
}
