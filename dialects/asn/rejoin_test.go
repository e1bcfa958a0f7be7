package asn_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// rejoinClient presents a client's session token on a new connection. If that fails, it joins without the token.
func (w *world) rejoinClient(was *testClient, want rose.ConferenceError) *testClient {
	w.T.Helper()
	synctest.Wait()
	c, a := w.connect(), joinArgument("Gus")
	a.SessionToken = new(was.me.SessionToken)
	got := c.try(rose.OpJoinConference, a, &c.me)
	if got != want {
		w.T.Errorf("the session token gives %d, want %d", got, want)
	}
	if got != 0 {
		c.call(rose.OpJoinConference, joinArgument("Gus"), &c.me)
	}
	return c
}

func (m *testClient) awaitExpiry() {
	time.Sleep(time.Duration(m.me.KeepAliveTimeout)*time.Millisecond + time.Second) // in a synctest bubble
}

func TestRejoinKeepsHandAndKick(t *testing.T) {
	for name, interrupt := range map[string]func(*testClient){"stall": func(*testClient) {}, "reset": func(c *testClient) { c.ws.Close() }} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				mo := w.Join(bridge.JoinRequest{Room: "c-1", Name: "Mo", Create: &bridge.Spec{}})
				gus, raised, service := w.joinClient("Gus", nil), time.Now(), bridge.ServiceRequest("c-1", "test")
				expectHand := func(want time.Time) {
					t.Helper()
					if got := w.Join(service).At.Participants[1].Hand; !got.Equal(want) {
						t.Errorf("the hand was raised at %v, want %v", got, want)
					}
				}
				w.Join(service).Must(bridge.Amend{Target: gus.id(), Hand: new(true)})
				interrupt(gus)
				gus = w.rejoinClient(gus, 0)
				expectHand(raised)

				interrupt(gus)
				gus.awaitExpiry()
				gus = w.rejoinClient(gus, rose.TokenInvalid)
				expectHand(raised)

				interrupt(gus)
				mo.Must(bridge.Kick{Target: gus.id()})
				gus = w.rejoinClient(gus, rose.Forbidden)
				expectHand(time.Time{})

				gus.awaitExpiry()
				w.rejoinClient(gus, rose.TokenInvalid) // the kick preceded this party
			})
		})
	}
}
