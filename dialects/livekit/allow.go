package livekit

import (
	"context"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// attrOnly is the attribute that holds a client's subscription permissions. It decides which tracks LiveKit
// clients are offered. bridge.Audience enforces the same rule for all dialects.
const attrOnly = "livekit/only"

// subscribers lists the participants that a client allows to receive its tracks.
type subscribers struct {
	all     []bridge.ParticipantID
	byTrack map[string][]bridge.ParticipantID // by the sid of an announced track
}

// audience returns the audience of one of the client's publications; nil allows everyone.
func (s *subscribers) audience(pub bridge.Publication) *bridge.Audience {
	if s == nil {
		return nil
	}
	return &bridge.Audience{
		Audio: slices.Concat(s.all, s.byTrack[api.TrackSID(pub, bridge.Audio)]),
		Video: slices.Concat(s.all, s.byTrack[api.TrackSID(pub, bridge.Video)]),
	}
}

// resolveSubscriber returns the participant that a permission names. An identity need not have joined yet.
func (ms *membership) resolveSubscriber(p *livekit.TrackPermission) (id bridge.ParticipantID, ok bool) {
	identity := p.GetParticipantIdentity()
	if text, isForeign := strings.CutPrefix(identity, api.ForeignPrefix); isForeign {
		err := id.UnmarshalText([]byte(text))
		return id, err == nil
	}
	if m := ms.byIdentity(identity); m != nil {
		return m.view().id, true
	}
	if identity != "" {
		return api.ParticipantID(ms.room.ID, identity), true
	}
	for id, m := range ms.members.All() {
		if m.view().sid == p.GetParticipantSid() {
			return id, true
		}
	}
	return id, false
}

// readSubscribers resolves subscription permissions. Entries beyond the first bridge.MaxAudience are ignored.
func (ms *membership) readSubscribers(q *livekit.SubscriptionPermission) *subscribers {
	if q.GetAllParticipants() {
		return nil
	}
	s := &subscribers{byTrack: map[string][]bridge.ParticipantID{}}
	entries := q.GetTrackPermissions()
	if len(entries) > bridge.MaxAudience {
		ms.handler.conn.Refused()
		ms.log().Warn("subscription permissions truncated: they list more participants than a room holds", "limit", bridge.MaxAudience)
		entries = entries[:bridge.MaxAudience]
	}
	var sids []string
	for _, t := range ms.up.tracks {
		sids = append(sids, t.info.GetSid())
	}
	for _, t := range ms.dataTracks.published {
		sids = append(sids, t.GetSid())
	}
	for _, p := range entries {
		id, ok := ms.resolveSubscriber(p)
		if ok && p.GetAllTracks() {
			s.all = append(s.all, id)
		}
		for _, sid := range sids {
			if ok && !p.GetAllTracks() && slices.Contains(p.GetTrackSids(), sid) {
				s.byTrack[sid] = append(s.byTrack[sid], id)
			}
		}
	}
	return s
}

// onSubscriptionPermission sets which participants may receive the client's tracks (PROTOCOL.md 10). A track whose
// audience the room does not accept is unpublished.
func (ms *membership) onSubscriptionPermission(ctx context.Context, q *livekit.SubscriptionPermission) error {
	if ms.isCompanion() && !q.GetAllParticipants() {
		return ms.handler.reportFailure(bridge.Errorf(bridge.NotSupported, "a media connection cannot restrict its subscribers"))
	}
	before := ms.subscribers
	if ms.subscribers = ms.readSubscribers(q); before == nil && ms.subscribers == nil {
		return nil
	}
	for _, t := range slices.Clone(ms.up.tracks) {
		if !t.pub.live {
			continue
		}
		if err := ms.up.publish(ctx, t.pub); err != nil {
			return err
		}
	}
	only := ""
	if ms.subscribers != nil {
		text, err := protojson.Marshal(q)
		if err != nil {
			return err
		}
		only = string(text)
	}
	err := ms.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrOnly: only}})
	if bridge.CodeOf(err) == bridge.BadRequest { // too large for an attribute; the audience alone enforces it
		err = ms.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrOnly: ""}})
	}
	if bridge.CodeOf(err) == bridge.Closed {
		return nil // the next event has the reason, which may be a removal
	}
	if err != nil { // the client sends its permissions again after reconnecting
		ms.log().Info("cannot change subscription permissions", "err", err)
		return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return nil
}

// mayReceive reports whether a publication's owner allows this client to receive one of its tracks.
func (ms *membership) mayReceive(pub bridge.Publication, track bridge.Track) bool {
	owner := ms.members.Get(pub.Owner).view()
	return pub.Allows(ms.self.ID, track) && (owner.only == "" || ms.me.isListedBy(owner, api.TrackSID(pub, track)))
}

// isListedBy reports whether a participant's subscription permissions name this client for a track.
func (m *member) isListedBy(owner participantView, sid string) bool {
	q, me := &livekit.SubscriptionPermission{}, m.view()
	if protojson.Unmarshal([]byte(owner.only), q) != nil {
		return false
	}
	return slices.ContainsFunc(q.GetTrackPermissions(), func(p *livekit.TrackPermission) bool {
		mine := p.GetParticipantIdentity() == me.identity || p.GetParticipantIdentity() == "" && p.GetParticipantSid() == me.sid
		return mine && (p.GetAllTracks() || slices.Contains(p.GetTrackSids(), sid))
	})
}

// sendSubscriptionPermissions notifies the client which of a member's tracks it may receive, if the member has
// ever restricted that.
func (ms *membership) sendSubscriptionPermissions(m *member, pubs ...bridge.Publication) error {
	if !m.restricts || m == ms.me {
		return nil
	}
	for _, pub := range pubs {
		for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
			if pub.State(track) == bridge.Absent {
				continue
			}
			err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscriptionPermissionUpdate{
				SubscriptionPermissionUpdate: &livekit.SubscriptionPermissionUpdate{
					ParticipantSid: m.view().sid, TrackSid: api.TrackSID(pub, track), Allowed: ms.mayReceive(pub, track),
				},
			}})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
