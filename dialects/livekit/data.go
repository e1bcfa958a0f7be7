package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
)

// What seats of this dialect tell each other, by the room. Topics that begin like that reach
// those of them only, and hidden seats.
const (
	topicPacket = Name + "/packet" // a DataPacket that must not get lost
	topicLossy  = Name + "/lossy"  // one that may
	topicYield  = Name + "/yield"  // give up your connection: its client has come back
	topicBe     = Name + "/be"     // an UpdateParticipantRequest: be like that
	topicTake   = Name + "/take"   // an UpdateSubscriptionsRequest: take these tracks
	lossyWindow = 200 * time.Millisecond
)

// data is what goes over the client's data channels (PROTOCOL.md 13).
type data struct {
	t       *seat
	writing []*message // that the client is in the middle of
	open    bool       // the reliable channel has opened
	flow    dialects.DataFlow
	queue   *dialects.DataQueue // of the reliable channel
	since   time.Time           // begin of the time in which lossy packets are counted
	lossy   int
}

// attach binds the data channels to the seat's current connection.
func (d *data) attach() {
	if d.queue == nil {
		d.queue = d.flow.NewQueue(d.stalled)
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
		return e.Topic == topicPacket
	case bridge.PeerMessage:
		return e.Label != lossy
	}
	return false
}

func (t *seat) peerChannel(_ context.Context, e bridge.PeerChannel) error {
	if t.down.peer == nil || e.Peer != t.down.peer.ID() || e.Label != reliable || !e.Open {
		return nil
	}
	t.data.open = true
	t.data.queue.Open(t.down.peer, reliable, false)
	return nil
}

// peerMessage takes a packet of the client's. It is passed on as it is, but for who has sent
// it (PROTOCOL.md 13.1).
func (t *seat) peerMessage(ctx context.Context, e bridge.PeerMessage) error {
	p := &livekit.DataPacket{}
	if err := t.decodePacket(e.Data, p); err != nil {
		if e.Label == lossy {
			t.s.c.Refused()
			return nil
		}
		return t.data.packetFailed(err)
	}
	if e.Label == lossy && !t.data.mayLose(time.Now()) || t.repeated(p) {
		return nil
	}
	to, all := t.destinations(p)
	if all {
		to = []bridge.ParticipantID{{}}
	}
	if chat, err := t.data.hears(ctx, p, to); chat {
		return err
	}
	switch p.GetValue().(type) {
	case *livekit.DataPacket_Speaker, *livekit.DataPacket_Metrics:
		return nil
	case *livekit.DataPacket_Transcription:
		if t.me.who().kind != livekit.ParticipantInfo_AGENT {
			return nil
		}
	}
	t.sign(p)
	return t.data.forward(ctx, p, e.Label, to)
}

// decodePacket checks the size first, because a decoded packet can be many times larger.
func (t *seat) decodePacket(raw []byte, p *livekit.DataPacket) error {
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
func (d *data) forward(ctx context.Context, p *livekit.DataPacket, label string, to []bridge.ParticipantID) error {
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

// repeated reports whether a packet has come before: clients send again what may have got lost
// with a connection.
func (t *seat) repeated(p *livekit.DataPacket) bool {
	n := p.GetSequence()
	if n == 0 {
		return false
	}
	if n <= t.heard {
		return true
	}
	t.heard = n
	return false
}

// sign says who has sent a packet, whatever it says itself. Packets of hidden ones have no
// sender. They are numbered for us only.
func (t *seat) sign(p *livekit.DataPacket) {
	who := t.me.who()
	if t.self.Kind.Hidden() {
		who = person{}
	}
	p.ParticipantIdentity, p.ParticipantSid, p.Sequence = who.identity, who.sid, 0
	if u := p.GetUser(); u != nil {
		u.ParticipantIdentity, u.ParticipantSid = who.identity, who.sid //nolint:staticcheck // old clients read it there
	}
}

// destinations are those whom a packet is for. Who is not here is left out without a word.
func (t *seat) destinations(p *livekit.DataPacket) (to []bridge.ParticipantID, all bool) {
	names := slices.Concat(p.GetDestinationIdentities(), p.GetUser().GetDestinationIdentities()) //nolint:staticcheck // old clients write it there
	sids := p.GetUser().GetDestinationSids()                                                     //nolint:staticcheck // the same
	if len(names)+len(sids) == 0 {
		return nil, true
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if m := t.find(name); m != nil && m != t.me && !slices.Contains(to, m.who().id) {
			to = append(to, m.who().id)
		}
	}
	if len(sids) == 0 {
		return to, false
	}
	for id, m := range t.members {
		if m != t.me && slices.Contains(sids, m.who().sid) && !slices.Contains(to, id) {
			to = append(to, id)
		}
	}
	return to, false
}

// mayLose counts packets that may get lost, and reports whether there were not too many:
// others would have to read them all (dialects.livekit.lossy).
func (d *data) mayLose(now time.Time) bool {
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

func (d *data) sendLossy(raw []byte) {
	if d.open && d.t.down.peer != nil {
		_ = d.t.down.peer.Message(lossy, false, raw) // a full channel drops the packet
	}
}

// told takes what other seats of this dialect say, and hidden ones.
func (t *seat) told(ctx context.Context, e bridge.Data) error {
	visible := t.members[e.From] != nil
	switch {
	case e.Topic == topicPacket:
		t.data.queue.Send(ctx, e.Data)
	case e.Topic == topicLossy:
		t.data.sendLossy(e.Data)
	case visible: // the rest is for programs of our own to say
	case e.Topic == topicYield:
		return t.yield()
	case e.Topic == topicBe:
		q := &livekit.UpdateParticipantRequest{}
		if proto.Unmarshal(e.Data, q) != nil {
			return nil
		}
		if p := q.GetPermission(); p != nil {
			t.storeGrants(ctx, p)
		}
		err := t.redescribe(ctx, &livekit.UpdateParticipantMetadata{Name: q.GetName(), Metadata: q.GetMetadata(), Attributes: q.GetAttributes()})
		if err != nil {
			t.s.c.Log.Info("cannot be described like that", "err", err)
		}
	case e.Topic == topicTake:
		q := &livekit.UpdateSubscriptionsRequest{}
		if proto.Unmarshal(e.Data, q) != nil {
			return nil
		}
		return t.subscribe(ctx, &livekit.UpdateSubscription{TrackSids: q.GetTrackSids(), Subscribe: q.GetSubscribe(), ParticipantTracks: q.GetParticipantTracks()})
	}
	return nil
}

// peerChanged follows the connections. One that has failed is the client's to mend: it comes
// back, or else its seat is given up.
func (t *seat) peerChanged(_ context.Context, e bridge.PeerChanged) error {
	if e.State != bridge.PeerFailed {
		return nil
	}
	first := t.down.peer
	if first == nil || e.Peer != first.ID() {
		return nil
	}
	if t.data.open {
		return t.s.dismiss(livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RECONNECT)
	}
	return t.s.dismiss(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

func (t *seat) peerNegotiate(context.Context, bridge.PeerNegotiate) error {
	t.down.soon()
	return nil
}
