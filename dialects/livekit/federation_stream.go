package livekit

import (
	"context"
	"fmt"

	"dragoman/bridge"
)

// The extensions for a public stream of this room; cluster/livekit has the other side.
const (
	// attrStream is a token attribute that requests a line in the room's metadata: this name, a space and the bridge.StreamID.
	attrStream = "bridge.stream"
	// streamedTopic is the data topic by which a puppet reports that its participant knows of the stream, and that its own room
	// allows it. The payload is the bridge.StreamID, a space, and whether the participant has explicitly agreed.
	streamedTopic = "bridge.streamed"
)

// describeStream returns the line of attrStream, or "". Like a recording, a third server's stream is not passed on.
func (ms *membership) describeStream(room bridge.Info) string {
	wanted := ms.knowsExtensions() && ms.self.Attrs[attrOwn+attrStream] != ""
	if !wanted || !room.IsStreamed() || room.Stream.Remote {
		return ""
	}
	return fmt.Sprintf("\n%s %d", attrStream, room.Stream.ID)
}

// onPuppetStreamed is onPuppetNotified for a stream.
func (ms *membership) onPuppetStreamed(ctx context.Context, payload []byte) error {
	var id bridge.StreamID
	var agreed bool
	if n, _ := fmt.Sscanf(string(payload), "%d %t", &id, &agreed); n != 2 || id == 0 || id != ms.room.StreamID() {
		return nil // the packet is invalid, or about an earlier stream
	}
	if err := ms.notices.ReportReceipt(ctx, id); err != nil {
		return err
	}
	if !agreed && (ms.room.Consent == bridge.ConsentAsk || ms.self.Consent == bridge.ConsentNo) {
		return ms.data.sendPuppetNotice(ctx, bridge.NewNotice("notice.federation.streamAsks"))
	}
	return ms.data.flow.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForStream}, ms.data.packetFailed)
}
