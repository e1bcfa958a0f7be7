package replay

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
)

// tryEcho plays a transcript against a server that returns every frame.
func tryEcho(t *testing.T, text string, o Options) *Report {
	t.Helper()
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	w := Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer ws.Close()
		for {
			if kind, data, err := ws.ReadMessage(); err != nil || ws.WriteMessage(kind, data) != nil {
				return
			}
		}
	}))
	defer w.Close()
	return Try(t.Context(), s, w, o)
}

func TestProgressWhileWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		tryEcho(t, `{"transcript":1,"dialect":"x","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/"}
{"who":"a","dir":"<","msg":{"type":"joined"},"within":"8s"}`, Options{Progress: func(text string) { got = append(got, text) }})
		want := []string{"line 3, step 2 of 2: a waits for joined (2s)", "line 3, step 2 of 2: a waits for joined (7s)"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// Released versions record LiveKit's frames as base64.
func TestLiveKitFramesInBase64(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := tryEcho(t, `{"transcript":1,"dialect":"livekit","title":"t","needs":[]}
{"who":"a","do":"dial","t":1,"path":"/rtc","query":{"join_request":"EgA="}}
{"who":"a","dir":">","t":2,"binary":"kAEH"}
{"who":"a","dir":"<","t":3,"binary":"kAEH"}`, Options{Codecs: map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}}})
		if r.Err != nil || len(r.Findings) > 0 {
			t.Errorf("%v, %+v", r.Err, r.Findings)
		}
	})
}
