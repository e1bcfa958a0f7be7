package livekit

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// dataSource identifies a data track by its publisher and the publisher's handle.
type dataSource struct {
	owner  bridge.ParticipantID
	handle uint32
}

// dataSubscription is a data track that is sent to the client.
type dataSubscription struct {
	sid    string
	handle uint16 // by which the client knows the track
}

func (ms *membership) onDataSubscription(ctx context.Context, q *livekit.UpdateDataSubscription) error {
	if ms.dataTracks.wanted == nil {
		ms.dataTracks.wanted = map[string]bool{}
	}
	for _, u := range q.GetUpdates() {
		ms.dataTracks.wanted[u.GetTrackSid()] = u.GetSubscribe()
	}
	ms.dataTracks.resend = true // the SDKs wait for the handles
	return ms.reconcileDataTracks(ctx)
}

// isAffectedBy reports whether an event may change the client's data subscriptions.
func (d *dataTracks) isAffectedBy(e bridge.Event) bool {
	var p bridge.Participant
	switch e := e.(type) {
	case bridge.Joined:
		p = e.P
	case bridge.Changed:
		p = e.P
	case bridge.Left:
		p = e.P
	default:
		return false
	}
	for source := range d.received {
		if source.owner == p.ID {
			return true
		}
	}
	return p.Attrs[attrDataTracks] != ""
}

func (ms *membership) wantsDataTrack(owner participantView, t *livekit.DataTrackInfo) bool {
	wanted, chosen := ms.dataTracks.wanted[t.Sid]
	switch {
	case !wanted && (chosen || !ms.handler.autoSubscribeData), owner.id == ms.self.ID, !ms.self.Can.Has(bridge.Subscribing):
		return false
	case t.Encryption != livekit.Encryption_NONE && !ms.self.Shows.Has(bridge.ShowsEncrypted):
		return false
	}
	return owner.only == "" || ms.me.isListedBy(owner, t.Sid)
}

// reconcileDataTracks applies the client's permissions and choices to the room's data tracks.
func (ms *membership) reconcileDataTracks(ctx context.Context) error {
	if err := ms.revokeDataTracks(ctx); err != nil {
		return err
	}
	d := &ms.dataTracks
	present, sids := map[string]bool{}, map[dataSource]string{}
	for id, m := range ms.members.All() {
		for _, t := range m.view().dataTrackInfos() {
			if present[t.Sid] = true; len(sids) < maxPreferences && ms.wantsDataTrack(m.view(), t) {
				sids[dataSource{id, t.PubHandle}] = t.Sid
			}
		}
	}
	maps.DeleteFunc(d.wanted, func(sid string, _ bool) bool { return !present[sid] })
	if !d.resend && maps.EqualFunc(d.received, sids, func(s dataSubscription, sid string) bool { return s.sid == sid }) {
		return nil
	}
	d.assignHandles(sids)
	handles := map[uint32]*livekit.DataTrackSubscriberHandles_PublishedDataTrack{}
	for source, s := range d.received {
		owner := ms.members.Get(source.owner).view()
		handles[uint32(s.handle)] = &livekit.DataTrackSubscriberHandles_PublishedDataTrack{PublisherIdentity: owner.identity, PublisherSid: owner.sid, TrackSid: s.sid}
	}
	d.resend = false
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_DataTrackSubscriberHandles{
		DataTrackSubscriberHandles: &livekit.DataTrackSubscriberHandles{SubHandles: handles},
	}})
}

// assignHandles replaces the subscriptions. Those that continue keep their handle.
func (d *dataTracks) assignHandles(sids map[dataSource]string) {
	before, used := d.received, map[uint16]bool{0: true}
	for _, s := range before {
		used[s.handle] = true
	}
	d.received = map[dataSource]dataSubscription{}
	for source, sid := range sids {
		s := before[source]
		if s.sid != sid {
			for d.lastHandle++; used[d.lastHandle]; {
				d.lastHandle++
			}
			s = dataSubscription{sid, d.lastHandle}
		}
		d.received[source] = s
	}
}

// sendTrackPacket passes a packet on if the client has subscribed to its track.
func (ms *membership) sendTrackPacket(e bridge.Data) {
	if s, ok := ms.dataTracks.received[dataSource{e.From, packetHandle(e.Data)}]; ok && ms.down.peer != nil {
		packet := slices.Clone(e.Data)
		binary.BigEndian.PutUint16(packet[handleOffset:], s.handle)
		_ = ms.down.peer.Message(dataTrackLabel, false, packet) // a full channel drops the packet
	}
}
