package livekit

import (
	"maps"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// Packets may stop although the connection appears healthy. For a stalled stream the watchdog first requests a key
// frame, then resubscribes with exponential backoff. If all streams of a connection stall, it reconnects.

const (
	silentTime = 5 * time.Second // a stream without packets for this long is stalled; also the initial backoff
	mostSilent = 5 * time.Minute // maximum backoff
)

// stallState is the watchdog's state for one stream.
type stallState struct {
	packets uint64
	since   time.Time     // time of the last packet or recovery attempt
	done    int           // number of recovery attempts
	wait    time.Duration // time until the next attempt; 0 means silentTime
}

// watchdog watches the streams of one connection.
type watchdog struct {
	since time.Time     // since when all streams have been stalled
	wait  time.Duration // current reconnect backoff; 0 before the first reconnect
	heard uint64        // packets of all streams
	known map[bridge.PublicationID][2]*livekit.TrackInfo
}

// updateKnown stores the room's tracks and reports whether they have changed.
func (w *watchdog) updateKnown(known map[bridge.PublicationID][2]*livekit.TrackInfo) bool {
	same := maps.EqualFunc(known, w.known, func(a, b [2]*livekit.TrackInfo) bool {
		return proto.Equal(a[0], b[0]) && proto.Equal(a[1], b[1])
	})
	if !same || w.known == nil {
		w.known = known
		return true
	}
	return false
}

// recovery is the action to take for a stream.
type recovery uint8

const (
	nothing  recovery = iota
	askKey            // request a key frame
	askAgain          // resubscribe
)

// check takes a stream's packet count; quiet means that no packets are expected. It returns the recovery action
// and whether the stream is stalled.
func (s *stallState) check(packets uint64, quiet bool, now time.Time) (do recovery, silent bool) {
	switch {
	case packets != s.packets:
		*s = stallState{packets: packets, since: now}
		return nothing, false
	case quiet:
		s.since = now
		return nothing, false
	case now.Sub(s.since) < max(s.wait, silentTime):
		return nothing, s.done > 0
	}
	s.since = now
	if s.done++; s.done == 1 {
		return askKey, true
	}
	s.wait = min(2*max(s.wait, silentTime), mostSilent)
	return askAgain, true
}

// shouldReconnect takes the numbers of stalled and of all streams, and their total packet count. It reports
// whether to replace the connection.
func (w *watchdog) shouldReconnect(silent, all int, packets uint64, now time.Time) bool {
	if packets != w.heard || silent == 0 || silent < all {
		if packets != w.heard {
			w.wait = 0
		}
		w.heard, w.since = packets, now
		return false
	}
	timeout := max(w.wait, 2*silentTime)
	if now.Sub(w.since) < timeout {
		return false
	}
	w.wait = min(2*timeout, mostSilent)
	return true
}

// check checks all subscriptions. It reports whether to replace the connection.
func (w *watchdog) check(v *view, now time.Time) bool {
	silent, total := 0, uint64(0)
	for at, s := range v.subs {
		f := v.inboundFor(at, s.sid)
		var packets uint64
		if f != nil {
			packets = f.packets.Load()
		}
		total += packets
		mayBePaused := at.track == bridge.Video && v.views.readBudget(now) > 0
		do, is := s.watch.check(packets, mayBePaused || s.pub.IsMuted() || !v.views.isOpen(at), now)
		if is {
			silent++
		}
		switch {
		case do == askKey && f != nil && at.track == bridge.Video:
			f.key.Store(true)
		case do == askAgain:
			v.views.count.resubscribed.Add(1)
			_ = s.pub.SetSubscribed(false) // fails only if the connection is lost
			s.renew = now.Add(renewTime)
		}
	}
	return w.shouldReconnect(silent, len(v.subs), total, now)
}

// isOpen reports whether the local room has a track unmuted.
func (v *views) isOpen(at target) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.gates[at.pub][at.track]
}
