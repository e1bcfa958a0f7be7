package nkmedia_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

func TestNoticesOfAJoinAwaitTheSubscription(t *testing.T) {
	read := func(u *user) { u.expectCode(0, "media/conf/msglog_get", object{"conf_id": "c"}) }
	publish := func(u *user) {
		u.expectCode(0, "media/session/create", object{"type": "publish", "conf_id": "c", "subscribe": false, "offer": object{"sdp": wishOffer()}})
	}
	for name, c := range map[string]struct {
		join  func(*user)
		delay time.Duration
		want  int
	}{
		"reader":          {read, time.Second, 1},
		"publisher":       {publish, time.Second, 1},
		"by subscription": {func(*user) {}, 0, 1},
		"out of date":     {read, 40 * time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				mo := w.Join(bridge.JoinRequest{Room: "c", Create: &bridge.Spec{}})
				mo.Must(bridge.StartPoll{ID: bridge.NewMessageID(), Topic: "Lunch?", Choices: []string{"soup", "salad"}, Duration: time.Hour})
				mo.Must(bridge.StartTimer{ID: bridge.NewMessageID(), Title: "Exercise", Duration: time.Hour})
				ann := w.login("ann")
				c.join(ann)
				ann.advance(c.delay)
				for _, kind := range []string{"started_member", "msglog_new_msg", "stopped_member"} {
					ann.expectCode(0, "core/event/subscribe", object{"class": "media", "subclass": "conf", "type": kind, "obj_id": "c"})
					ann.advance(time.Second)
				}
				for _, text := range []string{"Lunch?", "Exercise"} {
					if got := strings.Count(fmt.Sprint(ann.events), text); got != c.want {
						t.Errorf("got %d notices with %q, want %d", got, text, c.want)
					}
				}
			})
		})
	}
}
