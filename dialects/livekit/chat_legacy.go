package livekit

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// lacksTextStreams reports whether an SDK is known to be older than text streams (PROTOCOL.md 13.3).
func lacksTextStreams(sdk, version string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	switch sdk {
	case "js", "reactnative":
		return major < 2 || major == 2 && minor < 9
	case "android", "swift", "flutter":
		return major == 1
	}
	return false
}

// sendLegacyText sends a chat message as JSON. A text that does not fit into a packet becomes several messages.
func (d *dataChannels) sendLegacyText(ctx context.Context, who participantView, e bridge.Said) error {
	id := cmp.Or(e.Attrs[attrStreamID], e.ID.String())
	if e.Attrs[attrStreamID] != "" {
		d.noteForwarded(e.ID) // see isLegacyDuplicate
	}
	for i, part := range splitChunks(e.Text) {
		message := map[string]any{"id": id, "timestamp": e.At.UnixMilli(), "message": part}
		if i > 0 {
			message["id"] = id + "-" + strconv.Itoa(i) // the same ID would be an edit
		}
		payload, _ := json.Marshal(message) // encoding strings and numbers cannot fail
		user := &livekit.UserPacket{Topic: new(oldChatTopic), Payload: payload}
		user.ParticipantIdentity, user.ParticipantSid = who.identity, who.sid //nolint:staticcheck // old clients read these fields
		raw, err := proto.Marshal(&livekit.DataPacket{ParticipantIdentity: who.identity, Value: &livekit.DataPacket_User{User: user}})
		if err != nil {
			return err
		}
		d.queue.Send(ctx, raw)
	}
	return nil
}

// isLegacyDuplicate reports whether a packet is the sender's own JSON copy of a stream that sendLegacyText has
// translated. Old applications do not know ignoreLegacy, and would show both.
func (d *dataChannels) isLegacyDuplicate(e bridge.Data) bool {
	if !d.membership.handler.noTextStreams {
		return false
	}
	p := &livekit.DataPacket{}
	if proto.Unmarshal(e.Data, p) != nil || p.GetUser().GetTopic() != oldChatTopic {
		return false
	}
	key, _ := chatKey(p)
	return d.takeForwarded(api.MessageID(e.From, key, e.To))
}
