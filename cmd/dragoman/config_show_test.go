package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigShowHidesCredentialsInURLs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dragoman.yaml")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(`
webhooks: [{url: "https://hooks.example.org/s3cret?token=s3cret", secret: "a secret of enough characters"}]
traces: {endpoint: "https://traces.example.org/s3cret"}
dialects:
  - {name: asn, callback: "https://s3cret:s3cret@login.example.org?s3cret", join_url: "https://meet.example.org/join/"}
  - name: livekit
    keys: [{key: app, secret: "a secret of more than enough characters"}]
    webhooks: [{url: "https://app.example.org/s3cret"}]
`)
	for _, format := range []string{"yaml", "json"} {
		text := want(t, exitOK, "config", "show", "--config", file, "-o", format)
		contains(t, text, "https://hooks.example.org/redacted", "https://meet.example.org/join/")
		if strings.Contains(text, "s3cret") {
			t.Errorf("the output contains a secret:\n%s", text)
		}
	}
	write(`traces: {endpoint: "https://traces.example.org/redacted"}`)
	if code, _, _ := dragoman("config", "check", file); code == exitOK {
		t.Error("a redacted URL is accepted")
	}
}
