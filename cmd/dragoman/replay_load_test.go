package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const createsConference = `{"transcript":1,"dialect":"ahoy"}
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_CREATE_request","conferenceID":"team","transactionID":"1"}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_CREATE_response","transactionID":"1","status":200,"$rest":true}}`

func TestReplayCopies(t *testing.T) {
	file, target := write(t, "a.jsonl", createsConference), "ws://"+startNode(t).Dialects["ahoy"]
	code, out, _ := dragoman("replay", file, "--target", target, "--copies", "3", "--ramp", "0", "-o", "json")
	var r struct {
		Matched int
		Timings []struct{ Count int }
	}
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != exitOK || r.Matched != 3 || len(r.Timings) != 1 || r.Timings[0].Count != 3 {
		t.Errorf("exit code %d, %v:\n%s", code, err, out)
	}

	differs, junit := write(t, "b.jsonl", strings.Replace(createsConference, `"status":200`, `"status":201,"x":"\u001b[2J"`, 1)), filepath.Join(t.TempDir(), "load.xml")
	out = want(t, exitFailed, "replay", differs, "--target", target, "--copies", "2", "--junit", junit)
	contains(t, out, "2 × line 4 a: changed", "want 201, got 200", "2 of 2 copies failed")
	if strings.Contains(out, "\x1b") {
		t.Errorf("the report has a control character: %q", out)
	}
	xml, _ := os.ReadFile(junit)
	contains(t, string(xml), `<testsuites tests="1" failures="1"`, "(2 of 2 copies)")

	for text, flags := range map[string][]string{
		"need --copies":      {"--no-media"},
		"invalid --copies 0": {"--copies", "0"},
		"invalid --ramp":     {"--copies", "2", "--ramp", "-1s"},
		"one transcript":     {"--copies", "2", differs},
		"with --compare":     {"--copies", "2", "--compare", target},
		"with --jobs":        {"--copies", "2", "--jobs", "2"},
		"would share":        {"--copies", "2", "--set", "made1=team"},
	} {
		contains(t, want(t, exitUsage, append([]string{"replay", file, "--target", target}, flags...)...), text)
	}
}

// Every form of the report says what a match has left out.
func TestReplayCopiesReportOmissions(t *testing.T) {
	file, target := write(t, "a.jsonl", strings.Replace(createsConference, `"status":200`, `"status":201`, 1)), "ws://"+startNode(t).Dialects["ahoy"]
	accept := write(t, "accept.jsonl", `{"dialect":"ahoy","frame":"CONFERENCE_CREATE_response","kind":"changed","reason":"known"}`)
	junit, page := filepath.Join(t.TempDir(), "load.xml"), filepath.Join(t.TempDir(), "load.html")
	out := want(t, exitOK, "replay", file, "--target", target, "--copies", "2", "--no-media", "--accept", accept, "--junit", junit, "--html", page)
	contains(t, out, "2 of 2 copies match", "without media: 0 of 3 steps", "accepted differences: 2")
	for _, name := range []string{junit, page} {
		text, _ := os.ReadFile(name)
		contains(t, string(text), "without media, 0 of 3 steps not checked")
	}
}
