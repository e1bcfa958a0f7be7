package nkmedia

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/dialects"
)

func FuzzDecode(f *testing.F) {
	for _, s := range []string{
		`{"class":"core","subclass":"user","cmd":"login","data":{"user":"a"},"tid":1}`, `{"result":"ok","tid":"x"}`, `{"ack":-5}`,
		`{"class":"core","cmd":"x","tid":[]}`, `{}`, `[`, `{"class":"a","cmd":"b","subclass":null,"tid":1.5,"data":null}`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := decode(data)
		if err != nil {
			return
		}
		if !json.Valid(m.tid) || m.data != nil && !json.Valid(m.data) || !utf8.Valid(data) {
			t.Errorf("decoded %q to %+v", data, m)
		}
		if m.kind == isRequest && m.subclass == "" && !strings.Contains(string(data), "subclass") {
			t.Errorf("%q has no subclass", data)
		}
		m.number()
	})
}

// FuzzParse checks that parse either refuses the data or returns fields of the declared types. The result must
// survive encoding and parsing again, because commands are forwarded to other connections that way.
func FuzzParse(f *testing.F) {
	all := commands()
	names := make([]string, 0, len(all))
	for name := range all {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, s := range []string{
		`{"type":"publish","offer":{"sdp":"v=0","trickle_ice":"TRUE"},"wait_reply":1,"bitrate":"5"}`, `{"conf_id":5,"class":"sfu"}`, `[]`, ` [ ] `,
		`{"room_id":true,"msg":{"a":1},"password":null}`, `{"session_id":"x","sdpMLineIndex":0,"candidate":"c"}`, `{"class":"media","body":[1]}`, `"x"`,
	} {
		for i := range names {
			f.Add(i, []byte(s))
		}
	}
	f.Fuzz(func(t *testing.T, i int, data []byte) {
		if i < 0 || !json.Valid(data) {
			return
		}
		data = []byte(strings.TrimSpace(string(data)))
		table := all[names[i%len(names)]].fields
		v, _, err := parse(data, table, i%2 == 0)
		if err != nil {
			if x, ok := faultOf(err); !ok || x.Code != syntaxError && x.Code != missingField {
				t.Errorf("%s: %v", data, err)
			}
			return
		}
		checkTypes(t, v, table)
		raw, err := dialects.EncodeJSON(v)
		if err != nil {
			t.Fatal(err)
		}
		again, _, err := parse(raw, table, false)
		if err != nil || fmt.Sprint(again) != fmt.Sprint(v) && !strings.Contains(string(raw), "\\u") {
			t.Errorf("%s parses to %v, but to %v after a round trip: %v", data, v, again, err)
		}
	})
}

// checkTypes checks that values have the types of their fields.
func checkTypes(t *testing.T, v values, table []field) {
	t.Helper()
	for _, f := range table {
		x, ok := v[f.name]
		if !ok {
			if f.must {
				t.Errorf("%s is missing", f.name)
			}
			continue
		}
		switch x := x.(type) {
		case string:
			ok = f.kind == isText || f.kind == isWord && slices.Contains(f.words, x)
		case int64:
			ok = f.kind == isNumber && x >= f.min && (f.max == 0 || x <= f.max)
		case bool:
			ok = f.kind == isFlag
		case values:
			ok = f.kind == isObject
			checkTypes(t, x, f.sub)
		case json.RawMessage:
			ok = f.kind == isAny || f.kind == isObject && f.sub == nil && x[0] == '{'
		}
		if !ok {
			t.Errorf("field %s has the wrong type or value: %T %v", f.name, x, x)
		}
	}
}

// FuzzEntry checks that a client's message cannot override the fields that the server adds to a log entry.
func FuzzEntry(f *testing.F) {
	for _, s := range []string{`{}`, `{"type":"text","text":"hi"}`, `{"msg_id":9,"user_id":{},"timestmap":"x"}`, `{"text":1}`} { //nolint:misspell // the vendor's spelling
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, msg []byte) {
		var was map[string]json.RawMessage
		if !utf8.Valid(msg) || json.Unmarshal(msg, &was) != nil || was == nil {
			return
		}
		h := &connHandler{api: "api"}
		say, err := h.sayOf(msg)
		if err != nil {
			t.Fatal(err)
		}
		if say.Text == "" {
			t.Errorf("message %s has no text for other dialects", msg)
		}
		raw, err := logEntry(bridge.Said{ID: say.ID, Name: "ann", Text: say.Text, Attrs: say.Attrs, Number: 7})
		if err != nil {
			t.Fatal(err)
		}
		var now map[string]json.RawMessage
		if err := json.Unmarshal(raw, &now); err != nil {
			t.Fatal(err)
		}
		if string(now["msg_id"]) != "7" || string(now["user_id"]) != `"ann"` || string(now["session_id"]) != `"api"` {
			t.Errorf("%s became %s", msg, raw)
		}
		for key := range was {
			if now[key] == nil {
				t.Errorf("%s became %s, without %s", msg, raw, key)
			}
		}
	})
}

// FuzzSDP checks that no SDP causes a panic or yields a track that it does not mention.
func FuzzSDP(f *testing.F) {
	f.Add("v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=recvonly\r\nm=video 0 x\r\n")
	f.Add("m=\nm=audio\n")
	f.Fuzz(func(t *testing.T, s string) {
		k := dialects.ReceivedKinds(bridge.SDP(s))
		if k[bridge.Audio] && !strings.Contains(s, "audio") || k[bridge.Video] && !strings.Contains(s, "video") {
			t.Errorf("%q receives %+v", s, k)
		}
		hasCandidates(s)
	})
}

func TestReceived(t *testing.T) {
	for sdp, want := range map[string]dialects.Kinds{
		"m=audio 9 x 1\r\na=recvonly\r\nm=video 9 x 2\r\na=sendrecv\r\n":  {true, true},
		"m=audio 0 x 1\r\na=recvonly\r\nm=video 9 x 2\r\na=recvonly\r\n":  {false, true},
		"m=audio 9 x 1\r\na=inactive\r\nm=video 9 x 2\r\na=sendonly\r\n":  {},
		"m=audio 9 x 1\na=sendonly\nm=audio 9 x 1\nm=application 9 x y\n": {true, false},
		"": {},
	} {
		if got := dialects.ReceivedKinds(bridge.SDP(sdp)); got != want {
			t.Errorf("%q receives %+v", sdp, got)
		}
	}
}

func TestEventIsEncodedLikeOtherRequests(t *testing.T) {
	for _, d := range []delivery{
		{},
		{Class: "media", Type: "a<b>", Body: json.RawMessage(`{"text":"x y"}`)},
		{"\"\\\n", "sub", "ü", "\x00", json.RawMessage("{ \"a\" :\n[1, \"<\"] }")},
		{Obj: "a\u2028b"},
		{Body: json.RawMessage("\"a\u2029b\"")},
	} {
		r := serverRequest{core, "event", d, 17}
		want, _ := dialects.EncodeJSON(r)
		if got, err := r.encode(); err != nil || string(got) != string(want) {
			t.Errorf("%s (%v), want %s", got, err, want)
		}
	}
}
