package replay

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects/transcript"
)

// tryAhoy plays steps of Ahoy against a scriptedServer.
func tryAhoy(t *testing.T, steps string, o Options, says ...string) (r *Report) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"ahoy","title":"t","needs":[]}
			{"who":"a","do":"dial","path":"/"}` + "\n" + steps))
		if err != nil {
			t.Fatal(err)
		}
		w := Handler(scriptedServer(says...))
		defer w.Close()
		r = Try(t.Context(), s, w, o)
	})
	return r
}

func describeFindings(r *Report) (text string) {
	for _, f := range r.Findings {
		if f.Counts() {
			text += fmt.Sprintf("%d %s %s %t; ", f.Line, f.Kind, f.Problem, f.Follows)
		}
	}
	return text + fmt.Sprint(r.Untried, r.Err)
}

const threeFrames = `{"who":"a","dir":"<","msg":{"messageType":"A_indication","n":1,"id":{"$cap":"id"}}}
	{"who":"a","dir":"<","msg":{"messageType":"B_indication","n":2}}
	{"who":"a","dir":">","msg":{"id":{"$ref":"id"}}}
	{"who":"a","dir":"<","msg":{"messageType":"B_indication","n":3}}`

func TestFailFast(t *testing.T) {
	a, wrong := `{"messageType":"A_indication","n":0,"id":"7"}`, `{"messageType":"B_indication","n":0}`
	acceptA := func(f *Finding) string { return map[string]string{"A_indication": "known"}[f.Frame] }
	for name, c := range map[string]struct {
		o    Options
		says []string
		want string
	}{
		"all differences":          {Options{}, []string{a, wrong, "?", wrong}, "3 changed  false; 4 changed  false; 6 changed  true; [] <nil>"},
		"the first":                {Options{FailFast: true}, []string{a}, "3 changed  false; [4 5 6] <nil>"},
		"the first unaccepted one": {Options{FailFast: true, Accept: acceptA}, []string{a, wrong}, "4 changed  false; [5 6] <nil>"},
		"an accepted missing ID": {
			Options{Accept: acceptA},
			[]string{`{"messageType":"B_indication","n":2}`, `{"messageType":"B_indication","n":3}`},
			"5 missing not played false; [5] <nil>",
		},
	} {
		r := tryAhoy(t, threeFrames, c.o, c.says...)
		if got := describeFindings(r); got != c.want || c.o.FailFast && r.Took > 3*time.Second {
			t.Errorf("%s: got %q after %s, want %q", name, got, r.Took, c.want)
		}
	}
}

func TestArrivedHasNoSecrets(t *testing.T) {
	const steps = `{"do":"secret","as":"password1"}
		{"who":"a","dir":"<","msg":{"messageType":"A_indication"},"within":"1s"}`
	frame := `{"messageType":"WAIT_indication","echo":"supplied-value","session":"issued-value","sdp":"a=ice-pwd:icevalue\r\n","link":"https://h/r?key=linkvalue&x=1"}`
	r := tryAhoy(t, steps, Options{Values: map[string]string{"password1": "supplied-value"}}, frame)
	if got := fmt.Sprint(r.First().Arrived); !strings.Contains(got, "WAIT_indication") || !strings.Contains(got, "x=1") {
		t.Errorf("the frame that arrived instead is missing: %s", got)
	}
	if all := fmt.Sprint(r.Findings); strings.Contains(all, "value") {
		t.Errorf("a secret is in %s", all)
	}
}

// Another client's step may have read a frame from the network before "nothing" starts.
func TestNothingCoversTheLatestRequest(t *testing.T) {
	const (
		request = `{"who":"a","dir":">","msg":1}` + "\n"
		pause   = `{"do":"wait","for":"1s"}` + "\n"
		nothing = `{"who":"a","do":"nothing"}`
		private = `{"messageType":"PRIVATE_indication"}`
	)
	if r := tryAhoy(t, request+pause+nothing, Options{}, "?", private); r.Same() {
		t.Error("a frame between the request and the step passes")
	}
	if r := tryAhoy(t, pause+request+nothing, Options{}, private, "?"); !r.Same() {
		t.Error("a frame before the request fails:", r.Failure())
	}
	if r := tryAhoy(t, `{"who":"a","do":"ignore","msg":`+private+"}\n"+request+nothing, Options{}, "?", private); !r.Same() {
		t.Error("an ignored frame fails:", r.Failure())
	}
}
