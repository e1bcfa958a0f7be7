package livekit

import (
	"context"
	"slices"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// isEncryptedPacket reports whether a room message is an end-to-end encrypted data packet (PROTOCOL.md 15).
func isEncryptedPacket(e bridge.Data) bool {
	p := &livekit.DataPacket{}
	return (e.Topic == topicPacket || e.Topic == topicLossy) && proto.Unmarshal(e.Data, p) == nil && p.GetEncryptedPacket() != nil
}

// announceEncrypted notifies the participants that cannot read the client's encrypted packets. It does so at the first
// such packet for all, and again after a participant has joined.
func (d *dataChannels) announceEncrypted(ctx context.Context, p *livekit.DataPacket) {
	if p.GetEncryptedPacket() == nil {
		return
	}
	d.sentEncrypted = true
	if !d.announcedEncrypted && len(p.GetDestinationIdentities()) == 0 {
		d.announcedEncrypted = true
		_ = d.membership.session.Do(ctx, bridge.Send{Topic: bridge.TopicEncrypted}) // the packet fails for the same reason, which is reported
	}
}

// warnOfEncryptedVote corrects the notice of a poll for a client whose chat the server may be unable to read.
func (ms *membership) warnOfEncryptedVote(n notice.Notice) notice.Notice {
	isEncrypted := func(p bridge.Publication) bool { return p.ID.Encrypted() }
	if !ms.data.sentEncrypted && !slices.ContainsFunc(ms.session.Published(), isEncrypted) {
		return n
	}
	return n.QualifySecrecy("notice.poll.publicIfEncrypted")
}
