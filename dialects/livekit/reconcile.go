package livekit

import (
	"context"
	"maps"
	"slices"
	"time"
	"unique"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// reconcile brings the client into agreement with a loaded snapshot, after a join, an admission, a move or a resume. It
// assumes that any earlier message may have been lost. roster sends the participants and the room; it is nil if the
// previous message had them.
func (ms *membership) reconcile(ctx context.Context, at bridge.Snapshot, roster func() error) error {
	ms.data.scheduleConfirmation(0)
	if err := ms.up.reconcile(ctx); err != nil { // first, because clients undo a mute that they see only in the roster
		return err
	}
	if roster != nil {
		if err := roster(); err != nil {
			return err
		}
	}
	if err := ms.refreshToken(ctx); err != nil {
		return err
	}
	if err := ms.sendActiveSpeakers(at); err != nil {
		return err
	}
	if err := ms.sendAllQualities(); err != nil {
		return err
	}
	for _, m := range ms.members.All() {
		if err := ms.sendSubscriptionPermissions(m, m.pubs...); err != nil {
			return err
		}
	}
	if err := ms.down.reconcileAll(ctx); err != nil || ms.handler.single {
		return err
	}
	return ms.down.negotiate(ctx)
}

// replaceView loads a snapshot for a client that has an earlier view of the same room.
func (ms *membership) replaceView(ctx context.Context, at bridge.Snapshot) error {
	absent := ms.listDeparted(at)
	for _, m := range ms.members.All() {
		absent[m.view().id] = new(*m)
	}
	admitted := ms.waiting && !at.Waiting
	ms.loadSnapshot(at)
	if admitted {
		ms.joined = at.Self.Joined
		ms.data.sendHistory(ctx, at.Chat)
	}
	return ms.reconcile(ctx, at, func() error {
		var all []*livekit.ParticipantInfo
		for id, m := range absent {
			if ms.members.Get(id) != nil || m.unannounced() {
				continue
			}
			if err := ms.handler.sendTalking(m, false); err != nil {
				return err
			}
			all = append(all, ms.disconnectedInfo(m, livekit.DisconnectReason_CLIENT_INITIATED))
		}
		all = append(all, ms.nextInfo(ms.me))
		if err := ms.sendUpdate(append(all, ms.otherInfos()...)...); err != nil {
			return err
		}
		return ms.sendRoomUpdate()
	})
}

// lossTime is the longest time for which messages can be lost before a client resumes.
const lossTime = 2 * time.Minute

// listDeparted returns the participants whose departure may have been written to a connection that was already lost.
func (ms *membership) listDeparted(at bridge.Snapshot) map[bridge.ParticipantID]*member {
	all := map[bridge.ParticipantID]*member{}
	if time.Since(ms.lastDeparture) > lossTime {
		return all
	}
	gone := slices.Clone(at.Elsewhere)
	for _, d := range at.Gone {
		if time.Since(d.At) < lossTime && d.At.After(ms.joined) && !ms.waiting {
			gone = append(gone, d.P)
		}
	}
	for _, p := range gone {
		if ms.isVisible(p) {
			who := participantView{id: p.ID, sid: api.ParticipantSID(p), identity: api.IdentityOf(p), joined: p.SessionStart()}
			all[p.ID] = &member{handle: unique.Make(ms.adaptView(who))}
		}
	}
	return all
}

// reconcile applies the room's state to the client's tracks, and repeats the messages about them.
func (u *uplink) reconcile(ctx context.Context) error {
	if u.membership.waiting {
		return nil // tracks that a move has brought along wait for the admission
	}
	inRoom := map[bridge.PublicationID]bridge.Publication{}
	for _, pub := range u.membership.me.pubs {
		inRoom[pub.ID] = pub
	}
	if err := u.revoke(func(t *track) bool { return t.pub.live && t.mid != "" && inRoom[t.pub.id].ID.IsZero() }); err != nil {
		return err
	}
	for _, t := range u.tracks {
		if err := u.confirm(t); err != nil {
			return err
		}
		if t.adoptMute(inRoom[t.pub.id], true) || t.muteAsked {
			if err := u.muteClient(t); err != nil {
				return err
			}
		}
	}
	if err := u.revokeForbidden(ctx); err != nil {
		return err
	}
	for _, t := range slices.Clone(u.tracks) {
		if err := u.publishDelayed(ctx, t.pub); err != nil {
			return err
		}
	}
	u.watchDemand()
	return nil
}

// onSyncState is the client's half of the reconciliation after a resume. If the client has tracks that the server has
// never known, it must reconnect in full to publish them again.
func (ms *membership) onSyncState(ctx context.Context, q *livekit.SyncState) error {
	for _, p := range q.GetPublishDataTracks() {
		if ms.dataTracks.find(p.GetInfo().GetPubHandle()) == nil {
			return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		}
	}
	for _, p := range q.GetPublishTracks() {
		switch sid := p.GetTrack().GetSid(); {
		case ms.up.bySID(sid) != nil:
		case !slices.Contains(ms.up.revoked, sid):
			return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		default:
			if err := ms.up.sendUnpublished(sid); err != nil {
				return err
			}
		}
	}
	ms.down.syncDisabled(q.GetTrackSidsDisabled())
	// The Go SDK lists the tracks of which it has had a packet, not those that it wants.
	if q.GetSubscription() == nil || ms.handler.isGoSDK() {
		return nil
	}
	if ms.handler.javaScript { // it lists every exception to auto_subscribe
		maps.DeleteFunc(ms.down.subscribed, func(_ string, c choice) bool { return !c.byService })
	}
	return ms.onSubscription(ctx, q.GetSubscription())
}

// syncDisabled pauses the listed tracks. It resumes the others only for clients that are known to fill that list.
func (d *downlink) syncDisabled(sids []string) {
	h := d.membership.handler
	complete := len(sids) > 0 || h.isGoSDK() || h.javaScript && h.single
	disabled := map[string]bool{}
	for _, sid := range sids {
		disabled[sid] = true
	}
	for sid, pub := range d.membership.listTracks() {
		was := d.settings[sid]
		if !complete || was.GetDisabled() == disabled[sid] {
			continue
		}
		now := &livekit.UpdateTrackSettings{Quality: livekit.VideoQuality_HIGH}
		if was != nil {
			now = proto.CloneOf(was) // several tracks may share it
		}
		now.Disabled = disabled[sid]
		d.settings[sid] = now
		_ = d.selectLayer(*pub) // fails only if the publication has just ended
	}
}
