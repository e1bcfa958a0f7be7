package record

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/transcript/replay"
)

// planted holds secrets of all kinds, keyed by where a client or server sends them.
var planted = map[string]string{
	"nkmedia password": "hunter2!", "a word": "sesame", "ticket": "tIcKeT0123456789tIcKeT0123456789", "form": "form&pass=1", "bearer": "eyJhbGci.eyJzdWIi.c2lnbmF0dXJl",
	"basic": "b4s1cPass", "header": "k3y-of-the-api", "cookie of the client": "c00kie-given", "cookie of the server": "fr3sh-c00kie", "query": "t0ken-in-the-query",
	"xml": "x0ml-secret", "token of the server": "s3rver-t0ken-0001", "authdata": "authd4taPass", "pin": "90210",
}

func leaks(t *testing.T, text string) {
	t.Helper()
	for what, secret := range planted {
		for _, form := range []string{secret, url.QueryEscape(secret), base64.StdEncoding.EncodeToString([]byte(secret))} {
			if strings.Contains(text, form) {
				t.Errorf("the %s is in the transcript as %q:\n%s", what, form, text)
			}
		}
	}
}

// secretsServer requires all planted secrets, issues some of them and echoes WebSocket messages.
func secretsServer(t *testing.T) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		form, _ := url.ParseQuery(string(body))
		if form.Get("password") != planted["form"] {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: "sid", Value: planted["cookie of the server"]})
		_, _ = w.Write([]byte(`{"ticket":"` + planted["ticket"] + `","access_token":"` + planted["token of the server"] + `"}`))
	})
	mux.HandleFunc("/xml", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		user, password, _ := r.BasicAuth()
		cookie, _ := r.Cookie("sid")
		if user != "ann" || password != planted["basic"] || cookie == nil || cookie.Value != planted["cookie of the server"] ||
			r.Header.Get("X-Api-Key") != planted["header"] || r.URL.Query().Get("token") != planted["query"] || !bytes.Contains(body, []byte(planted["xml"])) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = w.Write([]byte("<ok>yes</ok>"))
	})
	mux.HandleFunc("/ws", func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Sec-Websocket-Protocol"), "ticket#"+planted["ticket"]) || r.Header.Get("Authorization") != "Bearer "+planted["bearer"] {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		ws, err := (&websocket.Upgrader{Subprotocols: []string{"k"}}).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer ws.Close()
		for {
			kind, data, err := ws.ReadMessage()
			if err != nil {
				return
			}
			_ = ws.WriteMessage(kind, data)
		}
	})
	return mux
}

// sendSecrets acts as a client that uses all planted secrets.
func sendSecrets(t *testing.T, w transport.World) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) }}}
	do := func(path, kind, body string, header http.Header) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://dragoman.test"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = header
		r.Header.Set("Content-Type", kind)
		resp, err := client.Do(r)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", path, resp, err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	do("/login", "application/x-www-form-urlencoded", url.Values{"username": {"ann"}, "password": {planted["form"]}}.Encode(), http.Header{})
	do("/xml?token="+planted["query"], "text/xml", "<login><password>"+planted["xml"]+"</password></login>", http.Header{
		"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte("ann:"+planted["basic"]))},
		"X-Api-Key":     {planted["header"]}, "Cookie": {"sid=" + planted["cookie of the server"] + "; other=" + planted["cookie of the client"]},
	})
	d := websocket.Dialer{NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) }, Subprotocols: []string{"ticket#" + planted["ticket"], "k"}}
	ws, _, err := d.DialContext(t.Context(), "ws://dragoman.test/ws", http.Header{"Authorization": {"Bearer " + planted["bearer"]}, "Accept-Language": {"de-AT"}})
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	authdata := base64.StdEncoding.EncodeToString([]byte(base64.StdEncoding.EncodeToString([]byte("ann:" + planted["authdata"]))))
	for _, text := range []string{
		`{"class":"core","cmd":"login","data":{"user":"ann","pass":"` + planted["nkmedia password"] + `"},"tid":1}`,
		`{"said":"` + planted["nkmedia password"] + ` is my password"}`,
		`{"password":"` + planted["a word"] + `"}`, `{"echo":"` + planted["a word"] + `"}`,
		`{"auth":{"method":"Basic","authdata":"` + authdata + `"}}`, `{"Credentials":{"PIN":"` + planted["pin"] + `"}}`, `{"PIN":"` + planted["pin"] + `"}`,
	} {
		if err := ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if _, back, err := ws.ReadMessage(); err != nil || string(back) != text {
			t.Fatalf("%s, %v", back, err)
		}
	}
}

// A transcript contains no secret, and with the secrets file it can be played on a server that requires them.
func TestSecrets(t *testing.T) {
	server := replay.Handler(secretsServer(t))
	defer server.Close()
	for _, dialect := range []string{"nkmedia", "asn", "ahoy", "x"} {
		r := NewTranscriber(dialect, "t")
		secrets := map[string]string{}
		r.Reveal(func(name, value string) { secrets[name] = value })
		proxy := replay.Handler(r.Proxy(server))
		sendSecrets(t, proxy)
		if err := proxy.Close(); err != nil {
			t.Error(err)
		}
		var b bytes.Buffer
		if err := r.Script().Write(&b); err != nil {
			t.Fatal(err)
		}
		text := b.String()
		if !strings.Contains(text, `"Accept-Language":"de-AT"`) {
			t.Error("the transcript lacks the language of the connection's notices")
		}
		leaks(t, text)
		s, err := transcript.Read(&b)
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if rep := replay.Try(t.Context(), s, server, replay.Options{Values: secrets}); !rep.Same() {
			t.Errorf("%s: %+v, %v in\n%s", dialect, rep.Findings, rep.Err, text)
		}
		if rep := replay.Try(t.Context(), s, server, replay.Options{}); rep.Same() || len(rep.Unset) == 0 {
			t.Errorf("%s: the replay does not fail without the secrets", dialect)
		}
	}
}

// An ordinary word is not replaced in other text, even if it is also a password.
func TestOrdinaryWordsAreNotRedacted(t *testing.T) {
	r := NewTranscriber("nkmedia", "t")
	for _, v := range []string{`{"cmd":"x","data":{"pass":"guest"}}`, `{"cmd":"y","data":{"text":"a guest of guests"}}`} {
		r.Frame(1, dialects.In, []byte(v))
	}
	last := r.Script().Steps[len(r.Script().Steps)-1]
	if b, _ := json.Marshal(last.Msg); string(b) != `{"cmd":"y","data":{"text":"a guest of guests"}}` {
		t.Errorf("got %s", b)
	}
}
