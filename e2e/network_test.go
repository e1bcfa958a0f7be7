//go:build !race || long

package e2e

import (
	"context"
	"path/filepath"
	"testing"

	"dragoman/config"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/node"
	"dragoman/e2e/stage"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

// TestTranscripts plays this folder's transcripts over the network, with real media.
func TestTranscripts(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			n := node.Start(t, node.Options{})
			replayFile(t, name, n.URL())
		})
	}
}

// TestOverTheNetwork plays the dialects' transcripts against a real node, except those that need a scripted world
// or hours of virtual time. Passing in both places shows that the in-memory world behaves like a real node.
func TestOverTheNetwork(t *testing.T) {
	t.Parallel()
	for dialect, patterns := range map[string][]string{
		"ahoy": {
			"binary", "chat*", "create-*", "description", "destroy", "join-[a-km-z]*", "join", "kick*", "leave", "leave-[ab]*",
			"lock*", "not-joined", "share-listener", "share-unasked", "statistics", "transaction", "unknown", "upgrade",
		},
		"nkmedia": {"chapter-16", "envelope", "fields", "outside", "subscriptions", "users"},
		"spreed": {
			"alive", "bad-input", "chat-across", "chat-group", "chat-private", "chat-states", "conference-refused", "hello",
			"hello-[abet]*", "leave", "left-hard", "pin-again", "rest-config", "rest-rooms", "room-errors", "room-pin", "self", "status",
		},
	} {
		for _, pattern := range patterns {
			files, err := filepath.Glob("../dialects/" + dialect + "/testdata/" + pattern + ".jsonl")
			if err != nil || len(files) == 0 {
				t.Errorf("no transcript %s of %s: %v", pattern, dialect, err)
			}
			for _, name := range files {
				t.Run(dialect+"/"+filepath.Base(name), func(t *testing.T) {
					t.Parallel() // they mostly wait
					n := node.Start(t, node.Options{Config: func(c *config.Config) {
						c.Dialects = []config.Dialect{{Name: dialect, Enabled: true, Listen: "127.0.0.1:0"}}
					}})
					replayFile(t, name, "ws://"+n.Ports().Dialects[dialect])
				})
			}
		}
	}
}

func replayFile(t *testing.T, name, target string) {
	t.Helper()
	script, err := transcript.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	w, err := transport.Remote(target)
	if err != nil {
		t.Fatal(err)
	}
	transcripttest.SetTimeout(script)
	s := stage.New(w)
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := replay.Play(ctx, script, s); err != nil {
		t.Errorf("%s: %v", name, err)
	}
}
