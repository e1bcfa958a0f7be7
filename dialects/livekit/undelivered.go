package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/dialects/notice"
)

// serverIdentity is the sender of chat notices. No token can have this identity.
const serverIdentity = api.ForeignPrefix + "server"

// report sends the client an error about its data. The protocol has no reply to a data packet,
// so the response has no request ID.
func (d *dataChannels) report(what string, err error) error {
	d.log().Info(what, "err", err)
	return d.membership.handler.refuse(&livekit.RequestResponse{Reason: api.ReasonOf(err), Message: what + ": " + bridge.MessageOf(err)})
}

// packetFailed reports a reliable packet that the room did not accept. If the room is
// unreachable, later packets would leave a gap in a stream. The client then has to reconnect,
// which is the only failure that SDKs pass on to the application.
func (d *dataChannels) packetFailed(err error) error {
	code := bridge.CodeOf(err)
	if code == bridge.NotFound || code == bridge.Closed {
		return nil // the destination has left (PROTOCOL.md 13.1), or the sender is about to be disconnected
	}
	if err := d.report("data packet not delivered", err); err != nil || code != bridge.Unavailable {
		return err
	}
	return d.membership.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

// chatFailed reports a chat message that was not delivered. The sender's UI already shows the message, so the user
// also gets a notice in the chat.
func (d *dataChannels) chatFailed(ctx context.Context, err error) error {
	if ms := d.membership; ms.knowsExtensions() {
		return ms.data.sendPuppetNotice(ctx, bridge.NewNotice("notice.federation.lostChat", "reason", err))
	}
	if err := d.membership.showNotice(ctx, notice.Notice{Value: notice.Undelivered(err)}); err != nil {
		return err
	}
	return d.report("chat message not delivered", err)
}

// onStalled disconnects a client that does not read its reliable channel.
func (d *dataChannels) onStalled(_ context.Context, err error) error {
	d.membership.handler.ended = true // messages are lost, so the session must not be resumed even if a write fails
	response := &livekit.RequestResponse{Reason: livekit.RequestResponse_LIMIT_EXCEEDED, Message: bridge.MessageOf(err)}
	if err := d.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: response}}); err != nil {
		return err
	}
	return d.membership.handler.disconnect(livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RECONNECT)
}

// showNotice sends the client a chat message from the server. A federated server would forward the message and an
// agent would respond to it, so they get none. A client shows a mute itself.
func (ms *membership) showNotice(ctx context.Context, n notice.Notice) error {
	concernsPuppet := slices.Contains([]notice.Topic{notice.Microphones, notice.Screens, notice.Renamed, notice.Agents, notice.Activity, notice.PrivateCall}, n.Topic)
	if ms.knowsExtensions() && concernsPuppet {
		return ms.data.sendPuppetNotice(ctx, n.Value.AsRemote())
	}
	if ms.isFederation() || ms.self.Dependent || n.Topic == notice.ForcedMute {
		return nil
	}
	if n.Topic == notice.Activity {
		n = ms.warnOfEncryptedVote(n)
	}
	message := bridge.Said{ID: bridge.NewMessageID(), To: ms.self.ID, Text: ms.handler.conn.FormatNotice(n.Value), At: time.Now()}
	return ms.data.sendText(ctx, participantView{identity: serverIdentity}, message)
}
