//go:build !race || long

package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit/vacant"
)

// recordSession records a client that creates a conference with a password and sends a chat message. It stops the
// recorder with the signal end, and returns the files written.
func recordSession(t *testing.T, upstream string, end syscall.Signal, flags ...string) (dir, secrets string) {
	t.Helper()
	at := vacant.Addr(t)
	dir = t.TempDir()
	secrets = filepath.Join(t.TempDir(), "secrets")
	args := []string{"record", "--listen", at, "--upstream", upstream, "--dialect", "ahoy", "--out", filepath.Join(dir, "talk.jsonl"), "--secrets", secrets}
	c, log := program(t, append(args, flags...)...)
	wait(t, "the recorder", func() bool {
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + at + "/")
		if err == nil {
			resp.Body.Close()
		}
		return err == nil
	})
	ann, err := client.Join(t.Context(), client.Config{URL: "ws://" + at + "/"}, client.Ticket{Room: "salon", Name: "Ann", Password: "s3cr3t-word", Create: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := ann.Say(t.Context(), "hello"); err != nil {
		t.Fatal(err)
	}
	c.Signal(end)
	if err := c.Wait(); err != nil && end != syscall.SIGKILL {
		t.Fatalf("%v\n%s", err, log)
	}
	ann.Close()
	return dir, secrets
}

func TestRecordVerbatimChat(t *testing.T) {
	dir, _ := recordSession(t, "ws://"+startNode(t).Dialects["ahoy"], syscall.SIGHUP, "--verbatim-chat")
	if text, err := os.ReadFile(filepath.Join(dir, "talk.jsonl")); err != nil || !strings.Contains(string(text), "hello") {
		t.Errorf("%v\n%s", err, text)
	}
}

// A complete migration: record the old server, run learn against it, and replay against a new one.
func TestRecordLearnReplay(t *testing.T) {
	old, fresh := startNode(t), startNode(t)
	from, to := "ws://"+old.Dialects["ahoy"], "ws://"+fresh.Dialects["ahoy"]
	dir, secrets := recordSession(t, from, syscall.SIGHUP)
	file := filepath.Join(dir, "talk.jsonl")
	text, err := os.ReadFile(file)
	if err != nil || strings.Contains(string(text), "s3cr3t-word") || strings.Contains(string(text), "hello") || !strings.Contains(string(text), "(chat text 1)") {
		t.Fatalf("%v\n%s", err, text)
	}
	if kept, err := os.ReadFile(secrets); err != nil || !strings.Contains(string(kept), "s3cr3t-word") {
		t.Errorf("%v, %s", err, kept)
	}
	contains(t, string(text), `"as":"ann"`, `"memberID":{"$cap":"ann_id"}`, `"msg":{"messageType":`)
	for range 2 {
		contains(t, want(t, exitOK, "learn", dir, "--target", from, "--runs", "1", "--secrets", secrets), "talk.jsonl: after")
	}
	if fileText(t, file+".orig") != string(text) {
		t.Error("the second learn has changed the original")
	}
	junit := filepath.Join(t.TempDir(), "junit.xml")
	contains(t, want(t, exitOK, "replay", dir, "--target", to, "--secrets", secrets, "--junit", junit, "--jobs", "4"), "matches", "talk.jsonl")
	if xml, err := os.ReadFile(junit); err != nil || !strings.Contains(string(xml), `<testsuites tests="1" failures="0"`) {
		t.Errorf("%v\n%s", err, xml)
	}
	contains(t, want(t, exitOK, "replay", file, "--target", to, "--compare", from), "matches")
	changed := strings.Replace(string(text), `"status":200`, `"status":299`, 1)
	if err := os.WriteFile(file, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, want(t, exitFailed, "replay", file, "--target", to), "differs", "changed", "$.status", "299", "1 of 1 transcripts differ")
	known := write(t, "known.jsonl", `{"path":"$.status","reason":"clients ignore it"}`)
	contains(t, want(t, exitOK, "replay", file, "--target", to, "--accept", known), "accepted: clients ignore it")
	var all []struct {
		Same     bool
		Findings []struct{ Kind string }
	}
	_, stdout, _ := dragoman("replay", file, "--target", to, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &all); err != nil || len(all) != 1 || all[0].Same || len(all[0].Findings) != 1 || all[0].Findings[0].Kind != "changed" {
		t.Errorf("%v\n%s", err, stdout)
	}
}

// The transcript is complete on disk even if the recorder is killed.
func TestRecorderKilled(t *testing.T) {
	dir, _ := recordSession(t, "ws://"+startNode(t).Dialects["ahoy"], syscall.SIGKILL)
	contains(t, want(t, exitOK, "replay", dir, "--target", "ws://"+startNode(t).Dialects["ahoy"]), "matches")
}

func TestTranscriptCommandErrors(t *testing.T) {
	empty, file := t.TempDir(), write(t, "x.jsonl", `{"transcript":1,"dialect":"x","title":"t","needs":[]}`)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"replay " + empty + " --target ws://127.0.0.1:1", exitFailed, "no transcript"},
		{"replay " + file + " --target ws://127.0.0.1:1", exitUnreachable, "cannot connect"},
		{"replay " + file + " --target ftp://x", exitUsage, "ftp://x"},
		{"replay " + file + " --target ws://127.0.0.1:1 --tls-min 2", exitUsage, "--tls-min"},
		{"replay " + file + " --target ws://127.0.0.1:1 --set x", exitUsage, "name=value"},
		{"replay " + file + " --target ws://127.0.0.1:1 --accept " + write(t, "a", `{"path":"x"}`), exitFailed, "is required"},
		{"replay " + file + " --target ws://127.0.0.1:1 --secrets " + write(t, "s", `s3cr3t`), exitFailed, "expected JSON objects"},
		{"learn " + file, exitUsage, "--target is missing"},
	} {
		if code, _, stderr := dragoman(strings.Fields(c.args)...); code != c.code || !strings.Contains(stderr, c.says) || strings.Contains(stderr, "s3cr3t") {
			t.Errorf("%s: %d, %s", c.args, code, stderr)
		}
	}
}

// Files that cannot be played do not stop a suite, and all files may have a byte order mark.
func TestSuiteWithBadFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.jsonl": `{"transcript":1,"dialect":"ahoy"}` + "\n" + `{"who":"a","do":"di`,
		"b.jsonl": `{"transcript":1,"dialect":"meeting","room":{"name":"team","settings":{}}}`,
		"c.jsonl": `{"transcript":1,"dialect":"ahoy"}` + "\n" + `{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}`,
		"secrets": `{"password1":"x"}`,
		"accept":  `{"reason":"known","frame":"none"}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("\ufeff"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	junit := filepath.Join(dir, "junit.xml")
	out := want(t, exitFailed, "replay", dir, "--target", "ws://"+startNode(t).Dialects["ahoy"], "--junit", junit,
		"--secrets", filepath.Join(dir, "secrets"), "--accept", filepath.Join(dir, "accept"))
	contains(t, out, "a.jsonl: line 2", "b.jsonl: the meeting needs", "matches")
	xml, _ := os.ReadFile(junit)
	contains(t, string(xml), `<testsuites tests="3" failures="0" errors="2"`)
}
