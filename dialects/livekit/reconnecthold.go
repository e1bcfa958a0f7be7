package livekit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// holdTime is livekit-client's fixed wait of 2 s after a full reconnect, with a margin. It counts from the first
// connected transport, which is later than the start of that wait.
const holdTime = 2250 * time.Millisecond

// reconnectHold postpones new participants and tracks for an older livekit-client that has reconnected in full. That
// client emits its buffered events as soon as it has published again, but keeps buffering until its wait ends.
// Events in between, such as trackSubscribed, never reach the application (PROTOCOL.md 14).
type reconnectHold struct {
	tracks    map[string]bool                     // sids of the tracks that may be sent meanwhile
	updates   map[string]*livekit.ParticipantInfo // the latest postponed update, by identity
	scheduled bool                                // the release is scheduled
}

// waitsAfterReconnect reports whether the client may have the fixed wait, which livekit-client 2.26.3 no longer has.
// React Native may report the version of its own package.
func (p *connectParams) waitsAfterReconnect() bool {
	info, version := p.initialRequest.GetClientInfo(), make([]int, 3)
	_, _ = fmt.Sscanf(info.GetVersion(), "%d.%d.%d", &version[0], &version[1], &version[2]) // an invalid version counts as old
	return p.javaScript && (info.GetSdk() != livekit.ClientInfo_JS || slices.Compare(version, []int{2, 26, 3}) < 0)
}

// holdAfterReconnect starts the hold if the client needs it. The tracks of the join response are not held.
func (ms *membership) holdAfterReconnect(at bridge.Snapshot) {
	if !ms.handler.refreshed || !ms.handler.waitsAfterReconnect() {
		return
	}
	ms.hold = &reconnectHold{tracks: map[string]bool{}, updates: map[string]*livekit.ParticipantInfo{}}
	for _, pub := range at.Publications {
		for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
			ms.hold.tracks[api.TrackSID(pub, track)] = pub.State(track) != bridge.Absent
		}
	}
}

// allows reports whether a track may be sent now.
func (h *reconnectHold) allows(sid string) bool { return h == nil || h.tracks[sid] }

// exclude postpones the next subscription to a track.
func (h *reconnectHold) exclude(sid string) {
	if h != nil {
		delete(h.tracks, sid)
	}
}

// filter stores the updates that must wait and returns the others: the client's own, and leaves.
func (h *reconnectHold) filter(all []*livekit.ParticipantInfo, self string) []*livekit.ParticipantInfo {
	if h == nil {
		return all
	}
	return slices.DeleteFunc(all, func(i *livekit.ParticipantInfo) bool {
		if i.GetIdentity() == self || i.GetState() == livekit.ParticipantInfo_DISCONNECTED {
			delete(h.updates, i.GetIdentity())
			return false
		}
		h.updates[i.GetIdentity()] = i
		return true
	})
}

// holdUnnegotiated postpones the tracks that still lack an m-line after the client has published again, because
// their answer would be too late.
func (d *downlink) holdUnnegotiated(ctx context.Context, offer bridge.SDP) error {
	if d.membership.hold == nil || !slices.ContainsFunc(mediaSections(offer), func(l mediaSection) bool { return l.sends }) {
		return nil
	}
	clear(d.membership.hold.tracks)
	for _, sid := range d.negotiated {
		d.membership.hold.tracks[sid] = true
	}
	return d.reconcileAll(ctx)
}

// scheduleRelease ends the hold after holdTime.
func (ms *membership) scheduleRelease() {
	h := ms.hold
	if h == nil || h.scheduled {
		return
	}
	h.scheduled = true
	ms.handler.conn.After(holdTime, func(ctx context.Context) error {
		ms.hold = nil
		if err := ms.sendUpdate(slices.Collect(maps.Values(h.updates))...); err != nil {
			return err
		}
		if err := ms.sendAllQualities(); err != nil {
			return err
		}
		return ms.down.reconcileAll(ctx)
	})
}
