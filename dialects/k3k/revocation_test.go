package k3k_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/k3k"
	"dragoman/e2e/dialecttest"
)

// redeem opens the signalling connection. It returns nil if the ticket is refused.
func (w *world) redeem(ticket string) *websocket.Conn {
	ws, resp, err := dialecttest.Dialer(w, "ticket#"+ticket, "k3k-signaling-json-v1.0").Dial("ws://k3k.test/signaling", nil)
	if resp != nil {
		resp.Body.Close()
	}
	if err != nil {
		return nil
	}
	w.T.Cleanup(func() { ws.Close() })
	synctest.Wait()
	return ws
}

func TestRevokedUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.EnableRevocations()
		w.Env.Login = w.Env.Revocations.Identity(w.Env.Login)
		defer w.open().Close()
		ann := w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		place, err := ann.Meet(t.Context(), "Team", "")
		must(t, err)
		used, err := ann.Start(t.Context(), place.Room, "")
		must(t, err)
		unused, err := ann.Start(t.Context(), place.Room, "")
		must(t, err)
		ws := w.redeem(used.Ticket)
		if ws == nil {
			t.Fatal("a valid ticket was refused")
		}
		_, err = w.Env.Revocations.Revoke(t.Context(), "test:ann", time.Hour)
		must(t, err)
		if w.redeem(unused.Ticket) != nil {
			t.Error("a ticket from before the revocation was accepted")
		}
		if _, err := ann.Start(t.Context(), place.Room, ""); err == nil || ann.Login(t.Context(), "ann") == nil {
			t.Error("a token from before the revocation was accepted")
		}
		must(t, ws.SetReadDeadline(time.Now().Add(5*time.Second)))
		if _, _, err := ws.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseNormalClosure) {
			t.Errorf("the connection was not closed: %v", err)
		}
	})
}

// A connection stores its resumption token periodically. If that token were accepted as a ticket, it could be
// renewed forever without an access token or an invite.
func TestResumptionTokenIsNoTicket(t *testing.T) {
	inWorld(t, func(*k3k.Config) {}, func(t *testing.T, w *world) {
		ann := w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		place, err := ann.Meet(t.Context(), "Team", "")
		must(t, err)
		p, err := ann.Start(t.Context(), place.Room, "")
		must(t, err)
		must(t, w.redeem(p.Ticket).Close())
		<-time.After(5 * time.Second)
		if w.redeem(p.Resumption) != nil {
			t.Error("the resumption token was accepted as a ticket")
		}
	})
}
