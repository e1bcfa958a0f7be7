package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const meetingOfRealClients = "../../e2e/replays/testdata/real-clients.jsonl"

// readPrivatePage returns a page that only its owner can read.
func readPrivatePage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat(name); info.Mode().Perm() != 0o600 {
		t.Errorf("the page has the mode %v, want 0600", info.Mode())
	}
	return string(page)
}

func TestTranscriptShow(t *testing.T) {
	contains(t, want(t, exitOK, "transcript", "show", meetingOfRealClients), "Anna sent kick: target=Carla", "--all lists them")
	contains(t, want(t, exitOK, "transcript", "show", meetingOfRealClients, "--client", "Ben", "--all", "--frames"), "clients: Ben (spreed)\n", `{"Type":"Offer"`)
	contains(t, want(t, exitUsage, "transcript", "show", meetingOfRealClients, "--client", "ben"), `unknown client "ben"`, "did you mean")
	typo := write(t, "typo.jsonl", `{"transcript":1,"dialect":"ahoy"}`+"\n"+`{"who":"b","do":"close"}`)
	contains(t, want(t, exitOK, "transcript", "show", typo), "b disconnected", `cannot be replayed: line 2: unknown client "b"`)
	want(t, exitNotFound, "transcript", "show", "missing.jsonl")

	page := write(t, "old.html", "an earlier page")
	if err := os.Chmod(page, 0o644); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, "transcript", "show", meetingOfRealClients, "--html", page, "--client", "Ben")
	if text := readPrivatePage(t, page); !strings.Contains(text, "Ben saw Carla") || strings.Contains(text, "Anna sent kick") {
		t.Error("the page is not limited to Ben's steps")
	}
}

func TestPageDoesNotReplaceATranscript(t *testing.T) {
	const header = `{"transcript":1,"dialect":"ahoy"}`
	file, other := write(t, "team", header), write(t, "a.jsonl", header)
	contains(t, want(t, exitUsage, "transcript", "show", file, "--html", file), "the transcript itself")
	contains(t, want(t, exitUsage, "transcript", "show", file, "--html", other), "not of a transcript")
}

func TestTranscriptShowEscapesText(t *testing.T) {
	for seed := range uint64(3) {
		text, _ := json.Marshal("</script><!--" + hostileText(seed))
		file := write(t, "a.jsonl", fmt.Sprintf(`{"transcript":1,"dialect":"meeting","title":%[1]s}
{"who":%[1]s,"do":"dial","path":%[1]s,"dialect":%[1]s,"note":%[1]s}
{"do":"let","as":%[1]s,"like":%[1]s}
{"who":%[1]s,"dir":"<","msg":{"type":%[1]s,%[1]s:%[1]s}}
{"who":%[1]s,"dir":"<","msg":{"chat":{"from":%[1]s,"text":%[1]s}}}`, text))
		listing := want(t, exitOK, "transcript", "show", file, "--all", "--frames")
		if strings.Count(listing, "\n") != 12 || strings.ContainsFunc(strings.ReplaceAll(listing, "\n", ""), isUnsafe) {
			t.Errorf("the listing has control characters: %q", listing)
		}
		want(t, exitOK, "transcript", "show", file, "--html", file+".html")
		page := readPrivatePage(t, file+".html")
		if strings.Count(page, "</script") != 4 || strings.Contains(page, "<!--") || strings.ContainsFunc(strings.ReplaceAll(page, "\n", ""), isUnsafe) {
			t.Error("the page has markup or control characters from the transcript")
		}
	}
}

func TestReplayWritesPage(t *testing.T) {
	const secret = "correct-horse-battery"
	file := write(t, "secret.jsonl", `{"transcript":1,"dialect":"ahoy"}
{"do":"secret","as":"word"}
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_CREATE_request","conferenceName":"${word}","transactionID":"1"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_CREATE_response","conferenceName":"other","reason":"${word}","transactionID":"1","$rest":true}}`)
	invalid := write(t, "invalid.jsonl", `{"transcript":1,"dialect":"ahoy"}`+"\n"+`{"do":"dail"}`)
	target, page := "ws://"+startNode(t).Dialects["ahoy"], filepath.Join(t.TempDir(), "new", "report.html")

	if out := want(t, exitFailed, "replay", file, "--target", target, "--html", t.TempDir()); strings.Contains(out, "differs") {
		t.Errorf("the replay has started although the page cannot be written:\n%s", out)
	}
	want(t, exitFailed, "replay", file, invalid, "--target", target, "--set", "word="+secret, "--html", page)
	text := readPrivatePage(t, page)
	for _, part := range []string{`"verdict":"differs"`, `"class":"first"`, `"path":"$.conferenceName"`, `"arrived":[`, `"verdict":"not played"`, "line 2: unknown step"} {
		if !strings.Contains(text, part) {
			t.Errorf("the page lacks %s", part)
		}
	}
	if strings.Contains(text, secret) {
		t.Error("the page has the secret")
	}
	want(t, exitOK, "replay", file, "--target", target, "--compare", target, "--set", "word="+secret, "--html", page)
	if text := readPrivatePage(t, page); !strings.Contains(text, `"compared":true`) || !strings.Contains(text, `"verdict":"matches"`) {
		t.Error("the page is not that of a comparison of equal servers")
	}
}
