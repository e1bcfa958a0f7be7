//go:build !race

package livekit_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protowire"
)

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the victim caches of sync.Pool
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Each case sends 16 requests of about 800 kB, of which the node must keep almost nothing.
func TestLargeRequestsAreNotKept(t *testing.T) {
	large := strings.Repeat("x", 800_000)
	unknown := protowire.AppendString(protowire.AppendTag(nil, 999, protowire.BytesType), large)
	for name, request := range map[string]func(n int) any{
		"layers": func(n int) any {
			return addTrack(fmt.Sprint(n), livekit.TrackSource_CAMERA, slices.Repeat([]*livekit.VideoLayer{{}}, 15_000)...)
		},
		"track name": func(n int) any { return addTrack(fmt.Sprint(n, large[:400_000]), livekit.TrackSource_CAMERA) },
		"unknown field": func(n int) any {
			layer := &livekit.VideoLayer{}
			layer.ProtoReflect().SetUnknown(unknown)
			return addTrack(fmt.Sprint(n), livekit.TrackSource_CAMERA, layer)
		},
		"subscription": func(n int) any {
			return &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: []string{fmt.Sprint("TR_", n, large)}}}
		},
		"track setting": func(n int) any {
			return &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{fakeTrackSID(n), large}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				ann := w.join("ann")
				before := liveHeap()
				for n := range 16 {
					ann.do(request(n))
					ann.clearReceived()
				}
				if grown := liveHeap() - before; grown > 4<<20 {
					t.Errorf("the heap grew by %d bytes", grown)
				}
			})
		})
	}
}

func TestRefreshIsBounded(t *testing.T) {
	inBubble(t, func(w *world) {
		current, start := token(w.T, "ann"), time.Now()
		for w.acceptsToken(current) && time.Since(start) < 8*24*time.Hour {
			p := w.connect("ann", "/rtc?protocol=17", current)
			current = p.refreshedToken()
			p.ws.Close()
			<-time.After(9 * time.Minute)
		}
		if got := time.Since(start).Truncate(time.Hour); got != 7*24*time.Hour {
			w.T.Errorf("the token was refreshed for %s, want 168h", got)
		}
	})
}
