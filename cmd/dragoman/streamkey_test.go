package main

import (
	"strings"
	"testing"
)

func TestStreamKeyCommands(t *testing.T) {
	t.Setenv("DRAGOMAN_ADMIN_URL", startNode(t).Admin)
	want(t, exitUsage, "stream-key", "create", "demo", "-o", "xml")
	contains(t, want(t, exitFailed, "stream-key", "create", "demo", "--play", "--screen"), "only to a key for publishing")
	created := want(t, exitOK, "stream-key", "create", "demo", "--play", "--name", "Foyer", "--valid-for", "1h")
	contains(t, created, "/whep/demo")
	fields := strings.Fields(created)
	id, key := fields[1], fields[len(fields)-1]
	list := want(t, exitOK, "stream-key", "list")
	if contains(t, list, id, "Foyer", "play"); strings.Count(list, "demo") != 1 || strings.Contains(list, key) {
		t.Errorf("the list should have one key, without its secret:\n%s", list)
	}
	want(t, exitOK, "stream-key", "delete", id)
	want(t, exitNotFound, "stream-key", "delete", id)
}
