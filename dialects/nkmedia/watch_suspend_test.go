package nkmedia_test

import (
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

// A subscription has no watch until the poll after the conference's creation. A member that get_info lists in that time
// stops like any other.
func TestMemberListedWithoutWatchStops(t *testing.T) {
	for name, listsAgain := range map[string]bool{"at the next watch": false, "at the next get_info": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				ann := w.login("ann")
				ann.expectCode(0, "core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "c"})
				w.Join(bridge.JoinRequest{Room: "c", Name: "mo", Create: &bridge.Spec{}}).Share(bridge.Camera, bridge.Live, bridge.Live)
				zoe := w.Join(bridge.JoinRequest{Room: "c", Name: "zoe"})
				camera := zoe.Share(bridge.Camera, bridge.Live, bridge.Live)
				ann.expectCode(0, "media/conf/get_info", object{"conf_id": "c"})
				if err := zoe.Leave(t.Context(), bridge.ByWish); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if listsAgain {
					ann.expectCode(0, "media/conf/get_info", object{"conf_id": "c"})
				}
				like(t, ann.event("stopped_member")["body"].(object), object{"session_id": "session-" + camera.String(), "user_id": "zoe"})
			})
		})
	}
}
