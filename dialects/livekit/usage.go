package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// Times of dynacast and connection quality (PROTOCOL.md 17).
const (
	demandTime  = 250 * time.Millisecond // between looks at who subscribes to a client's tracks
	lingerTime  = 5 * time.Second        // that a layer stays on after it was last asked for
	qualityTime = 5 * time.Second
)

func usageOf(p bridge.Peer) bridge.Usage {
	if r, ok := p.(bridge.UsageReporter); ok {
		return r.Usage()
	}
	return bridge.Usage{}
}

// demand is what a publisher was told about the use of one track.
type demand struct {
	subscribed bool
	layers     int       // how many it is to send, from the lowest; 0: it was not told
	needed     time.Time // when all of these were last asked for
}

// watchDemand tells the client what is wanted of its tracks, for as long as it has any.
func (u *uplink) watchDemand() {
	if u.watching || len(u.tracks) == 0 {
		return
	}
	u.watching = true
	u.t.s.c.After(demandTime, func(context.Context) error {
		u.watching = false
		u.watchDemand()
		all := usageOf(u.peer).Demand
		for _, x := range u.tracks {
			if d, known := all[x.of.id]; known && x.mid != "" {
				if err := u.tellDemand(x, d[x.is]); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// tellDemand announces the first subscriber, for which agents wait before they speak, and
// switches layers on and off (PROTOCOL.md 10).
func (u *uplink) tellDemand(x *track, d bridge.Demand) error {
	if d.Subscribed && !x.told.subscribed {
		x.told.subscribed = true
		err := u.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackSubscribed{
			TrackSubscribed: &livekit.TrackSubscribed{TrackSid: x.info.Sid},
		}})
		if err != nil {
			return err
		}
	}
	if len(x.rids) < 2 || u.firefox { // which does not always resume a layer that it has stopped
		return nil
	}
	n := layersFor(d.RIDs, x.rids)
	if x.told.layers == 0 {
		n = len(x.rids) // the engine learns sizes and bit rates only from layers that flow
	}
	if n < x.told.layers && time.Since(x.told.needed) < lingerTime {
		return nil
	}
	x.told.needed = time.Now()
	if n == x.told.layers {
		return nil
	}
	x.told.layers = n
	return u.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscribedQualityUpdate{SubscribedQualityUpdate: x.qualityUpdate(n)}})
}

// layersFor returns how many layers satisfy everybody. The lowest always flows, so that a new
// subscriber, or another node, has something to begin with.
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

// ridsByQuality are what all of LiveKit's clients call their layers (PROTOCOL.md 8).
var ridsByQuality = []string{"q", "h", "f"}

// qualityUpdate switches off all but the n lowest layers.
func (x *track) qualityUpdate(n int) *livekit.SubscribedQualityUpdate {
	var all []*livekit.SubscribedQuality
	for q, rid := range ridsByQuality {
		all = append(all, &livekit.SubscribedQuality{Quality: livekit.VideoQuality(q), Enabled: n == len(x.rids) || slices.Contains(x.rids[:n], rid)})
	}
	return &livekit.SubscribedQualityUpdate{
		TrackSid: x.info.Sid, SubscribedQualities: all, SubscribedCodecs: []*livekit.SubscribedCodec{{Codec: "vp8", Qualities: all}},
	}
}

// watchQuality reports the loss on the client's connections to the room whenever its score
// changes. before is what was counted at the last look.
func (t *seat) watchQuality(before bridge.Usage, score int) {
	t.s.c.After(qualityTime, func(ctx context.Context) error {
		now := usageOf(t.up.peer)
		if !t.s.single {
			down := usageOf(t.down.peer)
			now.Packets, now.Lost = now.Packets+down.Packets, now.Lost+down.Lost
		}
		if now.Packets > before.Packets && now.Lost >= before.Lost {
			next := scoreOf(float64(now.Lost-before.Lost) / float64(now.Packets-before.Packets))
			if next != score && t.session.Do(ctx, bridge.ReportQuality{Score: next}) == nil {
				score = next
			}
		}
		t.watchQuality(now, score)
		return nil
	})
}

// scoreOf rates a share of lost packets.
func scoreOf(loss float64) int {
	switch {
	case loss < 0.03:
		return 5
	case loss < 0.1:
		return 3
	}
	return 1
}

// rated tells the quality of somebody's connection. It is never LOST, at which browsers
// reconnect in full (PROTOCOL.md 12).
func (t *seat) rated(_ context.Context, e bridge.Quality) error {
	m := t.members[e.ID]
	if m == nil || m.held() {
		return nil
	}
	i := &livekit.ConnectionQualityInfo{ParticipantSid: m.who().sid, Quality: livekit.ConnectionQuality_POOR, Score: float32(e.Score)}
	switch {
	case e.Score >= 5:
		i.Quality = livekit.ConnectionQuality_EXCELLENT
	case e.Score >= 3:
		i.Quality = livekit.ConnectionQuality_GOOD
	}
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_ConnectionQuality{
		ConnectionQuality: &livekit.ConnectionQualityUpdate{Updates: []*livekit.ConnectionQualityInfo{i}},
	}})
}

// peerStarved tells the client that a picture is paused for want of bandwidth, or goes on.
func (t *seat) peerStarved(_ context.Context, e bridge.PeerStarved) error {
	state := &livekit.StreamStateInfo{TrackSid: trackSID(e.Pub, bridge.Video)}
	owner := t.members[t.down.names[state.TrackSid].pub.Owner]
	if owner == nil {
		return nil // it has ended
	}
	if state.ParticipantSid = owner.who().sid; e.Paused {
		state.State = livekit.StreamState_PAUSED
	}
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_StreamStateUpdate{
		StreamStateUpdate: &livekit.StreamStateUpdate{StreamStates: []*livekit.StreamStateInfo{state}},
	}})
}
