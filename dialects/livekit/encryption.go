package livekit

import (
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// isEncryptedPacket reports whether a room message is an end-to-end encrypted data packet (PROTOCOL.md 15).
func isEncryptedPacket(e bridge.Data) bool {
	p := &livekit.DataPacket{}
	return (e.Topic == topicPacket || e.Topic == topicLossy) && proto.Unmarshal(e.Data, p) == nil && p.GetEncryptedPacket() != nil
}
