package replay

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/record"
)

// recordFile plays a file through a proxy and returns the proxy's recording.
func recordFile(t *testing.T, name string) *transcript.Script {
	t.Helper()
	s, err := transcript.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	var made *transcript.Script
	synctest.Test(t, func(t *testing.T) {
		server := Handler(newToy())
		r := record.NewTranscriber(s.Dialect, s.Title)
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
	for _, name := range []string{Testdata + "talk.jsonl", Testdata + "media.jsonl"} {
		var b bytes.Buffer
		if err := recordFile(t, name).Write(&b); err != nil {
			t.Fatal(err)
		}
		text := b.String()
		s, err := transcript.Read(&b)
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
	if err := recordFile(t, Testdata+"odd.jsonl").Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`{"do":"http",`, `"method":"POST","path":"/echo/a","query":{"q":"a"}`, `"body":{"deep":["a"]},"expect":{"status":200,"body":{"got":{"deep":["a"]},"host":`,
		`"do":"dial",`, `"path":"/closed","expect":{"status":403}}`, `"do":"closed","code":4001}`, `"binary":"AAEC"`, `"text":"not JSON"`,
		`{"do":"wait","for":"48h0m0s"}`, `"within":"6h0m0s"`,
	} {
		t0 := b.String()
		if !strings.Contains(regexp.MustCompile(`"t":[^,]*,`).ReplaceAllString(t0, ""), want) {
			t.Errorf("no %s in\n%s", want, t0)
		}
	}
}
