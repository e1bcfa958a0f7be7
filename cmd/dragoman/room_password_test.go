package main

import (
	"strings"
	"testing"
)

func TestRoomCommandsShowPasswordGaps(t *testing.T) {
	url, file := "--url="+startNode(t).Admin, write(t, "pw", "sesame\n")
	for flag, status := range map[string]string{
		"password-file":           "yes",
		"speaker-password-file":   "listeners need no password",
		"listener-password-file":  "joining needs no password",
		"moderator-password-file": "only moderators need a password",
	} {
		created := want(t, exitOK, "room", "create", "team", "--"+flag+"="+file, url)
		contains(t, created, status)
		contains(t, want(t, exitOK, "room", "list", url), status)
		inJSON := strings.Contains(want(t, exitOK, "room", "list", "-o", "json", url), `"password_gap": "`+status)
		if open := status != "yes"; inJSON != open || strings.Contains(created, "warning:") != open {
			t.Errorf("--%s: password_gap: %v, output:\n%s", flag, inJSON, created)
		}
		want(t, exitOK, "room", "close", "team", url)
		wait(t, "the room to close", func() bool { return !strings.Contains(want(t, exitOK, "room", "list", url), "team") })
		contains(t, want(t, exitUsage, "room", "create", "team", "--"+flag+"=", url), "is empty")
	}
	contains(t, want(t, exitFailed, "room", "create", "x", "--password-file="+file, "--moderator-password-file="+file, url), "everyone would be a moderator")
}

func TestConfigCheckWarns(t *testing.T) {
	file := write(t, "dragoman.yaml", "rooms:\n  - name: team\n    title: Room #1\n    secrets: {speaker: sesame}\n")
	contains(t, want(t, exitOK, "config", "check", file), ":3: rooms[0].title: ", `room "team": listeners need no password`, "see the warnings")
	for _, section := range []string{"livekit, keys: [{key: a, secret: !sesame }]", "asn, callback_secret: &sesame ", "spreed, users: {secret: ~}"} {
		contains(t, want(t, exitConfig, "config", "check", write(t, "dragoman.yaml", "dialects: [{name: "+section+"}]")), "quotes")
	}
}
