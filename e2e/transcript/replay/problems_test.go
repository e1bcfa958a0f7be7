package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects/transcript"
)

// recordingOf returns a recording in which one client logs in and then expects frames. A line with "who" or "do" is a step.
func recordingOf(t *testing.T, dialect string, lines ...string) *transcript.Script {
	t.Helper()
	text := `{"transcript":1,"dialect":"` + dialect + `","title":"t","needs":[]}
{"do":"fresh","t":1,"as":"user1","like":"jane"}
{"do":"secret","t":1,"as":"pass1"}
{"who":"a","do":"dial","t":1,"path":"/"}
{"who":"a","dir":">","t":2,"msg":{"subclass":"user","cmd":"login","user":"${user1}","pass":"${pass1}"}}
`
	for _, line := range lines {
		if !strings.HasPrefix(line, `{"who"`) && !strings.HasPrefix(line, `{"do"`) {
			line = `{"who":"a","dir":"<","t":3,"msg":` + line + `}`
		}
		text += line + "\n"
	}
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func tryScripted(ctx context.Context, s *transcript.Script, o Options, lines ...string) *Report {
	w := Handler(scriptedServer(append([]string{"?"}, lines...)...))
	defer w.Close()
	return Try(ctx, s, w, o)
}

func TestProblems(t *testing.T) {
	const (
		bye, left  = `{"From":"b","Data":{"Type":"Bye"}}`, `{"From":"b","Data":{"Type":"Left","Id":"b"}}`
		server     = `{"From":"b","Data":{"Type":"Joined","Id":"b","Ua":"Dragoman (server)"}}`
		conference = `{"Data":{"Type":"Conference"}}`
		ok, failed = `{"result":"ok","tid":1}`, `{"result":"error","tid":1}`
		destroyed  = `{"cmd":"event","data":{"subclass":"session","type":"destroyed"}}`
		destroy    = `{"who":"a","dir":">","t":9000,"msg":{"subclass":"session","cmd":"destroy"}}`
		joined     = `{"namespace":"control","payload":{"message":"join_success"}}`
		blocked    = `{"namespace":"control","payload":{"message":"join_blocked"}}`
		chat       = `{"namespace":"chat","payload":{"message":"message_sent","content":"hi","id":1}}`
		added      = `{"invoke":{"operationName":"asnPartyAdded"}}`
	)
	for name, c := range map[string]struct {
		dialect        string
		recorded, sent []string
		want           Problem
	}{
		"an error response":           {"nkmedia", []string{ok}, []string{failed}, Refused},
		"an erased expectation":       {"nkmedia", []string{`{"result":{"$any":true},"tid":1}`}, []string{failed}, Refused},
		"a recorded error":            {"nkmedia", []string{failed}, []string{failed}, ""},
		"an error of another type":    {"k3k", []string{joined}, []string{blocked}, Refused},
		"an extra error":              {"k3k", []string{joined}, []string{joined, blocked}, ExtraError},
		"chat under a second ID":      {"k3k", []string{chat}, []string{chat, strings.Replace(chat, "1", "2", 1)}, Duplicate},
		"a notice":                    {"k3k", []string{chat}, []string{chat, strings.Replace(chat, "hi", "recorded", 1)}, ""},
		"a doubled event":             {"asn", []string{added}, []string{added, added}, Duplicate},
		"a repeated state":            {"spreed", []string{conference}, []string{conference, conference}, ""},
		"Bye":                         {"spreed", []string{conference, left}, []string{bye, conference, left}, HangUp},
		"the sender of a notice":      {"spreed", []string{conference}, []string{server, left, conference}, ""},
		"Left of a user":              {"spreed", []string{conference}, []string{left, conference}, HangUp},
		"Bye of a leaving peer":       {"spreed", []string{conference, left}, []string{conference, bye, left}, ""},
		"a hang-up before a request":  {"nkmedia", []string{ok, destroy}, []string{ok, destroyed, "+1s", "?"}, HangUp},
		"a hang-up after the request": {"nkmedia", []string{ok, destroy}, []string{ok, "?", destroyed}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := tryScripted(t.Context(), recordingOf(t, c.dialect, c.recorded...), Options{}, c.sent...)
				if r.Same() != (c.want == "") || c.want != "" && r.Findings[0].Problem != c.want {
					t.Errorf("want %q, got %+v", c.want, r.Findings)
				}
			})
		})
	}
}

func TestSkippedStepFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := tryScripted(t.Context(), recordingOf(t, "ahoy", `{"who":"a","dir":">","t":3,"msg":"${id1}"}`), Options{})
		if err := r.Failure(); err == nil || !strings.Contains(err.Error(), "id1") {
			t.Error(err)
		}
	})
}

func TestLearnKeepsExpectations(t *testing.T) {
	const ok, news = `{"result":"ok","tid":1,"role":"host","max":0}`, `{"cmd":"news"}`
	with := func(old, value string) []string { return []string{strings.Replace(ok, old, value, 1), news} }
	for name, c := range map[string]struct {
		sent   []string // RUN is the number of the run
		accept bool
		want   []string // in the error, or in the notes and the script
	}{
		"a refusal": {
			sent: []string{`{"result":"error","tid":1,"text":"not hunter2"}`},
			want: []string{"failed in run 1", "user/login of line 5", "not ${pass1}", `--set "user1=jane"`},
		},
		"an accepted refusal":   {sent: with("ok", "error"), accept: true, want: []string{"learned", `"result":"ok"`}},
		"an extra error":        {sent: []string{ok, news, `{"result":"error"}`}, want: []string{"failed in run 1", "unexpected error"}},
		"no response":           {sent: []string{news}, want: []string{"failed in run 1", "missing: answer to 1"}},
		"a constant difference": {sent: with("0", "7"), want: []string{"not random variation", "$.max"}},
		"an accepted one":       {sent: with("0", "7"), accept: true, want: []string{"learned", `"max":0`}},
		"a varying role":        {sent: with("host", "guestRUN"), want: []string{"failed", "$.role"}},
		"a varying value":       {sent: with("0", "RUN"), want: []string{"line 6: max varies", `"max":{"$any":true}`}},
		"an occasional event":   {sent: []string{ok}, want: []string{"line 7: a does not always receive"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				run := 0
				lesson, err := Learn(t.Context(), recordingOf(t, "nkmedia", ok, news), 1, func(ctx context.Context, s *transcript.Script, o Options) *Report {
					run++
					o.Values = map[string]string{"pass1": "hunter2"}
					r := tryScripted(ctx, s, o, strings.Split(strings.ReplaceAll(strings.Join(c.sent, "\n"), "RUN", fmt.Sprint(run)), "\n")...)
					if c.accept {
						r.Findings[0].Accepted = "harmless"
					}
					return r
				})
				got := fmt.Sprintf("failed in run %d: %v", run, err)
				if err == nil {
					got = transcript.Stringify(lesson)
				}
				for _, want := range c.want {
					if !strings.Contains(got, want) {
						t.Errorf("no %s in %s", want, got)
					}
				}
			})
		})
	}
}

// deadStage is a Settler whose media never flows.
type deadStage struct{ World }

func (deadStage) Describe(_ context.Context, _ string, w transcript.Wish, _ string) (string, error) {
	return w.Offer(), nil
}
func (deadStage) Answered(context.Context, string, string) error { return nil }
func (deadStage) Media(context.Context, transcript.Step) error   { return nil }
func (deadStage) Settle(context.Context) error                   { return errors.New("no receiver report") }

// gapStage is a Monitor with a permanent gap.
type gapStage struct {
	deadStage
	gap Gap
}

func (s gapStage) Missing() []Gap        { return []Gap{s.gap} }
func (gapStage) Prefer(string, []string) {}
func (gapStage) Trickle(_, _ string)     {}

func TestMissingMedia(t *testing.T) {
	const offer = `{"who":"a","dir":">","t":3,"msg":{"$sdp":{"type":"offer","audio":"sendrecv"}}}`
	for _, steps := range [][]string{{offer}, {offer, `{"who":"a","do":"close","t":4}`}} {
		synctest.Test(t, func(t *testing.T) {
			w := Handler(scriptedServer("?", "?"))
			defer w.Close()
			s, dead := recordingOf(t, "ahoy", steps...), deadStage{w}
			learn := func(w World) (*Lesson, error) {
				return Learn(t.Context(), s, 1, func(ctx context.Context, s *transcript.Script, o Options) *Report { return Try(ctx, s, w, o) })
			}
			for _, w := range []World{dead, gapStage{dead, Gap{Who: "a"}}, gapStage{dead, Gap{Who: "a", Kind: "audio"}}} {
				_, learnErr := learn(w)
				for _, err := range []error{learnErr, Try(t.Context(), s, w, Options{}).Failure()} {
					if err == nil || !strings.Contains(err.Error(), "no media") {
						t.Errorf("%+v: %v", w, err)
					}
				}
			}
			muted, dark := gapStage{dead, Gap{Who: "a", Kind: "audio", Partial: true}}, gapStage{dead, Gap{Who: "a", Kind: "video", Partial: true}}
			lesson, err := learn(muted)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(Try(t.Context(), s, muted, Options{}).Failure(), Try(t.Context(), lesson.Script, muted, Options{}).Failure()); err != nil {
				t.Errorf("a muted sender: %v", err)
			}
			if Try(t.Context(), lesson.Script, dark, Options{}).Same() {
				t.Error("the old server sent video, but the learned script passes without it")
			}
		})
	}
}

func TestExtraParticipant(t *testing.T) {
	for dialect, frames := range map[string][3]string{ // the client's own ID, a join and a leave
		"spreed": {`{"Data":{"Type":"Self","Id":"a"}}`, `{"Data":{"Type":"Joined","Id":"x"}}`, `{"Data":{"Type":"Left","Id":"x"}}`},
		"k3k": {
			`{"namespace":"control","payload":{"message":"join_success","id":"a"}}`,
			`{"namespace":"control","payload":{"message":"joined","id":"x"}}`,
			`{"namespace":"control","payload":{"message":"left","id":"x"}}`,
		},
	} {
		self, join := frames[0], frames[1]
		for name, c := range map[string]struct{ recorded, sent []string }{
			"stays":       {frames[:1], frames[:2]},
			"leaves":      {frames[:1], frames[:]},
			"is recorded": {frames[:2], frames[:2]},
			"is a client": {frames[:1], []string{strings.Replace(join, `"x"`, `"a"`, 1), self}},
		} {
			synctest.Test(t, func(t *testing.T) {
				r := tryScripted(t.Context(), recordingOf(t, dialect, c.recorded...), Options{}, c.sent...)
				if strings.Contains(fmt.Sprint(r.Findings), string(ExtraParticipant)) != (name == "stays") || name == "stays" && r.Same() {
					t.Errorf("%s, a participant who %s: %+v", dialect, name, r.Findings)
				}
			})
		}
	}
}

func TestUnmuteDoesNotWaitForMutedMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Handler(scriptedServer("?", "?", "?", "?", "?"))
		defer w.Close()
		s := recordingOf(t, "ahoy", `{"who":"a","dir":">","t":3,"msg":{"$sdp":{"type":"offer","audio":"sendrecv"}}}`,
			`{"who":"a","dir":">","t":995,"msg":{"mute":true}}`, `{"who":"a","dir":">","t":1010,"msg":{"mute":false}}`)
		var waits []string
		Try(t.Context(), s, gapStage{deadStage{w}, Gap{Who: "a", Kind: "audio"}}, Options{Progress: func(text string) { waits = append(waits, text) }})
		if len(waits) == 0 || !strings.HasPrefix(waits[0], "after the last step") {
			t.Errorf("the replay has waited: %q", waits)
		}
	})
}

// fadingWorld is a FlowMonitor whose only flow ends at a fixed time.
type fadingWorld struct {
	World
	kind string
	ends time.Time
}

func (w fadingWorld) Flows() []Flow {
	return []Flow{{Who: "a", Peer: "p", Kind: w.kind, Latest: time.Now().Add(min(0, time.Until(w.ends)))}}
}

func TestStreamThatStops(t *testing.T) {
	const (
		wait      = `{"do":"wait","t":3,"for":"10s"}`
		mute      = `{"who":"a","dir":">","t":3,"msg":{"payload":{"media_session_state":{"audio":false,"video":true}}}}`
		unpublish = `{"who":"a","dir":">","t":3,"msg":{"namespace":"media","payload":{"action":"unpublish"}}}`
	)
	for _, c := range []struct {
		request, kind string // the request is sent after 10 of 20 seconds
		seconds       int
		same          bool
	}{
		{mute, "audio", 60, true},
		{mute, "audio", 11, true},
		{mute, "audio", 5, false},
		{mute, "video", 11, false},
		{unpublish, "video", 11, true},
		{unpublish, "video", 5, false},
		{unpublish, "video", 15, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := Handler(scriptedServer("?", "?", "?"))
			defer w.Close()
			fading := fadingWorld{w, c.kind, time.Now().Add(time.Duration(c.seconds) * time.Second)}
			if r := Try(t.Context(), recordingOf(t, "k3k", wait, c.request, wait), fading, Options{Pace: true}); r.Same() != c.same {
				t.Errorf("%+v: %+v", c, r.Findings)
			}
		})
	}
}
