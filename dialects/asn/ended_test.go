package asn_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

func TestRejoinAfterTheEndIsOnlyManual(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "c-1", Name: "Mo", Create: &bridge.Spec{Keep: true}})
		gus := w.joinClient("Gus", nil)
		gus.ws.Close()
		mo.Must(bridge.CloseRoom{})
		time.Sleep(14 * time.Hour) // virtual time

		c, a := w.connect(), joinArgument("Gus")
		a.SessionToken = new(gus.me.SessionToken)
		for i, want := range []rose.ConferenceError{rose.TokenInvalid, rose.Forbidden, 0} {
			if got := c.try(rose.OpJoinConference, a, &c.me); got != want {
				t.Fatalf("join %d gives %d, want %d", i, got, want)
			}
			a.SessionToken = nil
		}

		c.ws.Close()
		time.Sleep(14 * time.Hour) // virtual time: the room no longer has the attendance
		w.rejoinClient(c, rose.TokenInvalid)
	})
}
