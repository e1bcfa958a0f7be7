package e2e

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"dragoman/bridge"
	asn "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestASNJoinsEvent checks which asn clients can join an event with a password that k3k has created.
func TestASNJoinsEvent(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	addr := node.Start(t, node.Options{}).Ports().HTTP
	owner := k3k.REST{Base: "http://" + addr + "/k3k", Token: "olga"}
	if err := owner.Login(ctx, "olga"); err != nil {
		t.Fatal(err)
	}
	at, err := owner.Meet(ctx, "Planning", "sesame")
	if err == nil {
		err = owner.Invite(ctx, at.Event, "ivan@example.org")
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		user, password string
		admitted       bool
	}{
		{"ivan@example.org", "", true},
		{"mallory@example.org", "", false},
		{"mallory@example.org", "sesame", false},
		{"mallory@example.org", at.Invite, false},
		{"mallory@example.org", at.Invite + " sesame", true},
	} {
		token, err := asn.Token(ctx, http.DefaultClient, "http://"+addr+"/asn", c.user, "any", "")
		if err != nil {
			t.Fatal(err)
		}
		ticket := asn.Ticket{Conference: at.Room, Name: c.user, Token: token, Password: bridge.Secret(c.password)}
		client, err := asn.Join(ctx, asn.Config{URL: "ws://" + addr + "/asn/ws"}, ticket)
		if err == nil {
			client.Kill()
		}
		r, refused := errors.AsType[*asn.Refusal](err)
		if c.admitted && err != nil || !c.admitted && (!refused || r.Number != int64(rose.TokenInvalid)) {
			t.Errorf("%s with %q: got %v, want admitted = %t", c.user, c.password, err, c.admitted)
		}
	}
}
