package replay

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge/catalog"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/transport"
)

const meetingHeader = `{"transcript":1,"dialect":"meeting"}` + "\n"

func readStored(t *testing.T, text string) *transcript.Script {
	t.Helper()
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func formatScript(t *testing.T, s *transcript.Script) string {
	t.Helper()
	var b bytes.Buffer
	if err := s.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestUpgradeSteps(t *testing.T) {
	notice := func(kind string) string {
		return `{"who":"a","dir":"<","t":1,"msg":{"chat":{"text":{"$notice":"` + kind + `"}}}}` + "\n"
	}
	const (
		admitted = `{"who":"g","do":"dial","t":1,"subprotocols":["opentalk-signaling-json-v1.0"]}
{"who":"g","dir":"<","t":2,"msg":{"payload":{"message":"accepted"}}}
`
		entry   = `{"who":"g","dir":">","t":5,"msg":{"namespace":"control","payload":{"action":"enter_room"}}}` + "\n"
		entered = `{"who":"o","dir":"<","t":5,"msg":{"payload":{"message":"joined"}}}
{"who":"g","dir":"<","t":6,"msg":{"payload":{"message":"join_success"}}}
`
	)
	for name, c := range map[string]struct{ stored, want, lines, optional string }{
		"outdated notice": {notice("notice.muted") + notice("notice.muted/2"), notice("notice.muted/2"), "[3]", "[2]"},
		"lost consent": {
			notice(noticeIncluded) + notice(noticeExcluded) + notice(noticeUnrecordedGroup),
			notice(noticeIncluded) + notice(noticeUnrecordedGroup), "[2 4]", "[3]",
		},
		"ranks": {
			"\n" + `{"who":"a","dir":"<","t":1,"msg":{"Id":{"$cap":"a","$above":["b"],"$below":["c"]}}}`,
			`{"who":"a","dir":"<","t":1,"msg":{"Id":{"$cap":"a"}}}`, "[3]", "[]",
		},
		"missing entry":  {admitted + entered, admitted + entry + entered, "[2 3 5 4 5]", "[]"},
		"recorded entry": {admitted + entry + entered, admitted + entry + entered, "[2 3 4 5 6]", "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			stored := readStored(t, meetingHeader+c.stored)
			before := formatScript(t, stored)
			run := &trial{player: player{script: stored}, report: &Report{}}
			run.upgradeSteps()
			if got, want := formatScript(t, run.script), formatScript(t, readStored(t, meetingHeader+c.want)); got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
			var lines []int
			for _, s := range run.script.Steps {
				lines = append(lines, s.Line)
			}
			if fmt.Sprint(lines) != c.lines || fmt.Sprint(run.report.Optional) != c.optional {
				t.Errorf("got the lines %v, of which %v are optional; want %s and %s", lines, run.report.Optional, c.lines, c.optional)
			}
			if formatScript(t, stored) != before {
				t.Error("the caller's script has changed")
			}
		})
	}
}

func TestAddedEntryIsNoFurtherUntriedLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := Handler(scriptedServer(`{"payload":{"message":"other"}}`))
		defer world.Close()
		r := Try(t.Context(), readStored(t, `{"transcript":1,"dialect":"k3k"}
{"who":"o","do":"dial","t":1,"path":"/"}
{"who":"o","dir":"<","t":2,"msg":{"payload":{"message":"missing"}}}
{"who":"g","do":"dial","t":3,"subprotocols":["opentalk-signaling-json-v1.0"]}
{"who":"g","dir":"<","t":4,"msg":{"payload":{"message":"accepted"}}}
{"who":"o","dir":"<","t":5,"msg":{"payload":{"message":"joined"}}}
{"who":"g","dir":"<","t":6,"msg":{"payload":{"message":"join_success"}}}`), world, Options{FailFast: true})
		if want := []int{4, 5, 6, 7}; !slices.Equal(r.Untried, want) {
			t.Errorf("the untried lines are %v, want %v", r.Untried, want)
		}
	})
}

func TestOnlyAnOutdatedNoticeMayBeReplaced(t *testing.T) {
	const start = `{"transcript":1,"dialect":"k3k"}
{"who":"a","do":"dial","t":1,"path":"/"}
`
	const outdated = `{"who":"a","dir":"<","t":2,"msg":{"payload":{"content":"Microphones are enabled again. If the others cannot hear you, ..."}}}`
	for rest, findings := range map[string]int{outdated: 0, "": 3} {
		synctest.Test(t, func(t *testing.T) {
			world := Handler(scriptedServer(
				`{"namespace":"control","payload":{"message":"joined","id":"sender-1","control":{"display_name":"Server"}}}`,
				`{"namespace":"chat","payload":{"message":"message_sent","source":"sender-1","content":"Microphones are enabled again."}}`,
				`{"namespace":"control","payload":{"message":"left","id":"sender-1"}}`,
			))
			defer world.Close()
			if r := Try(t.Context(), readStored(t, start+rest), world, Options{Strict: true}); r.Err != nil || len(r.Findings) != findings {
				t.Errorf("got the error %v and the findings %s, want %d findings", r.Err, describeFindings(r), findings)
			}
		})
	}
}

func TestFirstUnnamedSessionOwnsTheRoom(t *testing.T) {
	stored := readStored(t, `{"transcript":1,"dialect":"meeting","room":{"name":"r","settings":{},"requires":"invitation"},`+
		`"credentials":[{"variable":"cookie1","kind":"login"},{"variable":"cookie2","kind":"login"}]}`)
	before := formatScript(t, stored)
	for given, account := range map[string]string{"cookie1": "", "cookie2": "olivia"} {
		s := completeNeeds(stored, Options{Values: map[string]string{accountPrefix + "olivia": "password", given: "session"}})
		want := []transcript.Credential{{Variable: "cookie1", Kind: "login", Account: account, Owner: true}, stored.Credentials[1]}
		if s.Room.Hosted != transcript.HostedMeeting || !slices.Equal(s.Credentials, want) {
			t.Errorf("with %s: %s", given, formatScript(t, s))
		}
	}
	if formatScript(t, stored) != before {
		t.Error("the caller's script has changed")
	}
}

func TestLostNameIsRequiredUnlessSpreedHasReconnected(t *testing.T) {
	for dial, findings := range map[string]int{
		`"who":"Ben#2","t":9000,"dialect":"spreed","resumes":"Ben"`: 0,
		`"who":"Ben#2","t":2000,"dialect":"spreed","resumes":"Ben"`: 1,
		`"who":"Ben#2","t":9000,"dialect":"spreed"`:                 1,
		`"who":"Ben#2","t":9000,"dialect":"k3k","resumes":"Ben"`:    1,
		`"who":"Eve#2","t":9000,"dialect":"spreed","resumes":"Eve"`: 1,
	} {
		synctest.Test(t, func(t *testing.T) {
			script := readStored(t, meetingHeader+`{"who":"Emma","do":"dial","t":1,"dialect":"k3k"}
{"do":"dial",`+dial+`}
{"who":"Emma","dir":"<","t":9100,"msg":{"state":"participant","id":"1","name":""}}`)
			rules := quirks.ForMeeting("k3k")
			emma := &trialConn{who: "Emma", c: &conn{Conn: &transport.Conn{}}, over: true, dialled: &script.Steps[0], quirks: rules, facts: rules.NewView()}
			joined, _ := transcript.DecodeJSON([]byte(`{"namespace":"control","payload":{"message":"joined","id":"1","control":{"display_name":"Ben"}}}`))
			emma.facts.Receive(joined)
			run := &trial{
				player: player{script: script}, at: 2, quirks: rules, report: &Report{Script: script}, meeting: &meeting{},
				trialConns: map[string]*trialConn{"Emma": emma}, missingKinds: map[string]bool{}, secrets: map[string]string{},
			}
			if run.expectFact(t.Context(), emma, &script.Steps[2]); len(run.report.Findings) != findings {
				t.Errorf("%s: got the findings %v, want %d", dial, run.report.Findings, findings)
			}
		})
	}
}

func TestOnlyEarlierRecordingsHaveOutdatedNotices(t *testing.T) {
	check := func(want bool, text any) {
		t.Helper()
		s := transcript.Step{Dir: "<", T: 1, Msg: transcript.Value{Set: true, V: map[string]any{"text": text}}}
		if expectsOutdatedNotice(s) != want {
			t.Errorf("%v: outdated is %t", text, !want)
		}
	}
	for _, kind := range []string{"notice.muted", "notice.microphones.enabled", "notice.spreed.microphone.allowed", "notice.spreed.camera.allowed"} {
		check(true, transcript.MatcherOf("$notice", kind))
		check(false, transcript.MatcherOf("$notice", transcript.RecordedKind(kind)))
	}
	check(true, "A moderator has muted you. To speak again, turn your microphone off, wait three seconds, and turn it on.")
	check(true, "Die Moderation hat Sie stummgeschaltet. Um wieder zu sprechen, schalten Sie Ihr Mikrofon aus und nach drei Sekunden wieder ein.")
	check(true, "Microphones are enabled again. If the others cannot hear you, turn yours off and on.")
	check(true, "Die Mikrofone sind wieder freigegeben. Wenn die anderen Sie nicht hören, schalten Sie Ihres aus und wieder ein.")
	var builtIn *catalog.Catalog
	for _, l := range builtIn.All() {
		check(false, l.Text("notice.muted")+" "+l.Text("notice.microphone.switchOrJoin"))
		check(false, l.Text("notice.microphones.ended")+" "+l.Text("notice.microphone.muted")+" "+l.Text("notice.microphone.pause"))
	}
}

func TestOnlyLostConsentIsNotRequired(t *testing.T) {
	const in, out, group, back, answer = noticeIncluded, noticeExcluded, noticeUnrecordedGroup, noticeReturn, ""
	for name, c := range map[string]struct {
		kinds []string
		want  []int
	}{
		"lost":                   {[]string{in, out, group, out, back}, []int{1, 3}},
		"lost, recorded group":   {[]string{in, out, out, out, back}, []int{1, 3}},
		"objection":              {[]string{in, answer, out, group, out, back}, nil},
		"no answer":              {[]string{out, group, out, back}, nil},
		"later recording":        {[]string{in, group, out, back}, nil},
		"recorded group":         {[]string{in, out, in, back}, nil},
		"objection in the group": {[]string{in, group, answer, out, back}, nil},
	} {
		var steps []consentStep
		for i, kind := range c.kinds {
			steps = append(steps, consentStep{index: i, kind: kind})
		}
		if got := findLostConsent(steps); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
