package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	testnode "dragoman/e2e/node"
)

func TestUserRevokeMatchesSpreedUser(t *testing.T) {
	t.Setenv("DRAGOMAN_DIALECTS_SPREED_USERS_SECRET", "shared with the web application")
	p := serveProgram(t, append(testnode.FreePortFlags(), "--dev", "--dialects-spreed-users-enabled", "--dialects-spreed-users-allow-registration")...).Ports
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+p.HTTP+"/spreed/ws", nil)
	check(err)
	defer ws.Close()
	var got struct{ Type, ID, Sid, Userid, Nonce string }
	check(ws.ReadJSON(&struct{ Data any }{&got}))
	resp, err := oneShot.Post("http://"+p.HTTP+"/spreed/api/v1/users", "application/json", strings.NewReader(fmt.Sprintf(`{"id":%q,"sid":%q}`, got.ID, got.Sid)))
	check(err)
	check(errors.Join(json.NewDecoder(resp.Body).Decode(&got), resp.Body.Close()))
	if resp.StatusCode != http.StatusOK {
		t.Fatal(resp.Status)
	}
	user := "spreed:" + got.Userid
	check(ws.WriteMessage(websocket.TextMessage,
		fmt.Appendf(nil, `{"Type":"Authentication","Authentication":{"Authentication":{"Userid":%q,"Nonce":%q}}}`, got.Userid, got.Nonce)))
	check(ws.WriteMessage(websocket.TextMessage, []byte(`{"Type":"Hello","Iid":"1","Hello":{"Name":"team"}}`)))
	for got.Type != "Welcome" {
		check(ws.ReadJSON(&struct{ Data any }{&got}))
	}
	if text := want(t, exitOK, "user", "revoke", user, "--url", p.Admin); strings.Contains(text, "nothing matched") {
		t.Errorf("a participant did not match: %s", text)
	}
}
