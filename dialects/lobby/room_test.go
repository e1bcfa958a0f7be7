package lobby

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
)

func TestRoomState(t *testing.T) {
	titled := bridge.Settings{Title: "Board", WaitingRoom: true}
	rooms := map[bridge.RoomID]bridge.Info{
		"open":     {Settings: titled},
		"password": {Settings: titled, Secured: map[bridge.Role]bool{bridge.Speaker: true, bridge.Listener: true}},
		"invited":  {Settings: titled, Invited: true},
		"accounts": {Settings: titled, Users: true},
		"public":   {Public: true},
	}
	h := page(t, Config{
		Lookup: func(_ context.Context, id bridge.RoomID) (bridge.Info, error) {
			if info, ok := rooms[id]; ok {
				return info, nil
			}
			return bridge.Info{}, bridge.Errorf(map[bool]bridge.Code{true: bridge.Unavailable, false: bridge.NotFound}[id == "down"], "no room")
		},
		Link: func(_ context.Context, _ bridge.RoomID, key bridge.Secret) (string, error) {
			if key != "valid" {
				return "", bridge.Errorf(bridge.NotFound, "no link")
			}
			return "guests", nil
		},
	})
	for _, c := range []struct{ room, key, want string }{
		{"typo", "", `{"exists":false,"password":false,"link_invalid":false}`},
		{"open", "", `{"exists":true,"password":false,"link_invalid":false,"no_password":true,"title":"Board","waiting_room":true}`},
		{"password", "", `{"exists":true,"password":true,"link_invalid":false}`},
		{"invited", "", `{"exists":true,"password":true,"link_invalid":false,"needs_link":true}`},
		{"accounts", "", `{"exists":true,"password":false,"link_invalid":false,"no_password":true}`},
		{"password", "old", `{"exists":true,"password":true,"link_invalid":true}`},
		{"password", "valid", `{"exists":true,"password":true,"link_invalid":false,"title":"Board","waiting_room":true,"guest_key":"guests"}`},
		{"public", "valid", `{"exists":true,"password":false,"link_invalid":true,"no_password":true}`},
		{"down", "", "no room"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/lobby/room.json?room="+c.room, nil)
		if c.key != "" {
			r.Header.Set("Authorization", "Bearer "+c.key)
		}
		h.ServeHTTP(w, r)
		if got := strings.TrimSpace(w.Body.String()); got != c.want {
			t.Errorf("%s with the key %q: %s", c.room, c.key, got)
		}
	}
}

func TestTitleAndLogo(t *testing.T) {
	load := func(name, content string) (Logo, error) {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return LoadLogo(path)
	}
	for name, content := range map[string]string{"page.png": "<html><script>", "large.svg": "<svg" + strings.Repeat(" ", maxLogo)} {
		if _, err := load(name, content); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	logo, err := load("logo.svg", "<svg/>")
	if err != nil {
		t.Fatal(err)
	}
	h := page(t, Config{Title: "City Library", Logo: logo})
	r := get(t, h, "/lobby/logo")
	if r.Header.Get("Content-Type") != "image/svg+xml" || !strings.Contains(r.Header.Get("Content-Security-Policy"), "sandbox") || body(t, r) != "<svg/>" {
		t.Errorf("the logo is served with %v", r.Header)
	}
	if text := body(t, get(t, h, "/lobby/server.json")); !strings.Contains(text, `"title":"City Library","logo":true`) {
		t.Errorf("the page gets %s", text)
	}
	if r := get(t, page(t, Config{}), "/lobby/logo"); r.StatusCode != http.StatusNotFound {
		t.Errorf("without a logo: %s", r.Status)
	}
}
