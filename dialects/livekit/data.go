package livekit

import (
	"context"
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
	topicUpdateParticipant   = Name + "/be"     // an UpdateParticipantRequest to apply
	topicUpdateSubscriptions = Name + "/take"   // an UpdateSubscriptionsRequest to apply
	lossyWindow              = 200 * time.Millisecond
)

// dataChannels is the state of the client's data channels (PROTOCOL.md 13).
type dataChannels struct {
	t       *membership
	streams []*chatStream // the client's unfinished chat streams
	open    bool          // the reliable channel has opened
	flow    dialects.DataFlow
	queue   *dialects.DataQueue // outgoing messages of the reliable channel
	since   time.Time           // start of the current rate limit window for lossy packets
	lossy   int

	announcedEncrypted bool               // see announceEncrypted
	forwarded          []bridge.MessageID // chat messages that the client has received as original packets, oldest first
}

// attach binds the data channels to the membership's current connection.
func (d *dataChannels) attach() {
	if d.queue == nil {
		d.queue = d.flow.NewQueue(d.onStalled)
	}
	d.t.session.RetainMessages(isReliable)
	d.flow.Attach(d.t.s.c, d.t.session)
}

// isReliable reports whether an event carries a message that must survive a resumption.
func isReliable(e bridge.Event) bool {
	switch e := e.(type) {
	case bridge.Said:
		return true
	case bridge.Data:
		return e.Topic == topicPacket || e.Topic == topicChat || e.Topic == dialects.TopicKey
	case bridge.PeerMessage:
		return e.Label != lossy
	}
	return false
}

func (t *membership) onPeerChannel(_ context.Context, e bridge.PeerChannel) error {
	if t.down.peer == nil || e.Peer != t.down.peer.ID() || e.Label != reliable || !e.Open {
		return nil
	}
	t.data.open = true
	t.data.queue.Open(t.down.peer, reliable, false)
	return nil
}

// onPeerMessage handles a data packet from the client. The packet is forwarded unchanged, except for its sender
// fields (PROTOCOL.md 13.1).
func (t *membership) onPeerMessage(ctx context.Context, e bridge.PeerMessage) error {
	p := &livekit.DataPacket{}
	if err := t.decodePacket(e.Data, p); err != nil {
		if e.Label == lossy {
			t.s.c.Refused()
			return nil
		}
		return t.data.packetFailed(err)
	}
	if e.Label == lossy && !t.data.allowLossy(time.Now()) || t.isDuplicate(p) {
		return nil
	}
	to, all := t.destinations(p)
	if all {
		to = []bridge.ParticipantID{{}}
	}
	t.transcribe(ctx, p, to)
	if chat, err := t.data.handleChat(ctx, p, to); chat {
		return err
	}
	switch p.GetValue().(type) {
	case *livekit.DataPacket_Speaker, *livekit.DataPacket_Metrics:
		return nil
	case *livekit.DataPacket_Transcription:
		if t.me.view().kind != livekit.ParticipantInfo_AGENT {
			return nil
		}
	}
	t.data.announceEncrypted(ctx, p)
	t.setSender(p)
	return t.data.forward(ctx, p, e.Label, append(to, t.hiddenDestinations(p)...))
}

// decodePacket checks the size first, because a decoded packet can be many times larger.
func (t *membership) decodePacket(raw []byte, p *livekit.DataPacket) error {
	switch {
	case t.waiting:
		return bridge.Errorf(bridge.Forbidden, "you are in the waiting room")
	case len(raw) > bridge.MaxText:
		return bridge.Errorf(bridge.BadRequest, "the packet is longer than %d bytes", bridge.MaxText)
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
		} else if d.t.session.Do(ctx, bridge.Send{To: id, Topic: topicLossy, Data: raw}) != nil {
			d.t.s.c.Refused()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDuplicate reports whether a packet was already received, and records its sequence number. After a resume,
// clients resend packets that may have been lost.
func (t *membership) isDuplicate(p *livekit.DataPacket) bool {
	n := p.GetSequence()
	if n == 0 {
		return false
	}
	if n <= t.lastSequence {
		return true
	}
	t.lastSequence = n
	return false
}

// setSender overwrites a packet's sender fields. Packets of hidden participants have no sender. The sequence
// number is cleared, because it applies only between the client and this server.
func (t *membership) setSender(p *livekit.DataPacket) {
	who := t.me.view()
	if t.self.Kind.Hidden() {
		who = participantView{}
	}
	if t.isOnBehalf(p) {
		who.identity, p.GetStreamHeader().GetTextHeader().Generated = p.GetParticipantIdentity(), true
	}
	p.ParticipantIdentity, p.ParticipantSid, p.Sequence = who.identity, who.sid, 0
	if u := p.GetUser(); u != nil {
		u.ParticipantIdentity, u.ParticipantSid = who.identity, who.sid //nolint:staticcheck // old clients read these fields
	}
}

// destinations returns the recipients of a packet. Unknown recipients are silently omitted.
func (t *membership) destinations(p *livekit.DataPacket) (to []bridge.ParticipantID, all bool) {
	names := slices.Concat(p.GetDestinationIdentities(), p.GetUser().GetDestinationIdentities()) //nolint:staticcheck // old clients set this field
	sids := p.GetUser().GetDestinationSids()                                                     //nolint:staticcheck // old clients set this field
	if len(names)+len(sids) == 0 {
		return nil, true
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if m := t.byIdentity(name); m != nil && m != t.me && !slices.Contains(to, m.view().id) {
			to = append(to, m.view().id)
		}
	}
	if len(sids) == 0 {
		return to, false
	}
	for id, m := range t.members {
		if m != t.me && slices.Contains(sids, m.view().sid) && !slices.Contains(to, id) {
			to = append(to, id)
		}
	}
	return to, false
}

// maxHiddenDestinations is the number of a packet's destinations that may be invisible to the sender.
const maxHiddenDestinations = 16

// hiddenDestinations returns the recipients that the client cannot see: hidden participants, and RoomService while
// it waits for an RPC response. The room drops a packet for a recipient that does not exist.
func (t *membership) hiddenDestinations(p *livekit.DataPacket) (to []bridge.ParticipantID) {
	for _, name := range p.GetDestinationIdentities() {
		if len(to) == maxHiddenDestinations {
			break
		}
		id, ok := t.resolveSubscriber(&livekit.TrackPermission{ParticipantIdentity: name})
		if ok && !id.IsZero() && t.members[id] == nil && !slices.Contains(to, id) {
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
	if d.lossy > max(1, d.t.s.d.cfg.Lossy/int(time.Second/lossyWindow)) {
		d.t.s.c.Refused()
		return false
	}
	return true
}

func (d *dataChannels) sendLossy(raw []byte) {
	if d.open && d.t.down.peer != nil {
		_ = d.t.down.peer.Message(lossy, false, raw) // a full channel drops the packet
	}
}

// onData handles a room message from another LiveKit handler or from a hidden participant.
func (t *membership) onData(ctx context.Context, e bridge.Data) error {
	switch {
	case t.self.Kind == bridge.Recorder && isEncryptedPacket(e):
	case e.Topic == topicPacket:
		t.data.queue.Send(ctx, e.Data)
	case e.Topic == topicChat:
		t.data.onChatPacket(ctx, e)
	case e.Topic == topicSpeaking, e.Topic == topicSilent:
		return t.onTalking(ctx, bridge.Talking{ID: e.From, On: e.Topic == topicSpeaking})
	case e.Topic == topicLossy:
		t.data.sendLossy(e.Data)
	case e.Topic == dialects.TopicKey:
		return t.onCallerKey(ctx, e)
	case t.members[e.From] == nil:
		return t.onServiceMessage(ctx, e)
	}
	return nil
}

// onCallerKey sends a telephone's key as a sip_dtmf packet. Its code is the event of RFC 4733, 3.2.
func (t *membership) onCallerKey(ctx context.Context, e bridge.Data) error {
	from, code := t.members[e.From], strings.Index("0123456789*#ABCD", string(e.Data))
	if from == nil || from.view().kind != livekit.ParticipantInfo_SIP || len(e.Data) != 1 || code < 0 {
		return nil
	}
	raw, err := proto.Marshal(&livekit.DataPacket{
		ParticipantIdentity: from.view().identity, ParticipantSid: from.view().sid,
		Value: &livekit.DataPacket_SipDtmf{SipDtmf: &livekit.SipDTMF{Code: uint32(code), Digit: string(e.Data)}},
	})
	if err == nil {
		t.data.queue.Send(ctx, raw)
	}
	return err
}

// onServiceMessage handles the topics that only the server's own hidden participants may send.
func (t *membership) onServiceMessage(ctx context.Context, e bridge.Data) error {
	switch e.Topic {
	case topicYield:
		return t.yield()
	case topicUpdateParticipant:
		q := &livekit.UpdateParticipantRequest{}
		if proto.Unmarshal(e.Data, q) != nil {
			return nil
		}
		if p := q.GetPermission(); p != nil {
			t.storeGrants(ctx, p)
		}
		err := t.applyMetadata(ctx, &livekit.UpdateParticipantMetadata{Name: q.GetName(), Metadata: q.GetMetadata(), Attributes: q.GetAttributes()})
		if err != nil {
			t.s.c.Log.Info("could not apply RoomService UpdateParticipant", "err", err)
		}
	case topicUpdateSubscriptions:
		q := &livekit.UpdateSubscriptionsRequest{}
		if proto.Unmarshal(e.Data, q) != nil {
			return nil
		}
		return t.onSubscription(ctx, &livekit.UpdateSubscription{TrackSids: q.GetTrackSids(), Subscribe: q.GetSubscribe(), ParticipantTracks: q.GetParticipantTracks()})
	}
	return nil
}

// onPeerChanged handles a failure of the primary peer connection. The client is asked to reconnect, or to
// disconnect if its data channel never opened.
func (t *membership) onPeerChanged(_ context.Context, e bridge.PeerChanged) error {
	if e.State == bridge.PeerConnected {
		t.scheduleRelease()
	}
	if e.State != bridge.PeerFailed {
		return nil
	}
	first := t.down.peer
	if first == nil || e.Peer != first.ID() {
		return nil
	}
	if t.data.open {
		return t.s.disconnect(livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RECONNECT)
	}
	return t.s.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

func (t *membership) onPeerNegotiate(context.Context, bridge.PeerNegotiate) error {
	t.down.scheduleNegotiation()
	return nil
}
