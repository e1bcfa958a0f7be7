package serve

import (
	"io"
	"log/slog"
	"mime/quotedprintable"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
)

// sendAs sends a request with a Host header and a bearer token, each unless it is empty, and returns the status.
func sendAs(t *testing.T, host, token, method, url, body string) int {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	noError(t, err)
	q.Host = host
	q.Header.Set("Content-Type", "application/json")
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	r, err := plain.Do(q)
	noError(t, err)
	r.Body.Close()
	return r.StatusCode
}

func TestSecretsInPathsAreNotLogged(t *testing.T) {
	log := &logBuffer{}
	s, err := New(free(), Options{Version: "test", Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	noError(t, err)
	noError(t, s.Start(t.Context()))
	defer s.Close()
	var key struct{ Key string }
	s.adminRequest(t, http.MethodPost, "stream-keys", map[string]string{"room": "stage"}, &key)
	_, at := createEvent(t, s)
	root := "http://" + s.Ports().HTTP
	for _, token := range []string{"", "wrong"} {
		for _, path := range []string{"/whip/stage/", "/whep/stage/", "/whip/"} {
			if status := sendAs(t, "", token, http.MethodPost, root+path+key.Key, ""); status != http.StatusUnauthorized {
				t.Errorf("%sKEY: status %d", path, status)
			}
		}
		sendAs(t, "", token, http.MethodGet, root+"/k3k/v1/rooms/"+at.Room+"/invites/"+at.Invite, "")
	}
	s.adminRequest(t, http.MethodDelete, "stream-keys/"+key.Key, nil, nil)
	if text := log.String(); strings.Contains(text, key.Key) || strings.Contains(text, at.Invite) {
		t.Errorf("the log contains a secret:\n%s", text)
	}
}

func TestMailedLinksUseOnlyConfiguredHosts(t *testing.T) {
	c := free()
	server, mails := smtptest.Start(t)
	c.Mail.Server, c.Mail.Security, c.Mail.From = server, notify.Plain, "bridge@example.org"
	c.TLS.ACME.Names = []string{"meet.example.org"}
	s := start(t, c)
	ann, at := createEvent(t, s)
	for host, want := range map[string]string{"meet.example.org": "meet.example.org", "other.example": s.Ports().HTTP} {
		if status := sendAs(t, host, "ann", http.MethodPost, ann.Base+"/v1/events/"+at.Event+"/invites", `{"email":"ben@`+host+`"}`); status != http.StatusCreated {
			t.Fatalf("%s: status %d", host, status)
		}
		text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader((<-mails).Data)))
		if !strings.Contains(string(text), "http://"+want+"/invite/") {
			t.Errorf("the mail has no link to %s:\n%s", want, text)
		}
	}
}
