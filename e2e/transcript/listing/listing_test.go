package listing

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
)

var plain = Options{Clean: func(s string) string { return s }}

func load(t *testing.T, name string) *Listing {
	t.Helper()
	script, err := transcript.Load(filepath.Join("../../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return New(name, script)
}

func read(t *testing.T, lines ...string) *transcript.Script {
	t.Helper()
	script, err := transcript.Read(strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	return script
}

func textOf(t *testing.T, l *Listing, o Options) string {
	t.Helper()
	var b strings.Builder
	if err := l.WriteText(&b, o); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var ok bool
		if _, rest, ok = strings.Cut(rest, part); !ok {
			t.Fatalf("%q is missing or out of order in:\n%s", part, text)
		}
	}
}

func TestTextOfRecordings(t *testing.T) {
	for name, want := range map[string][]string{
		"e2e/replays/testdata/real-clients.jsonl": {
			"clients: Anna (lobby), Ben (spreed), Carla (k3k), David (livekit)\n",
			"    53   0:21.267    Ben and Anna saw Carla\n", "Carla saw Anna as a moderator\n",
			`Ben, Carla and Anna received the chat message "Anna greets Carla" from Anna`, `Anna sent the private message "only for Ben" to Ben`,
			"David saw a change of Anna: microphone=muted\n", "saw Ben, Carla's screen and David",
			"   189   1:06.362  Anna sent kick: target=Carla\n", "Carla was disconnected by the server, code 1000\n", "David and Anna saw Carla leave\n",
		},
		"e2e/replays/testdata/early-move.jsonl":                         {"Sam#2 reconnected", "Paula saw Gus in the waiting room", "Paula sent admit: target=Gus"},
		"dialects/ahoy/testdata/recorded/ahoy-ui-7157c3e.jsonl":         {"a, Anna (b), Ben (c)", `Ben received the chat message "join, line 0" from Anna`},
		"dialects/asn/testdata/recorded/lobby.jsonl":                    {"Anna received an error", "Anna and Ben saw a change of Anna: bMuted=true\n"},
		"dialects/k3k/testdata/recorded/lobby.jsonl":                    {"Anna saw Ben as a moderator", "Ben saw a change of Anna: audio=false\n"},
		"dialects/livekit/testdata/recorded/livekit-client-1.6.9.jsonl": {"Anna (a), Ben (b)", "Ben received packets of Anna's camera"},
		"dialects/nkmedia/testdata/recorded/meeting.jsonl":              {"Anna (a), Ben (b)", "Anna disconnected", "Ben saw Anna leave"},
		"dialects/spreed/testdata/recorded/lobby.jsonl":                 {"Anna (a), Ben (b), Anna#2 (c)", `Anna#2 sent the chat message "hello from Anna"`},
	} {
		text := textOf(t, load(t, name), plain)
		wantInOrder(t, text, want...)
		for _, routine := range []string{"${id", "sent watch", "Alive", "ignores", "variable"} {
			if strings.Contains(text, routine) {
				t.Errorf("the listing of %s has %q:\n%s", name, routine, text)
			}
		}
	}
}

func TestEveryShippedStepIsDescribed(t *testing.T) {
	var names []string
	for _, pattern := range []string{"dialects/*/testdata/*.jsonl", "dialects/*/testdata/*/*.jsonl", "e2e/replays/testdata/*.jsonl"} {
		found, _ := filepath.Glob("../../../" + pattern)
		names = append(names, found...)
	}
	if len(names) < 300 {
		t.Fatalf("found only %d transcripts", len(names))
	}
	for _, name := range names {
		l := load(t, strings.TrimPrefix(name, "../../../"))
		for _, e := range l.entries {
			if e.text == "" || e.text == e.step.Do {
				t.Errorf("%s: line %d has the description %q", name, e.step.Line, e.text)
			}
		}
	}
}

func TestLimitTo(t *testing.T) {
	l := load(t, "e2e/replays/testdata/early-move.jsonl")
	if err := l.LimitTo("Paola"); err == nil || !strings.Contains(err.Error(), "Paula, Sam, Sue, Gus") || !strings.Contains(err.Error(), "did you mean") {
		t.Errorf("LimitTo of an unknown client returns %v", err)
	}
	if err := l.LimitTo("Sam"); err != nil {
		t.Fatal(err)
	}
	text := textOf(t, l, plain)
	wantInOrder(t, text, "Sam saw Paula", "Sam#2 reconnected")
	if strings.Contains(text, "Paula sent") {
		t.Errorf("the listing has another client's steps:\n%s", text)
	}
	for _, name := range []string{"b", "Ben"} {
		if err := load(t, "dialects/k3k/testdata/recorded/lobby.jsonl").LimitTo(name); err != nil {
			t.Error(err)
		}
	}
}

func TestMergedEffectsKeepEachClientsOrder(t *testing.T) {
	chat := func(who, text string) string {
		return `{"who":"` + who + `","dir":"<","t":1,"msg":{"chat":{"text":"` + text + `"}}}`
	}
	l := New("f", read(t, `{"transcript":1,"dialect":"meeting"}`, chat("A", "1"), chat("A", "2"), chat("B", "2"), chat("B", "1"), `{"do":"incomplete","note":"a caller"}`))
	wantInOrder(t, textOf(t, l, plain), ` A received the chat message "1"`, `A and B received the chat message "2"`, ` B received the chat message "1"`, "is incomplete", "# a caller")
}

func TestDialStartsANewConnection(t *testing.T) {
	l := New("f", read(t, `{"transcript":1,"dialect":"meeting"}`,
		`{"who":"A","do":"dial","dialect":"lobby"}`, `{"who":"A","dir":">","msg":{"type":"leave"}}`,
		`{"who":"A","do":"dial","dialect":"spreed"}`, `{"who":"A","dir":">","msg":{"Type":"Hello"}}`))
	wantInOrder(t, textOf(t, l, plain), "A sent leave\n", "A sent Hello\n")
}

func TestFramesStartWithTheirType(t *testing.T) {
	o := plain
	o.All, o.Frames = true, true
	text := textOf(t, load(t, "e2e/replays/testdata/real-clients.jsonl"), o)
	wantInOrder(t, text, `{"type":"join","again":false`, `{"Type":"Hello","Hello":{"Type":`, `{"namespace":"media","payload":{"action":"subscribe"`)
	if got := strings.Count(text, "\n"); got != 4+2*202 {
		t.Errorf("the listing has %d lines, want two for each of 202 steps", got)
	}
}

func FuzzListing(f *testing.F) {
	for _, dialect := range []string{"meeting", "ahoy", "asn", "k3k", "livekit", "nkmedia", "spreed", "lobby", "other"} {
		f.Add(dialect, `{"who":"a","dir":"<","t":1e300,"msg":{"state":"participant","id":{"$cap":"x"},"is":[null,{"owner":"${x}"}]}}`)
		f.Add(dialect, `{"who":"a#","dir":"<","t":-1,"any_order":[1,null,{"Data":{"Type":"Conference"}},{"participant":{"identity":"${"}}]}`)
		f.Add(dialect, `{"who":"a","dir":">","msg":null}`)
	}
	f.Fuzz(func(t *testing.T, dialect, steps string) {
		script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"` + dialect + "\"}\n" + steps))
		if err != nil {
			return
		}
		l := New("f", script)
		textOf(t, l, plain)
		if err := l.WritePage(io.Discard, plain); err != nil {
			t.Error(err)
		}
	})
}

func BenchmarkWritePage(b *testing.B) {
	script, err := transcript.Load("../../replays/testdata/real-clients.jsonl")
	if err != nil {
		b.Fatal(err)
	}
	script.Steps = slices.Repeat(script.Steps, 20_000/len(script.Steps)+1)
	for b.Loop() {
		if err := New("f", script).WritePage(io.Discard, plain); err != nil {
			b.Fatal(err)
		}
	}
}
