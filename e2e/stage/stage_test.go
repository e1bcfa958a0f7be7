//go:build !race || long

package stage

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
	"dragoman/media/mediatest"
)

func TestMain(m *testing.M) { mediatest.Main(m) }

// relay forwards each client's messages to the other client.
func relay() http.Handler {
	var mu sync.Mutex
	clients := map[string]*websocket.Conn{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		up := websocket.Upgrader{}
		mu.Lock() // before the handshake, so that no message misses a client that has dialled
		ws, err := up.Upgrade(w, r, nil)
		if err != nil {
			mu.Unlock()
			return
		}
		defer ws.Close()
		me := r.URL.Path
		clients[me] = ws
		mu.Unlock()
		for {
			kind, data, err := ws.ReadMessage()
			if err != nil {
				return
			}
			mu.Lock()
			for name, other := range clients {
				if name != me {
					_ = other.WriteMessage(kind, data)
				}
			}
			mu.Unlock()
		}
	})
}

const head = `{"transcript":1,"dialect":"toy","title":"two meet","needs":["media"]}
{"who":"a","do":"dial","path":"/a"}
{"who":"b","do":"dial","path":"/b"}
`

const meet = head + `{"who":"a","dir":">","msg":{"sdp":{"$sdp":{"type":"offer","audio":"sendrecv","video":"sendrecv","application":"yes"}}}}
{"who":"b","dir":"<","msg":{"sdp":{"$sdp":{"type":"offer","candidates":{"$num":[1,null]}}}}}
{"who":"b","dir":">","msg":{"sdp":{"$sdp":{"type":"answer","escaped":true}}}}
{"who":"a","dir":"<","msg":{"sdp":{"$sdp":{"type":"answer","escaped":true,"video":"sendrecv"}}}}
`

func play(t *testing.T, lines string) error {
	t.Helper()
	server := httptest.NewServer(relay())
	defer server.Close()
	w, err := transport.Remote(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	script, err := transcript.Read(strings.NewReader(lines))
	if err != nil {
		t.Fatal(err)
	}
	transcripttest.SetTimeout(script)
	s := New(w)
	defer s.Close()
	return replay.Play(t.Context(), script, s)
}

func TestStage(t *testing.T) {
	err := play(t, meet+`{"who":"a","do":"media","sees":["b"],"hears":["b"]}
{"who":"b","do":"media","sees":["a"],"hears":["a"]}
{"who":"b","do":"media","publish":"silence"}
{"who":"a","do":"media","silent":["b"]}
{"who":"b","do":"media","publish":"camera"}
{"who":"a","do":"media","hears":["b"]}
{"who":"b","do":"media","hangs_up":"#1"}
{"who":"a","do":"media","silent":["b"]}
`)
	if err != nil {
		t.Fatal(err)
	}
}

func TestStageFails(t *testing.T) {
	for lines, want := range map[string]string{
		meet + `{"who":"a","do":"media","sees":["a"],"within":"1s"}`:                                                          "sees a: wait for",
		meet + `{"who":"b","do":"media","publish":"nothing"}` + "\n" + `{"who":"a","do":"media","hears":["b"],"within":"1s"}`: "hears b: wait for",
		meet + `{"who":"a","do":"media","publish":"tape"}`:                                                                    `publish "tape"`,
		head + `{"who":"a","do":"media","sees":["b"]}`:                                                                        "has no peer connection",
		head + `{"who":"a","dir":">","text":"{\"sdp\":\"v=0\\r\\na=setup:active\\r\\n\"}"}` + "\n" +
			`{"who":"b","dir":"<","msg":{"$any":true}}`: "no offer is pending",
	} {
		if err := play(t, lines); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// The clients learn each other's address only from trickled candidates.
func TestMissing(t *testing.T) {
	s := New(nil)
	defer s.Close()
	describe := func(who, to, kind, offer string) (sdp string) {
		text, err := s.Describe(t.Context(), who, transcript.Wish{Type: kind, Audio: "sendrecv", Video: "sendrecv", Name: "call"}, offer)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "a=candidate:") {
				s.Trickle(to, strings.TrimSpace(line[2:]))
			} else {
				sdp += line
			}
		}
		return sdp
	}
	s.client("b").devices.Dark(true)
	answer := describe("b", "a", "answer", describe("a", "b", "offer", ""))
	if gaps := s.Missing(); len(gaps) != 1 || gaps[0].Kind != "" {
		t.Errorf("before the answer: %+v", gaps)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := errors.Join(
		s.Answered(ctx, "a", answer),
		s.Media(ctx, transcript.Step{Who: "a", Hears: []string{"b"}}),
		s.Media(ctx, transcript.Step{Who: "b", Hears: []string{"a"}, Sees: []string{"a"}}),
	); err != nil {
		t.Fatal(err)
	}
	if gaps := s.Missing(); len(gaps) != 1 || gaps[0].Who != "a" || gaps[0].Kind != "video" || !gaps[0].Partial {
		t.Errorf("without b's camera: %+v", gaps)
	}
}

func TestConcurrentOffers(t *testing.T) {
	err := play(t, head+`{"do":"fresh","as":"call","like":"call"}
{"who":"a","dir":">","t":1,"msg":{"id":"${call}","sdp":{"$sdp":{"type":"offer","audio":"sendrecv","name":"one"}}}}
{"who":"a","dir":">","t":2,"msg":{"id":2,"sdp":{"$sdp":{"type":"offer","video":"sendrecv","name":"two"}}}}
{"who":"b","dir":"<","t":3,"msg":{"id":"${call}","sdp":{"$cap":"first"}}}
{"who":"b","dir":"<","t":4,"msg":{"id":2,"sdp":{"$cap":"second"}}}
{"who":"b","dir":">","t":5,"msg":{"id":2,"sdp":{"$sdp":{"type":"answer","of":"second"}}}}
{"who":"b","dir":">","t":6,"msg":{"id":"${call}","sdp":{"$sdp":{"type":"answer","of":"first"}}}}
{"who":"a","dir":"<","t":7,"msg":{"id":2,"$rest":true}}
{"who":"a","dir":"<","t":8,"msg":{"id":"${call}","$rest":true}}
`)
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoppedVideoIsReported(t *testing.T) {
	server := httptest.NewServer(relay())
	defer server.Close()
	w, err := transport.Remote(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	// The wait for silence lets the last video packets arrive. The time marks the script as a recording.
	script, err := transcript.Read(strings.NewReader(meet + `{"who":"a","do":"media","sees":["b"],"hears":["b"]}
{"who":"b","do":"media","publish":"nothing"}
{"who":"a","do":"media","silent":["b"]}
{"who":"b","do":"media","t":1,"publish":"microphone"}
`))
	if err != nil {
		t.Fatal(err)
	}
	transcripttest.SetTimeout(script)
	script.Steps[len(script.Steps)-1].Within = transcript.Duration(300 * time.Millisecond)
	s := New(w)
	defer s.Close()
	r := replay.Try(t.Context(), script, s, replay.Options{})
	if !slices.ContainsFunc(r.Findings, func(f replay.Finding) bool {
		return f.Counts() && f.Who == "a" && strings.HasPrefix(f.Want, "video") && strings.Contains(f.Got, "stopped")
	}) {
		t.Errorf("%+v, %v", r.Findings, r.Err)
	}
}
