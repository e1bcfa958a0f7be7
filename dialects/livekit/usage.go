package livekit

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// Intervals of dynacast (PROTOCOL.md 17).
const (
	demandTime = 250 * time.Millisecond // between checks of the subscribers to a client's tracks
	lingerTime = 5 * time.Second        // how long a layer stays enabled after it was last requested
)

// demand is the subscriber state of one track, as last sent to its publisher.
type demand struct {
	subscribed bool
	layers     int       // number of enabled layers, from the lowest; 0 if no update was sent
	needed     time.Time // when all of those layers were last requested
}

// watchDemand periodically reports the demand for the client's tracks, for as long as it has any.
func (u *uplink) watchDemand() {
	if u.watching || len(u.tracks) == 0 {
		return
	}
	u.watching = true
	u.conn().After(demandTime, func(context.Context) error {
		u.watching = false
		u.watchDemand()
		if u.peer == nil {
			return nil
		}
		all := u.peer.Usage().Demand
		for _, t := range u.tracks {
			if d, known := all[t.pub.id]; known && t.mid != "" {
				if err := u.sendDemand(t, d[t.kind]); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// sendDemand announces a track's first subscriber, which agents wait for before they speak, and enables or
// disables simulcast layers (PROTOCOL.md 10).
func (u *uplink) sendDemand(t *track, d bridge.Demand) error {
	if d.Subscribed && !t.demand.subscribed {
		t.demand.subscribed = true
		err := u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackSubscribed{
			TrackSubscribed: &livekit.TrackSubscribed{TrackSid: t.info.Sid},
		}})
		if err != nil {
			return err
		}
	}
	if len(t.rids) < 2 || u.firefox { // Firefox does not always resume a layer that it has stopped
		return nil
	}
	n := layersFor(d.RIDs, t.rids)
	if t.demand.layers == 0 {
		n = len(t.rids) // the engine learns sizes and bitrates only from layers that it receives
	}
	if n < t.demand.layers && time.Since(t.demand.needed) < lingerTime {
		return nil
	}
	t.demand.needed = time.Now()
	if n == t.demand.layers {
		return nil
	}
	t.demand.layers = n
	return u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscribedQualityUpdate{SubscribedQualityUpdate: t.qualityUpdate(n)}})
}

// layersFor returns the number of layers that satisfies all subscribers. The lowest layer is always enabled, so
// that a new subscriber or another node can start immediately.
func layersFor(asked, rids []string) int {
	n := 1
	for _, rid := range asked {
		i := slices.Index(rids, rid)
		if i < 0 {
			return len(rids)
		}
		n = max(n, i+1)
	}
	return n
}

// ridsByQuality lists the rids that all LiveKit clients use, lowest first (PROTOCOL.md 8).
var ridsByQuality = []string{"q", "h", "f"}

// qualityUpdate returns the message that disables all but the n lowest layers.
func (t *track) qualityUpdate(n int) *livekit.SubscribedQualityUpdate {
	var all []*livekit.SubscribedQuality
	for q, rid := range ridsByQuality {
		all = append(all, &livekit.SubscribedQuality{Quality: livekit.VideoQuality(q), Enabled: n == len(t.rids) || slices.Contains(t.rids[:n], rid)})
	}
	codec := strings.ToLower(strings.TrimPrefix(t.info.GetMimeType(), "video/"))
	codecs := []*livekit.SubscribedCodec{{Codec: codec, Qualities: all}}
	if t.backup.wanted {
		codecs = append(codecs, t.backup.subscribedCodec())
	}
	return &livekit.SubscribedQualityUpdate{TrackSid: t.info.Sid, SubscribedQualities: all, SubscribedCodecs: codecs} //nolint:staticcheck // old clients read it
}

// onQuality sends a participant's connection quality.
func (ms *membership) onQuality(_ context.Context, e bridge.Quality) error {
	m := ms.members.Edit(e.ID)
	if m == nil {
		return nil
	}
	m.quality = uint8(max(1, e.Score))
	ms.shareMember(m)
	return ms.handler.sendQualities(m)
}

// sendAllQualities sends the connection quality of all members, for a client that has missed the changes.
func (ms *membership) sendAllQualities() error {
	return ms.handler.sendQualities(ms.members.Values()...)
}

// sendQualities sends the connection quality of those members for which it is known. It never sends LOST, which
// makes browsers reconnect in full (PROTOCOL.md 12).
func (h *connHandler) sendQualities(members ...*member) error {
	var all []*livekit.ConnectionQualityInfo
	for _, m := range members {
		if m.quality == 0 || m.unannounced() {
			continue
		}
		i := &livekit.ConnectionQualityInfo{ParticipantSid: m.view().sid, Quality: livekit.ConnectionQuality_POOR, Score: float32(m.quality)}
		switch {
		case m.quality >= 5:
			i.Quality = livekit.ConnectionQuality_EXCELLENT
		case m.quality >= 3:
			i.Quality = livekit.ConnectionQuality_GOOD
		}
		all = append(all, i)
	}
	if len(all) == 0 {
		return nil
	}
	return h.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_ConnectionQuality{
		ConnectionQuality: &livekit.ConnectionQualityUpdate{Updates: all},
	}})
}

// onPeerStarved notifies the client that a video track was paused for lack of bandwidth, or has resumed.
func (ms *membership) onPeerStarved(_ context.Context, e bridge.PeerStarved) error {
	state := &livekit.StreamStateInfo{TrackSid: api.TrackSID(ms.findPublication(e.Pub), bridge.Video)}
	owner := ms.members.Get(ms.down.bySID[state.TrackSid].pub.Owner)
	if owner == nil {
		return nil // the publication has ended
	}
	if state.ParticipantSid = owner.view().sid; e.Paused {
		state.State = livekit.StreamState_PAUSED
	}
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_StreamStateUpdate{
		StreamStateUpdate: &livekit.StreamStateUpdate{StreamStates: []*livekit.StreamStateInfo{state}},
	}})
}
