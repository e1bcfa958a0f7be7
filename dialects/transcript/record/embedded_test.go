package record

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

func writtenText(t *testing.T, r *Transcriber) string {
	t.Helper()
	var b bytes.Buffer
	if err := r.Script().Write(&b); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	if _, err := transcript.Read(&b); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return text
}

// Credentials and addresses are found even if no key identifies them.
func TestEmbeddedSecrets(t *testing.T) {
	const brokenSDP = `v=0\r\no=- 1 1 IN IP4 203.0.113.7\r\nm=audio\r\na=ice-pwd:plantedIcePassword\r\n`
	for _, frame := range []string{
		`{"sdp":"` + brokenSDP + `"}`,
		`{"sdp":"` + transcript.Escape(strings.ReplaceAll(brokenSDP, `\r\n`, "\r\n")) + `"}`,
		`{"error":"cannot add candidate:1 1 udp 1 203.0.113.7 9 typ srflx raddr 2001:db8::7 rport 9"}`,
		`{"link":"https://example.org/join?x=eyJhbGciOiJIUzI1NiJ9.planted.signature"}`,
		`{"text":"Your recording is ready: https://example.org/recordings/1/#key=planted-key"}`,
		`{"ip":"203.0.113.7"}`, `{"address":"[2001:db8::7]:4000"}`, `{"pin":902107}`,
		`{"cut":"candidate:1 1 udp 1 203.0.113.7 9 typ host`,
		"\xff\x01eyJhbGciOiJIUzI1NiJ9.planted.signature\x00a=ice-pwd:plantedIcePassword\r\nc=IN IP4 203.0.113.7\r\n",
	} {
		for _, dialect := range append(quirks.Names(), "other") {
			for _, fromServer := range []bool{false, true} {
				r := NewTranscriber(dialect, "t")
				r.frame(1, fromServer, frame[0] == 0xff, []byte(frame))
				text := writtenText(t, r)
				for _, step := range r.Script().Steps {
					text += string(step.Binary)
				}
				for _, secret := range []string{"planted", "203.0.113.7", "db8", "902107"} {
					if strings.Contains(text, secret) {
						t.Errorf("%s, from the server: %v: %q is in\n%s", dialect, fromServer, secret, text)
					}
				}
			}
		}
	}
}

func TestSecretInRedirect(t *testing.T) {
	r := NewTranscriber("k3k", "t")
	resp := &http.Response{StatusCode: http.StatusFound, Header: http.Header{"Location": {"/room?access_token=planted-1"}}}
	r.request(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/login", nil), nil, resp, nil)
	if text := writtenText(t, r); strings.Contains(text, "planted") {
		t.Error(text)
	}
}
