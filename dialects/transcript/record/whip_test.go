package record

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWHIPCredentialsAreNotRecorded(t *testing.T) {
	for endpoint, session := range map[string]string{
		"/w/plantedKey":    "/w/plantedKey/WH_planted",
		"/livekit/w":       "/livekit/w/planted-1",
		"/livekit/whip/v1": "https://meet.example.org/livekit/whip/v1/planted-1",
		"/whep/standup":    "/whep/standup/planted-1",
	} {
		r := NewTranscriber("livekit", "t")
		created := &http.Response{StatusCode: http.StatusCreated, Header: http.Header{"Location": {session}}}
		r.request(httptest.NewRequestWithContext(t.Context(), http.MethodPost, endpoint, nil), nil, created, nil)
		r.request(httptest.NewRequestWithContext(t.Context(), http.MethodDelete, session, nil), nil, &http.Response{StatusCode: http.StatusOK}, nil)
		if text := writtenText(t, r); strings.Contains(text, "planted") || !strings.Contains(text, `/${session1}"`) {
			t.Errorf("%s:\n%s", endpoint, text)
		}
	}
}
