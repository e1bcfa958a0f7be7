package meeting

import (
	"bytes"
	"net/http"
	"testing"

	"dragoman/bridge"
)

func TestReceiptHidesTheIssuer(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		const issuer = "the account of the host"
		w.join()
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{ID: "ann", Kind: bridge.GrantLink, Role: bridge.Speaker, Issuer: issuer}, nil
		}
		var got []byte
		if !w.join().take("receipt", &got) || bytes.Contains(got, []byte(issuer)) {
			t.Errorf("receipt = %q, want one without the issuer", got)
		}
	})
}
