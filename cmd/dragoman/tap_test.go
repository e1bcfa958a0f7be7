//go:build long && !race

package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/driver"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// TestCheckReleaseAgainstMeeting runs the commands of docs/transcripts.md, with a cluster as the site.
func TestCheckReleaseAgainstMeeting(t *testing.T) {
	page, err := os.ReadFile("../../docs/transcripts.md")
	if err != nil {
		t.Fatal(err)
	}
	site := testnode.Cluster(t, 2, func(c *config.Config) { c.Transcripts.Dir = t.TempDir() })
	candidate := testnode.Start(t, testnode.Options{})
	_, section, _ := strings.Cut(string(page), "## Record and replay a meeting")
	section = strings.NewReplacer("https://meet.example.org", site[0].URL(), "https://test.example.org", candidate.URL()).Replace(section)
	section, _, _ = strings.Cut(section, "\n#")
	var commands [][]string
	for line := range strings.Lines(section) {
		if args, ok := strings.CutPrefix(line, "dragoman "); ok {
			commands = append(commands, strings.Fields(args))
		}
	}
	if len(commands) != 3 {
		t.Fatalf("the guide has the commands %q", commands)
	}
	t.Chdir(t.TempDir())
	t.Setenv("DRAGOMAN_ADMIN_URL", site[0].Admin())
	want(t, 0, "room", "create", "team")

	output, writer := io.Pipe()
	defer output.Close()
	go func() {
		defer writer.Close()
		run(commands[0], writer, writer)
	}()
	lines := bufio.NewScanner(output)
	awaitLine := func(text string) {
		t.Helper()
		if !lines.Scan() || !strings.Contains(lines.Text(), text) {
			t.Fatalf("tap prints %q, want %q", lines.Text(), text)
		}
	}
	awaitLine("recording room team")
	holdMixedMeeting(t, site, func() { awaitLine("the meeting has started") })
	awaitLine("wrote team.jsonl")
	if text, err := os.ReadFile("team.jsonl"); err != nil || strings.Contains(string(text), "hello from") {
		t.Errorf("the transcript has chat texts, or cannot be read: %v", err)
	}

	contains(t, want(t, 1, "replay", "team.jsonl", "--target", site[0].URL()), `an empty room like "team"`, "--create-room")
	want(t, 0, commands[1]...)
	contains(t, want(t, 0, "replay", "team.jsonl", "--target", site[0].URL(), "--target", site[1].URL(), "--create-room"), "matches")
	t.Setenv("DRAGOMAN_ADMIN_URL", candidate.Admin())
	contains(t, want(t, 0, commands[2]...), "matches")
	if rooms := want(t, 0, "room", "list"); strings.Contains(rooms, "replay-") {
		t.Errorf("the replay has left its room:\n%s", rooms)
	}
}

// holdMixedMeeting lets an Ahoy, a Spreed and a k3k client join, chat and leave.
func holdMixedMeeting(t *testing.T, nodes []*testnode.Node, meanwhile func()) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var clients []driver.Driver
	for i, dialect := range []string{"ahoy", "spreed", "k3k"} {
		d, _ := driver.Lookup(dialect)
		addr, path := nodes[i%len(nodes)].Place(dialect)
		c := d.New(driver.Options{Addr: addr, Path: path, Name: "User of " + dialect, Media: synth.Config{Sparse: true}})
		defer c.Close()
		must(c.Join(ctx, "team", bridge.NoRole))
		must(c.Say(ctx, "", "hello from "+dialect))
		for _, other := range clients {
			must(other.Saw(ctx, driver.Sight{What: driver.Said, Text: "hello from " + dialect}))
		}
		clients = append(clients, c)
	}
	meanwhile()
	for _, c := range clients {
		must(c.Leave(ctx))
	}
}
