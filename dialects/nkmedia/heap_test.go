//go:build !race

package nkmedia_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

func TestAnsweredMessagesAreNotRetained(t *testing.T) {
	const count, size = 100, 200 << 10
	inBubble(t, func(w *world) { w.configure(func(c *nkmedia.Config) { c.Room.KeepLog = 1 }) }, func(t *testing.T, w *world) {
		ann := w.login("ann")
		ann.publishIn("c")
		msg := object{"conf_id": "c", "msg": object{"type": "text", "text": strings.Repeat("x", size)}}
		grown := dialecttest.HeapGrowth(func() {
			for range count {
				ann.expectCode(0, "media/conf/msglog_send", msg)
			}
		})
		if grown > count*size {
			t.Errorf("the node retains %d bytes", grown)
		}
	})
}

func TestTimedOutRequestsAreNotRetained(t *testing.T) {
	const rounds, each = 20, 200
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.login("ann")
		camera := w.Join(bridge.JoinRequest{Room: "c", Name: "z", Create: &bridge.Spec{}}).Share(bridge.Camera, bridge.Live, bridge.Live)
		ann.expectCode(0, "media/session/create", object{
			"type": "listen", "session_id": "s", "conf_id": "c", "publisher_id": "session-" + camera.String(), "wait_timeout": 3600,
		})
		request := object{"class": "media", "subclass": "session", "cmd": "get_answer", "tid": strings.Repeat("x", 1000), "data": object{"session_id": "s"}}
		grown := dialecttest.HeapGrowth(func() {
			for range rounds {
				for range each {
					ann.write(request)
				}
				ann.advance(7 * time.Second)
			}
		})
		if grown > rounds*each*1000/2 {
			t.Errorf("the node retains %d bytes", grown)
		}
	})
}
