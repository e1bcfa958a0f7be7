package bridge_test

import (
	"cmp"
	"testing"
	"time"

	"dragoman/bridge"
)

func TestRestartReportsLostChat(t *testing.T) {
	pause := func(*returnRoom) { time.Sleep(5 * time.Second) } // virtual time
	stops := map[string]func(*returnRoom){
		"crash":    pause,
		"shutdown": func(r *returnRoom) { r.rooms.Close(r.Context()) },
		"two crashes": func(r *returnRoom) {
			pause(r)
			r.crash()
			r.say("between")
			pause(r)
		},
	}
	for name, c := range map[string]struct {
		after   func(*returnRoom) // the message
		notices int
	}{
		"stalled":      {func(*returnRoom) {}, 1},
		"disconnected": {func(r *returnRoom) { r.guest.Leave(r.Context(), bridge.ByLoss) }, 1},
		"received":     {func(r *returnRoom) { r.receive() }, 0},
		"received late": {func(r *returnRoom) {
			pause(r)
			r.receive()
		}, 0},
		"cleared": {func(r *returnRoom) {
			pause(r)
			r.do(r.host, bridge.ClearChat{})
		}, 0},
		"reloaded": {func(r *returnRoom) { r.req.Reconnects = time.Time{} }, 0},
	} {
		for how, stop := range stops {
			if how == "two crashes" && c.notices == 0 {
				continue
			}
			inReturnRoom(t, name+"/"+how, 0, func(r *returnRoom) {
				r.say("public")
				c.after(r)
				stop(r)
				r.crash()
				for _, want := range []int{c.notices, 0} {
					r.reconnect()
					if n := r.countNotices(r.guest, bridge.NoticeMissedChat); n != want {
						r.Errorf("got %d notices, want %d", n, want)
					}
				}
			})
		}
	}
}

func TestUnreadChatIsStoredOnlyIfARestartWouldLoseIt(t *testing.T) {
	for keep, want := range map[int]int{0: 1, 1: 1, 20: 0} {
		inReturnRoom(t, "keep_chat", keep, func(r *returnRoom) {
			r.say("first")
			r.say("second")
			time.Sleep(5 * time.Second) // virtual time
			rec, _ := r.store.Read(r.Context(), "")
			if c := cmp.Or(rec.Checkpoint, &bridge.Checkpoint{}); len(c.Unread) != want {
				r.Errorf("with keep_chat %d, the checkpoint has %v", keep, c.Unread)
			}
			r.reconnect()
			if n := r.countNotices(r.guest, bridge.NoticeMissedChat); n != 0 {
				r.Errorf("got %d notices without a restart", n)
			}
		})
	}
}
