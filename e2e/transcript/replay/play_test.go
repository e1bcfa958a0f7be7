package replay

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
)

// Testdata holds transcripts of the toy server. The tests of the format read them too.
const Testdata = "../../../dialects/transcript/testdata/"

// NewToyWorld is for the tests outside this package.
func NewToyWorld() World { return Handler(newToy()) }

const head = `{"transcript":1,"dialect":"toy","title":"t"}` + "\n"

// playLines plays transcript lines against a toy server in a synctest bubble.
func playLines(t *testing.T, lines string) (err error) {
	t.Helper()
	s, err := transcript.Read(strings.NewReader(head + lines))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := Handler(newToy())
		err = Play(t.Context(), s, w)
		if e := w.Close(); e != nil {
			t.Error(e)
		}
	})
	return err
}

func TestPlayFails(t *testing.T) {
	const dial = `{"who":"a","do":"dial","path":"/ws"}` + "\n"
	for name, c := range map[string]struct{ lines, want string }{
		"other value": {dial + `{"who":"a","dir":">","msg":{"do":"both"}}
			{"do":"wait","for":"1s"}
			{"who":"a","dir":"<","msg":{"n":"b","list":[3,1,4],"more":1}}`, "line 5: a: received frame does not match\n" +
			"  $.list[2]\n    want 4\n    got  2\n  $.more\n    want 1\n    got  nothing\n  $.n\n    want \"b\"\n    got  \"a\"\n" +
			"  last frames\n    > {\"do\":\"both\"}\n    < {\"list\":[3,1,2],\"n\":\"a\"}\n  unconsumed frames"},
		"unexpected member": {dial + `{"who":"a","dir":">","msg":{"do":"both"}}
			{"who":"a","dir":"<","msg":{"n":"a"}}`, "$.list\n    want nothing\n    got  [3,1,2]"},
		"extra at the end": {dial + `{"who":"a","dir":">","msg":{"do":"both"}}
			{"who":"a","dir":"<","msg":{"n":"a","$rest":true}}`, "at the end: a: received more frames than the transcript expects"},
		"extra at close": {dial + `{"who":"a","dir":">","msg":{"do":"both"}}
			{"who":"a","do":"close"}`, "line 4: a: received unexpected frames before closing"},
		"extra at nothing": {dial + `{"who":"a","dir":">","msg":{"do":"both"}}
			{"who":"a","do":"nothing"}`, "want nothing for 1s, got a frame"},
		"silence":             {dial + `{"who":"a","dir":"<","msg":{"$any":true}}`, "no frame received within 5s"},
		"too late":            {dial + `{"who":"a","dir":">","msg":{"do":"later","for":"11s"}}` + "\n" + `{"who":"a","dir":"<","msg":{"$any":true},"within":"10s"}`, "no frame received within 10s"},
		"closed":              {dial + `{"who":"a","dir":">","msg":{"do":"kick"}}` + "\n" + `{"who":"a","dir":"<","msg":{"$any":true}}`, `the connection was closed, code 4001 "go away"`},
		"closed end":          {dial + `{"who":"a","dir":">","msg":{"do":"kick"}}`, `unexpected close by the server, code 4001 "go away"`},
		"closed quiet":        {dial + `{"who":"a","dir":">","msg":{"do":"kick"}}` + "\n" + `{"who":"a","do":"nothing"}`, `the connection was closed, code 4001`},
		"other code":          {dial + `{"who":"a","dir":">","msg":{"do":"kick"}}` + "\n" + `{"who":"a","do":"closed","code":1000}`, `closed with code 4001 "go away", want 1000`},
		"other reason":        {dial + `{"who":"a","dir":">","msg":{"do":"kick"}}` + "\n" + `{"who":"a","do":"closed","reason":{"$re":"come.*"}}`, "close reason does not match"},
		"open":                {dial + `{"who":"a","do":"closed"}`, "it is still open after 5s"},
		"frame, not close":    {dial + `{"who":"a","dir":">","msg":{"do":"offer"}}` + "\n" + `{"who":"a","do":"closed"}`, "want the connection closed, got a frame"},
		"refused":             {`{"who":"a","do":"dial","path":"/closed"}`, "status 403"},
		"not refused":         {`{"who":"a","do":"dial","path":"/ws","expect":{"status":403}}`, "want status 403, got 101"},
		"subprotocol":         {`{"who":"a","do":"dial","path":"/ws","subprotocols":["other"]}`, `unexpected subprotocol ""`},
		"not dialled":         {`{"who":"a","dir":">","msg":1}`, `line 2: unknown client "a"`},
		"dialled twice":       {dial + dial, "is already connected"},
		"no such ref":         {dial + `{"who":"a","dir":">","msg":{"$ref":"x"}}`, `undefined variable "x"`},
		"no such ref in text": {dial + `{"who":"a","dir":">","text":"${x}"}`, `undefined variable "x"`},
		"no offer":            {dial + `{"who":"a","dir":">","msg":{"$sdp":{"type":"answer"}}}`, "no offer was received"},
		"no offer, by HTTP":   {`{"who":"a","do":"http","method":"POST","path":"/","body":{"$sdp":{"type":"answer"}}}`, "no offer was received"},
		"not text":            {dial + `{"who":"a","dir":">","binary":"AA=="}` + "\n" + `{"who":"a","dir":"<","msg":{"$any":true}}`, "want a text frame with JSON\n    got  binary 00"},
		"not binary":          {dial + `{"who":"a","dir":">","msg":{"do":"offer"}}` + "\n" + `{"who":"a","dir":"<","binary":"AA=="}`, "want a frame of the other type"},
		"http":                {`{"do":"http","path":"/nowhere","expect":{"status":200,"text":"x"}}`, "GET /nowhere: unexpected response: 404 Not Found"},
		"media":               {`{"who":"a","do":"dial","path":"/ws"}` + "\n" + `{"who":"a","do":"media","publish":"camera"}`, "media steps are unavailable"},
		"nodes":               {`{"do":"node","heal":true}`, "node steps are unavailable"},
		"any order":           {dial + `{"who":"a","dir":">","msg":{"do":"both"}}` + "\n" + `{"who":"a","dir":"<","any_order":[{"n":"a","$rest":true},{"n":"c","$rest":true}]}`, "${1}\n    want {\"$rest\":true,\"n\":\"c\"}"},
	} {
		t.Run(name, func(t *testing.T) {
			err := playLines(t, c.lines)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestNeeds(t *testing.T) {
	for _, need := range []string{"media", "nodes", "luck"} {
		s := &transcript.Script{Header: transcript.Header{Version: 1, Title: "t", Needs: []string{need}}}
		synctest.Test(t, func(t *testing.T) {
			w := Handler(newToy())
			defer w.Close()
			if err := Play(t.Context(), s, w); err == nil || !strings.Contains(err.Error(), need) {
				t.Errorf("%s: got %v", need, err)
			}
		})
	}
}

func TestCancelled(t *testing.T) {
	s, err := transcript.Read(strings.NewReader(head + `{"do":"wait","for":"24h"}`))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := Handler(newToy())
		defer w.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		if err := Play(ctx, s, w); err == nil {
			t.Error("Play succeeded although its context expired")
		}
		if d := time.Since(start); d != time.Minute {
			t.Errorf("ended after %s", d)
		}
	})
}

// The same file passes over the network, in real time.
func TestRemote(t *testing.T) {
	server := httptest.NewServer(newToy())
	defer server.Close()
	s, err := transcript.Load(Testdata + "media.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	w, err := transport.Remote(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := Play(t.Context(), s, w); err != nil {
		t.Error(err)
	}
}
