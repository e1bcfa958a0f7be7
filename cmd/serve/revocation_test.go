package serve

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/admin"
	"dragoman/e2e/testkit"
)

// asnToken requests an asn token. It returns "" if the request is refused.
func asnToken(t *testing.T, s *Server, authorization string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.Ports().Dialects["asn"]+"/rest/asnRequestAuthToken", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", authorization)
	resp, err := httpOf(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var out struct {
		Token string `json:"u8sToken"`
	}
	_ = json.NewDecoder(resp.Body).Decode(&out) // a refusal has no body
	return out.Token
}

func TestRevokeOnAnotherNode(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		const password = "Basic YW5uOnBhc3M=" // ann:pass
		nodes := newCluster(t, "a", "b")
		a, b := nodes[0], nodes[1]
		token := "Bearer " + asnToken(t, b, password)
		ws, resp, err := dialerOf(t).Dial("ws://"+b.Ports().Dialects["asn"]+"/ws", http.Header{"Authorization": {token}})
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		defer ws.Close()

		for _, invalid := range []admin.Revoke{{User: "ann"}, {User: "file:"}, {User: "ldap:ann"}, {User: "file:ann", RefuseUndated: "-1h"}} {
			if status := a.adminRequest(t, "POST", "users/revoke", invalid, nil); status != http.StatusBadRequest {
				t.Errorf("%+v: status %d", invalid, status)
			}
		}
		var got admin.Revoked
		if status := a.adminRequest(t, "POST", "users/revoke", admin.Revoke{User: "open:ann"}, &got); status != http.StatusOK || len(got.OtherVersions) > 0 {
			t.Fatalf("status %d, %+v", status, got)
		}
		if asnToken(t, b, token) != "" {
			t.Error("the other node renewed a revoked token")
		}
		_ = ws.SetReadDeadline(time.Now().Add(testkit.Timeout))
		if _, _, err := ws.ReadMessage(); !websocket.IsCloseError(err, websocket.ClosePolicyViolation) {
			t.Errorf("the connection to the other node was not closed: %v", err)
		}
		wait(t, "a new login", func() bool { return asnToken(t, a, "Bearer "+asnToken(t, b, password)) != "" })
	})
}
