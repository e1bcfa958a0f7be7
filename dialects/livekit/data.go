package livekit

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Topics of the room messages between this dialect's handlers. Topics with this prefix reach only LiveKit
// participants and hidden participants.
const (
	topicPacket              = Name + "/packet" // a reliable DataPacket
	topicLossy               = Name + "/lossy"  // a lossy DataPacket
	topicYield               = Name + "/yield"  // close the connection, because its client has reconnected
	topicUpdateSubscriptions = Name + "/take"   // an UpdateSubscriptionsRequest to apply
	lossyWindow              = 200 * time.Millisecond
)

// dataChannels is the state of the client's data channels (PROTOCOL.md 13).
type dataChannels struct {
	membership *membership
	streams    []*chatStream // the client's unfinished chat streams
	open       bool          // the reliable channel has opened
	flow       dialects.DataFlow
	queue      *dialects.DataQueue // outgoing messages of the reliable channel
	since      time.Time           // start of the current rate limit window for lossy packets
	lossy      int

	confirmation       chatConfirmation
	lastSequence       uint32             // sequence number of the last reliable packet received
	announcedEncrypted bool               // see announceEncrypted
	sentEncrypted      bool               // the client has sent an end-to-end encrypted packet
	forwarded          []bridge.MessageID // chat messages that the client has received as original packets, oldest first
}

func (d *dataChannels) conn() *dialects.Conn { return d.membership.handler.conn }

func (d *dataChannels) log() *slog.Logger { return d.membership.handler.conn.Log }

// attach binds the data channels to the membership's current connection.
func (d *dataChannels) attach() {
	if d.queue == nil {
		d.queue = d.flow.NewQueue(d.onStalled)
		d.queue.DropBelow = d.membership.handler.server.cfg.SlowDataBitrate
	}
	d.queue.OnDrop = d.membership.session.AbandonPrivateChat
	d.membership.session.RetainMessages(isReliable)
	d.flow.Attach(d.conn(), d.membership.session)
	d.membership.transcriber.restartFlush()
}

// isReliable reports whether an event carries a message that must survive a resumption.
func isReliable(e bridge.Event) bool {
	switch e := e.(type) {
	case bridge.Said:
		return true
	case bridge.Caption:
		return !e.Lossy
	case bridge.Data:
		return e.Topic == topicPacket || e.Topic == topicChat || e.Topic == dialects.TopicKey || e.Topic == topicUpdateSubscriptions
	case bridge.PeerMessage:
		return e.Label != lossy && e.Label != dataTrackLabel
	}
	return false
}

func (ms *membership) onPeerChannel(ctx context.Context, e bridge.PeerChannel) error {
	isDownlink := ms.down.peer != nil && e.Peer == ms.down.peer.ID()
	if !isDownlink || e.Label != reliable || !e.Open {
		return nil
	}
	ms.data.open = true
	ms.data.queue.Open(ms.down.peer, reliable, false)
	if ms.isFederation() {
		return nil
	}
	return ms.notices.StopAwaitingReceipt(ctx)
}

func (ms *membership) onPeerMessage(ctx context.Context, e bridge.PeerMessage) error {
	if e.Label == dataTrackLabel {
		ms.forwardTrackPacket(ctx, e.Data)
		return nil
	}
	return ms.onPacket(ctx, e)
}

// onPacket handles a data packet from the client. The packet is forwarded unchanged, except for its sender
// fields (PROTOCOL.md 13.1).
func (ms *membership) onPacket(ctx context.Context, e bridge.PeerMessage) error {
	p := &livekit.DataPacket{}
	if err := ms.decodePacket(e.Label, e.Data, p); err != nil {
		if e.Label == lossy {
			ms.handler.conn.Refused()
			return nil
		}
		return ms.data.packetFailed(err)
	}
	if e.Label == lossy && !ms.data.allowLossy(time.Now()) || ms.data.isDuplicate(p) {
		return nil
	}
	to, all := ms.destinations(p)
	if all {
		to = []bridge.ParticipantID{{}}
	}
	if chat, err := ms.data.handleChat(ctx, p, to); chat {
		return err
	}
	if caption, err := ms.transcriber.handlePacket(ctx, p, e.Label); caption {
		return err
	}
	switch p.GetValue().(type) {
	case *livekit.DataPacket_Speaker, *livekit.DataPacket_Metrics, *livekit.DataPacket_Transcription:
		return nil
	}
	ms.data.announceEncrypted(ctx, p)
	ms.setSender(p)
	return ms.data.forward(ctx, p, e.Label, append(to, ms.hiddenDestinations(p)...))
}

// decodePacket checks the size first, because a decoded packet can be many times larger.
func (ms *membership) decodePacket(label string, raw []byte, p *livekit.DataPacket) error {
	switch {
	case ms.waiting:
		return bridge.Errorf(bridge.Forbidden, "you are in the waiting room")
	case len(raw) > bridge.MaxText:
		return bridge.Errorf(bridge.BadRequest, "the packet is longer than %d bytes", bridge.MaxText)
	case label != reliable && label != lossy: // the application's own channel carries only the payload
		p.Value = &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: raw}}
	case proto.Unmarshal(raw, p) != nil:
		return bridge.Errorf(bridge.BadRequest, "the packet is not a valid DataPacket")
	}
	return nil
}

// forward sends a packet to each destination. The zero ID is the whole room.
func (d *dataChannels) forward(ctx context.Context, p *livekit.DataPacket, label string, to []bridge.ParticipantID) error {
	raw, err := proto.Marshal(p)
	if err != nil {
		return err
	}
	for _, id := range to {
		if label != lossy {
			err = d.flow.Do(ctx, bridge.Send{To: id, Topic: topicPacket, Data: raw, Paced: true}, d.packetFailed)
		} else if d.membership.session.Do(ctx, bridge.Send{To: id, Topic: topicLossy, Data: raw}) != nil {
			d.conn().Refused()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDuplicate reports whether a packet was already received, and records its sequence number. After a resume,
// clients resend packets that may have been lost.
func (d *dataChannels) isDuplicate(p *livekit.DataPacket) bool {
	n := p.GetSequence()
	if n == 0 {
		return false
	}
	if n <= d.lastSequence {
		return true
	}
	d.lastSequence = n
	return false
}

// setSender overwrites a packet's sender fields. Packets of hidden participants have no sender. The sequence
// number is cleared, because it applies only between the client and this server.
func (ms *membership) setSender(p *livekit.DataPacket) {
	who := ms.me.view()
	if ms.self.Kind.Hidden() {
		who = participantView{}
	}
	if ms.me.isOnBehalf(p) {
		who.identity, p.GetStreamHeader().GetTextHeader().Generated = p.GetParticipantIdentity(), true
	}
	p.ParticipantIdentity, p.ParticipantSid, p.Sequence = who.identity, who.sid, 0
	if u := p.GetUser(); u != nil {
		u.ParticipantIdentity, u.ParticipantSid = who.identity, who.sid //nolint:staticcheck // old clients read these fields
	}
}

// destinations returns the recipients of a packet. Unknown recipients are silently omitted.
func (ms *membership) destinations(p *livekit.DataPacket) (to []bridge.ParticipantID, all bool) {
	names := slices.Concat(p.GetDestinationIdentities(), p.GetUser().GetDestinationIdentities()) //nolint:staticcheck // old clients set this field
	sids := p.GetUser().GetDestinationSids()                                                     //nolint:staticcheck // old clients set this field
	if len(names)+len(sids) == 0 {
		return nil, true
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if m := ms.byIdentity(name); m != nil && m != ms.me && !slices.Contains(to, m.view().id) {
			to = append(to, m.view().id)
		}
	}
	if len(sids) == 0 {
		return to, false
	}
	for id, m := range ms.members.All() {
		if m != ms.me && slices.Contains(sids, m.view().sid) && !slices.Contains(to, id) {
			to = append(to, id)
		}
	}
	return to, false
}

// maxHiddenDestinations is the number of a packet's destinations that may be invisible to the sender.
const maxHiddenDestinations = 16

// hiddenDestinations returns the recipients that the client cannot see: hidden participants, and RoomService while
// it waits for an RPC response. The room drops a packet for a recipient that does not exist.
func (ms *membership) hiddenDestinations(p *livekit.DataPacket) (to []bridge.ParticipantID) {
	for _, name := range p.GetDestinationIdentities() {
		if len(to) == maxHiddenDestinations {
			break
		}
		id, ok := ms.resolveSubscriber(&livekit.TrackPermission{ParticipantIdentity: name})
		hidden := ok && !id.IsZero() && ms.members.Get(id) == nil
		if hidden && !slices.Contains(to, id) {
			to = append(to, id)
		}
	}
	return to
}

// allowLossy applies the rate limit for lossy packets (dialects.livekit.lossy), which protects the recipients.
func (d *dataChannels) allowLossy(now time.Time) bool {
	if now.Sub(d.since) >= lossyWindow {
		d.since, d.lossy = now, 0
	}
	d.lossy++
	if d.lossy > max(1, d.membership.handler.server.cfg.Lossy/int(time.Second/lossyWindow)) {
		d.conn().Refused()
		return false
	}
	return true
}

func (d *dataChannels) sendLossy(raw []byte) {
	if d.open && d.membership.down.peer != nil {
		_ = d.membership.down.peer.Message(lossy, false, raw) // a full channel drops the packet
	}
}

// onData handles a room message from another LiveKit handler or from a hidden participant.
func (ms *membership) onData(ctx context.Context, e bridge.Data) error {
	switch {
	case ms.self.Kind == bridge.Recorder && isEncryptedPacket(e):
	case e.Topic == topicPacket && ms.data.isLegacyDuplicate(e):
	case e.Topic == topicPacket:
		ms.data.queue.Send(ctx, e.Data)
	case e.Topic == topicChat:
		ms.data.onChatPacket(ctx, e)
	case e.Topic == topicSpeaking, e.Topic == topicSilent:
		return ms.onTalking(ctx, bridge.Talking{ID: e.From, On: e.Topic == topicSpeaking})
	case e.Topic == topicLossy:
		ms.data.sendLossy(e.Data)
	case e.Topic == topicTrackPacket:
		ms.sendTrackPacket(e)
	case e.Topic == topicGetBlob, e.Topic == topicBlob:
		return ms.onBlobMessage(ctx, e)
	case e.Topic == dialects.TopicKey:
		return ms.onCallerKey(ctx, e)
	case ms.members.Get(e.From) == nil:
		return ms.onServiceMessage(ctx, e)
	}
	return nil
}

// onCallerKey sends a telephone's key as a sip_dtmf packet. Its code is the event of RFC 4733, 3.2.
func (ms *membership) onCallerKey(ctx context.Context, e bridge.Data) error {
	from, code := ms.members.Get(e.From), strings.Index("0123456789*#ABCD", string(e.Data))
	isCaller := from != nil && from.view().kind == livekit.ParticipantInfo_SIP
	isKey := len(e.Data) == 1 && code >= 0
	if !isCaller || !isKey {
		return nil
	}
	raw, err := proto.Marshal(&livekit.DataPacket{
		ParticipantIdentity: from.view().identity, ParticipantSid: from.view().sid,
		Value: &livekit.DataPacket_SipDtmf{SipDtmf: &livekit.SipDTMF{Code: uint32(code), Digit: string(e.Data)}},
	})
	if err == nil {
		ms.data.queue.Send(ctx, raw)
	}
	return err
}

// onServiceMessage handles the topics that only the server's own hidden participants may send.
func (ms *membership) onServiceMessage(ctx context.Context, e bridge.Data) error {
	switch e.Topic {
	case topicYield:
		return ms.yield(ctx)
	case topicUpdateSubscriptions:
		q := &livekit.UpdateSubscriptionsRequest{}
		if proto.Unmarshal(e.Data, q) != nil {
			return nil
		}
		return ms.down.chooseTracks(ctx, choice{subscribe: q.GetSubscribe(), byService: true}, q.GetTrackSids(), q.GetParticipantTracks())
	}
	return nil
}

// onPeerChanged handles a failure of the primary peer connection. The client is asked to reconnect, or to
// disconnect if its data channel never opened.
func (ms *membership) onPeerChanged(_ context.Context, e bridge.PeerChanged) error {
	if e.State == bridge.PeerConnected {
		ms.down.connected = ms.down.connected || ms.down.peer != nil && ms.down.peer.ID() == e.Peer
		ms.scheduleRelease()
	}
	if e.State != bridge.PeerFailed {
		return nil
	}
	first := ms.down.peer
	if first == nil || e.Peer != first.ID() {
		return nil
	}
	if ms.data.open {
		return ms.handler.disconnect(livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RECONNECT)
	}
	return ms.handler.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

func (ms *membership) onPeerNegotiate(context.Context, bridge.PeerNegotiate) error {
	ms.down.scheduleNegotiation()
	return nil
}
