package main

import (
	"strings"
	"testing"
)

func TestRecorderCommands(t *testing.T) {
	t.Setenv("DRAGOMAN_ADMIN_URL", startNode(t).Admin)
	want(t, exitNotFound, "recorder", "start", "demo")
	want(t, exitOK, "room", "create", "demo")
	contains(t, want(t, exitFailed, "recorder", "start", "demo", "--path", "../x"), `must not contain ".."`)
	want(t, exitUsage, "recorder", "start", "demo", "--participant", "Ann")
	id := strings.TrimSpace(want(t, exitOK, "recorder", "start", "demo", "--audio-only"))
	link := strings.TrimSpace(want(t, exitOK, "recorder", "link", id, "--valid-for", "1h"))
	contains(t, link, "/recordings/"+id+"/#key=")
	contains(t, want(t, exitFailed, "recorder", "link", id, "--valid-for", "0"), "positive duration")
	contains(t, want(t, exitFailed, "recorder", "link", id, "--revoke", ""), "key is missing")
	want(t, exitNotFound, "recorder", "link", id, "--revoke", link[:len(link)-4])
	want(t, exitOK, "recorder", "link", id, "--revoke", link)
	want(t, exitOK, "recorder", "link", id, "--revoke", "all")
	want(t, exitOK, "recorder", "pause", id)
	contains(t, want(t, exitOK, "recorder", "list", "demo"), id, "paused")
	contains(t, want(t, exitOK, "recorder", "show", id, "-o", "json"), ".ogg")
	contains(t, want(t, exitFailed, "recorder", "download", id), "no files")
	contains(t, want(t, exitFailed, "recorder", "delete", id), "has not finished")
	contains(t, want(t, exitFailed, "recorder", "retry", id), "still being captured")
	want(t, exitOK, "recorder", "stop", "demo")
	contains(t, want(t, exitFailed, "recorder", "stop", id), "already ended")
	want(t, exitNotFound, "recorder", "stop", "demo")
}
