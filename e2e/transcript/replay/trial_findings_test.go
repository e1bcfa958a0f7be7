package replay

import (
	"fmt"
	"io"
	"net/http"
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

// The event of an earlier request may still be in flight when the next request is due.
func TestNothingOmitsEarlierRequests(t *testing.T) {
	const steps = `{"who":"a","dir":">","msg":1}
		{"who":"a","dir":"<","msg":{"messageType":"A_response"}}
		{"who":"a","dir":">","msg":2}
		{"do":"wait","for":"1s"}
		{"who":"a","do":"nothing"}`
	if r := tryAhoy(t, steps, Options{}, "?", `{"messageType":"A_response"}`, "+20ms", `{"messageType":"A_indication"}`, "?"); !r.Same() {
		t.Error(r.Failure())
	}
}

// Callers accept or compare differences after the replay, so those must not turn an optional step into an untried one.
func TestDifferenceLeavesStepsOptional(t *testing.T) {
	const steps = `{"who":"a","dir":"<","msg":{"messageType":"A_indication","n":1},"t":1}
		{"who":"a","do":"close","t":2}
		{"who":"a","dir":"<","msg":{"messageType":"B_indication"},"t":3}`
	r := tryAhoy(t, steps, Options{}, `{"messageType":"A_indication","n":0}`)
	if r.AcceptFindings(func(f *Finding) string { return map[string]string{"A_indication": "known"}[f.Frame] }); !r.Same() || len(r.Optional) != 1 {
		t.Error(describeFindings(r), r.Optional)
	}
}

func TestComparedReplayDoesNotStop(t *testing.T) {
	r := tryAhoy(t, threeFrames, Options{FailFast: true, Compared: true}, `{"messageType":"A_indication","n":0,"id":"7"}`)
	if len(r.Untried) > 0 {
		t.Error(describeFindings(r))
	}
}

func TestFindingsHaveNoSecrets(t *testing.T) {
	const (
		secret  = "hush0123456789hush0123456789"
		capture = `{"who":"a","dir":"<","msg":{"messageType":"A_indication","token":{"$cap":"v"}}}` + "\n"
		issued  = `{"messageType":"A_indication","token":"` + secret + `"}`
	)
	padding := strings.Repeat("x", 285)
	for name, c := range map[string]struct {
		steps string
		says  []string
	}{
		"long token":  {`{"who":"a","dir":"<","msg":{"messageType":"A_indication","token":1}}`, []string{strings.Replace(issued, secret, secret+padding, 1)}},
		"cut text":    {`{"do":"secret","as":"password1"}` + "\n" + `{"who":"a","dir":"<","msg":{"messageType":"A_indication","x":1}}`, []string{`{"messageType":"A_indication","x":"` + padding + secret + `"}`}},
		"cut JWT":     {`{"who":"a","dir":"<","msg":{"messageType":"A_indication","x":1}}`, []string{`{"messageType":"A_indication","x":"eyJhbGciOiJIUzI1NiJ9.hush` + padding + `.sig"}`}},
		"captured":    {capture + `{"who":"a","dir":"<","msg":{"messageType":"B_indication","token":{"$ref":"v"}}}`, []string{issued, `{"messageType":"B_indication","token":"other"}`}},
		"quoted":      {capture, []string{issued, `{"messageType":"B_indication","reason":"bad ` + secret + `"}`}},
		"nested JSON": {`{"who":"a","dir":"<","msg":{"messageType":"A_indication","x":1}}`, []string{`{"messageType":"A_indication","x":"{\"token\":\"` + secret + `\"}"}`}},
	} {
		r := tryAhoy(t, c.steps, Options{Values: map[string]string{"password1": secret}}, c.says...)
		if all := fmt.Sprint(r.Findings); len(r.Findings) == 0 || strings.Contains(all, "hush") {
			t.Errorf("%s: %.400s", name, all)
		}
	}
}

func TestHTTPFindingsHaveNoSecrets(t *testing.T) {
	const steps = `{"transcript":1,"dialect":"k3k","title":"t","needs":[]}
		{"do":"http","path":"/","expect":{"body":{"ticket":{"$cap":"v"}}}}
		{"do":"http","path":"/empty","query":{"t":"${v}"},"expect":{"status":201,"headers":{"Set-Cookie":"other"}}}`
	s, err := transcript.Read(strings.NewReader(steps))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Set-Cookie", "session=hush-cookie; Path=/")
			if r.URL.Path == "/" {
				_, _ = io.WriteString(w, `{"ticket":"hush-ticket"}`)
			}
		}))
		defer w.Close()
		r := Try(t.Context(), s, w, Options{})
		if all := fmt.Sprint(r.Findings); !strings.Contains(all, "Path=/") || strings.Contains(all, "hush") {
			t.Error(all)
		}
	})
}

// A replay excuses a close at the end of a recording, unless an expected frame is missing because of it.
func TestCloseThatCutsOffAFrameIsAHangUp(t *testing.T) {
	const refused = `{"who":"a","dir":"<","msg":{"messageType":"A_response","status":200},"t":1}` + "\n"
	const steps = `{"who":"b","do":"dial","path":"/","t":1}
		{"who":"b","do":"close","t":2}
		{"who":"a","dir":">","msg":1,"t":3}
		{"who":"a","dir":"<","msg":{"messageType":"A_indication"},"t":4}
		{"who":"a","do":"close","t":5}`
	if got := describeFindings(tryAhoy(t, steps, Options{})); !strings.Contains(got, "additional hang-up") {
		t.Error(got)
	}
	if got := describeFindings(tryAhoy(t, refused+steps, Options{}, `{"messageType":"A_response","status":403}`)); !strings.Contains(got, "hang-up false") {
		t.Error("the close is folded under a refusal:", got)
	}
	if r := tryAhoy(t, steps, Options{Accept: func(f *Finding) string { return map[string]string{"A_indication": "known"}[f.Frame] }}); !r.Same() {
		t.Error("an accepted missing frame:", describeFindings(r))
	}
}

// The replay reports a failed handshake last, although it causes the earlier differences.
func TestFailedHandshakeIsNoFollower(t *testing.T) {
	const offer = `{"who":"a","dir":">","t":3,"msg":{"$sdp":{"type":"offer","audio":"sendrecv"}}}`
	for gap, follows := range map[Gap]bool{{Who: "a", Reason: "ICE did not connect"}: false, {Who: "a", Kind: "audio"}: true} {
		synctest.Test(t, func(t *testing.T) {
			w := Handler(scriptedServer("?", "?", `{"result":"error"}`))
			defer w.Close()
			r := Try(t.Context(), recordingOf(t, "nkmedia", offer), gapStage{deadStage{w}, gap}, Options{})
			if got := describeFindings(r); !strings.Contains(got, fmt.Sprint("unexpected error false; 0 missing no media ", follows)) {
				t.Errorf("%+v: %s", gap, got)
			}
		})
	}
}

// silentStage is a MeetingStage whose clients receive no media.
type silentStage struct{ MeetingStage }

func (silentStage) Received(_, _ string, _ time.Time) (time.Time, int) { return time.Time{}, 0 }

func TestFailedHandshakeInAMeetingIsReportedOnce(t *testing.T) {
	run := &trial{meeting: &meeting{stage: silentStage{}, acted: time.Now()}}
	r := Report{Findings: []Finding{{Kind: transcript.Additional, Problem: ExtraError}}}
	for _, who := range []string{"Ann", "Ben"} {
		run.world = gapStage{gap: Gap{Who: who, Reason: "ICE did not connect"}}
		r.Findings = append(r.Findings, run.compareFlows(&transcript.Step{Who: who, Sees: []string{"Carla"}})...)
	}
	r.markFollowers()
	if first, second := r.Findings[1], r.Findings[2]; first.Follows || !second.Follows || !strings.Contains(first.Got, "ICE did not connect") {
		t.Errorf("%+v", r.Findings)
	}
}
