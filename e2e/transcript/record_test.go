package transcript

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects"
)

// record plays a file through a proxy and returns the proxy's recording.
func record(t *testing.T, name string) *Script {
	t.Helper()
	s, err := Load(name)
	if err != nil {
		t.Fatal(err)
	}
	var made *Script
	synctest.Test(t, func(t *testing.T) {
		server := Handler(newToy())
		r := NewRecording(s.Dialect, s.Title)
		proxy := Handler(r.Proxy(server))
		if err := Play(t.Context(), s, proxy); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		made = r.Script()
		for _, w := range []*Local{proxy, server} {
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		}
		if r.Lost() != 0 {
			t.Errorf("%d lost", r.Lost())
		}
	})
	return made
}

// A recording can be replayed against the server it was recorded from.
func TestRecordAndReplay(t *testing.T) {
	for _, name := range []string{"testdata/talk.jsonl", "testdata/media.jsonl"} {
		var b bytes.Buffer
		if err := record(t, name).Write(&b); err != nil {
			t.Fatal(err)
		}
		text := b.String()
		s, err := Read(&b)
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		synctest.Test(t, func(t *testing.T) {
			w := Handler(newToy())
			if err := Play(t.Context(), s, w); err != nil {
				t.Errorf("%v in\n%s", err, text)
			}
			_ = w.Close()
		})
	}
}

func TestRecordHTTP(t *testing.T) {
	var b bytes.Buffer
	if err := record(t, "testdata/odd.jsonl").Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`{"do":"http",`, `"method":"POST","path":"/echo/a","query":{"q":"a"}`, `"body":{"deep":["a"]},"expect":{"status":200,"body":{"got":{"deep":["a"]},"host":`,
		`"do":"dial",`, `"path":"/closed","expect":{"status":403}}`, `"do":"closed","code":4001}`, `"binary":"AAEC"`, `"text":"not JSON"`,
		`{"do":"wait","for":"48h0m0s"}`, `"within":"6h0m0s"`,
	} {
		t0 := b.String()
		if !strings.Contains(strip(t0), want) {
			t.Errorf("no %s in\n%s", want, t0)
		}
	}
}

// strip removes the times of steps.
func strip(text string) string {
	var out []string
	for line := range strings.Lines(text) {
		if at := strings.Index(line, `"t":`); at >= 0 {
			end := strings.IndexByte(line[at:], ',')
			line = line[:at] + line[at+end+1:]
		}
		out = append(out, line)
	}
	return strings.Join(out, "")
}

func TestGeneralize(t *testing.T) {
	const hex = "00112233445566778899aabbccddeeff"
	const token = "QWxhZGRpbjpvcGVuIHNlc2FtZQ1234567890"
	synctest.Test(t, func(t *testing.T) {
		r := NewRecording("x", "t")
		tap := dialects.Tap(r)
		in := func(v any) { tapped(t, tap, dialects.In, v) }
		out := func(v any) { tapped(t, tap, dialects.Out, v) }
		in(map[string]any{"do": "join", "name": "Eve", "password": "hunter2hunter2", "tid": "client-0123456789", "at": 123456789})
		out(map[string]any{
			"id": hex, "once": strings.Repeat("f0", 32), "token": token, "Sid": "only-once", "tid": "client-0123456789", "echo": "hunter2hunter2",
			"now": time.Now(), "ms": time.Now().UnixMilli(), "at": 123456789, "ip": "192.0.2.7", "sdp": browserOffer, "list": []any{hex, "OK", 3, nil},
			"uuid": "01234567-89ab-4def-8123-456789abcdef", "candidate": "candidate:1 1 udp 2130706431 192.0.2.7 9 typ host",
		})
		advanceTime(t, 7*time.Second)
		in(map[string]any{"to": hex, "path": "/x/" + hex + "/y", "resume": token, "sdp": browserOffer, "text": "${x}"})
		advanceTime(t, 6*time.Second)
		out("no object")
		var b bytes.Buffer
		if err := r.Script().Write(&b); err != nil {
			t.Fatal(err)
		}
		want := `{"transcript":1,"dialect":"x","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/"}
{"do":"secret","as":"password1"}
{"who":"a","dir":">","msg":{"at":123456789,"do":"join","name":"Eve","password":"${password1}","tid":"client-0123456789"}}
{"who":"a","dir":"<","msg":{"Sid":{"$cap":"sid1"},"at":123456789,"candidate":{"$re":"(?s)(a=)?candidate:.*"},"echo":{"$ref":"password1"},"id":{"$cap":"id1"},` +
			`"ip":{"$any":true},"list":[{"$ref":"id1"},"OK",3,null],"ms":{"$time":"1m"},"now":{"$time":"1m"},"once":{"$cap":"once1"},` +
			`"sdp":{"$cap":"offer1","$sdp":{"application":"sendrecv","audio":"sendrecv","type":"offer","video":"sendonly"}},` +
			`"tid":"client-0123456789","token":{"$cap":"token1"},"uuid":{"$cap":"uuid1"}}}
{"do":"wait","for":"7s"}
{"who":"a","dir":">","msg":{"path":"/x/${id1}/y","resume":{"$ref":"token1"},"sdp":{"$sdp":{"application":"yes","audio":"sendrecv","name":"peer1","type":"offer","video":"sendonly"}},"text":"$${x}","to":{"$ref":"id1"}}}
{"who":"a","dir":"<","msg":"no object","within":"12s"}
`
		if got := strip(b.String()); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		for _, s := range []string{"hunter2", token, "only-once"} {
			if strings.Contains(b.String(), s) {
				t.Errorf("the secret %q is in the transcript", s)
			}
		}
		if _, err := Read(&b); err != nil {
			t.Error(err)
		}
	})
}

func tapped(t *testing.T, tap dialects.Tap, dir dialects.Direction, v any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	tap.Frame(1, dir, b)
}

// Clients that disconnect together at the end are omitted; a client that disconnects earlier is not.
func TestGroupCloseAtEndIsOmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecording("x", "t")
		for id := range dialects.ConnID(3) {
			r.Frame(id, dialects.In, []byte("1"))
		}
		advanceTime(t, time.Second)
		r.closed(0, false, 1000)
		r.Frame(1, dialects.Out, []byte("2"))
		advanceTime(t, time.Second)
		r.closed(1, false, 1000)
		r.Frame(2, dialects.Out, []byte("3"))
		advanceTime(t, time.Millisecond)
		r.closed(2, false, 1000)
		var last []string
		for _, s := range r.Script().Steps[6:] {
			last = append(last, s.Who+" "+s.kind())
		}
		if got := strings.Join(last, ", "); got != "a close, b hear" {
			t.Errorf("ends with %s", got)
		}
	})
}

func TestRecordingInMemoryIsBounded(t *testing.T) {
	r := NewRecording("x", "t")
	r.to.(*memorySink).script.Steps = make([]Step, MaxSteps-2)
	for i := range 40 {
		r.Frame(dialects.ConnID(i), dialects.In, []byte("1"))
	}
	if n := len(r.to.(*memorySink).script.Steps); n != MaxSteps || r.Lost() != 78 {
		t.Errorf("%d steps, %d lost", n, r.Lost())
	}
	if got := r.name(30); got != "c30" {
		t.Errorf("the 31st connection is named %s", got)
	}
	big := NewRecording("x", "t")
	big.to.(*memorySink).size = maxRecorded - 100
	big.Frame(1, dialects.In, []byte(`"`+strings.Repeat("x ", 100)+`"`))
	if big.Lost() == 0 {
		t.Error("Lost is 0 although the recording is full")
	}
}

func advanceTime(t *testing.T, d time.Duration) {
	t.Helper()
	if err := sleep(t.Context(), d); err != nil {
		t.Fatal(err)
	}
}
