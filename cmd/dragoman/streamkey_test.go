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

func TestPairedStreamKey(t *testing.T) {
	t.Setenv("DRAGOMAN_ADMIN_URL", startNode(t).Admin)
	fields := strings.Fields(want(t, exitOK, "stream-key", "create", "hall"))
	encoder, secret := fields[1], fields[len(fields)-1]
	projector := strings.Fields(want(t, exitOK, "stream-key", "create", "hall", "--play", "--paired-with", encoder))[1]
	contains(t, want(t, exitOK, "stream-key", "list"), "play, paired with "+encoder)

	contains(t, want(t, exitFailed, "stream-key", "create", "hall", "--paired-with", encoder), "only a key for playing")
	contains(t, want(t, exitFailed, "stream-key", "create", "other", "--play", "--paired-with", encoder), "no key for publishing")
	contains(t, want(t, exitFailed, "stream-key", "create", "hall", "--play", "--paired-with", projector), "no key for publishing")
	refusal := want(t, exitFailed, "stream-key", "create", "hall", "--play", "--paired-with", secret)
	if contains(t, refusal, "give the ID"); strings.Contains(refusal, secret) {
		t.Errorf("the error has the encoder's secret: %s", refusal)
	}
}
