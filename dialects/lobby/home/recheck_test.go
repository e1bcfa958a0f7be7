package home

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

type countedTickets struct {
	gate.TicketStore
	writes int
}

func (c *countedTickets) Put(context.Context, persist.TicketKind, bridge.Secret, []byte, time.Time) error {
	c.writes++
	return nil
}

func TestStoredPasswordIsErasedAndNeverChecked(t *testing.T) {
	for user, isPassword := range map[bridge.UserID]bool{"callback:ann": true, "oidc:ann": false} {
		u, tickets := session{SignIn: gate.SignIn{User: user, Key: "key"}}, &countedTickets{}
		s := &Server{env: dialects.Env{IDs: dialects.NewIDs(make([]byte, 32))}}
		s.cfg.Recheck.Tickets = tickets
		w := httptest.NewRecorder()
		s.erasePassword(t.Context(), &request{Request: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), w: w}, u)
		erased, hasNewCookie, checked := tickets.writes == 1, w.Header().Get("Set-Cookie") != "", u.checkedSignIn().Key != ""
		if erased != isPassword || hasNewCookie != isPassword || checked == isPassword {
			t.Errorf("%s: erased %t, new cookie %t, checked %t", user, erased, hasNewCookie, checked)
		}
	}
}
