//go:build long && !race

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// unpackPackage builds the Debian package, and returns the path of its program. An installation would change the host.
func unpackPackage(t *testing.T) string {
	t.Helper()
	const script = `make -C ../.. package ARCHES="$1" PACKAGES="$2" MAINTAINER="Test <test@example.org>" && dpkg-deb -x "$2"/*.deb "$2"`
	root := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", runtime.GOARCH, root).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(root, "usr/bin/dragoman")
}

// TestInstall checks the files of "make install", as far as this host's tools allow. e2e/installed runs the package.
func TestInstall(t *testing.T) {
	name := unpackPackage(t)
	root := t.TempDir()
	install := exec.Command("make", "-C", "../..", "install", "BINARY="+name, "DESTDIR="+root, "PREFIX=/usr")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	at := func(name string) string { return filepath.Join(root, "usr", name) }
	for name, says := range map[string]string{
		"share/man/man1/dragoman-room-kick.1":           "Kick a participant",
		"share/man/man5/dragoman.yaml.5":                "http.listen",
		"share/bash-completion/completions/dragoman":    "dragoman",
		"share/zsh/site-functions/_dragoman":            "dragoman",
		"share/fish/vendor_completions.d/dragoman.fish": "dragoman",
		"share/doc/dragoman/dragoman.yaml":              "# The shared listener",
		"share/doc/dragoman/nginx.conf":                 "proxy_pass",
		"share/doc/dragoman/LICENSE":                    "Apache License",
		"share/doc/dragoman/docs/install.md":            "# Install",
		"share/doc/dragoman/docs/reference/network.md":  "## Media on port 443",
		"share/doc/dragoman/THIRD-PARTY-NOTICES":        "github.com/pion/webrtc/v4@",
		"lib/sysusers.d/dragoman.conf":                  "u dragoman",
	} {
		text, err := os.ReadFile(at(name))
		if err != nil || !strings.Contains(string(text), says) {
			t.Errorf("%s: no %q: %v", name, says, err)
		}
	}
	contains(t, want(t, exitOK, "config", "check", at("share/doc/dragoman/dragoman.yaml")), "is valid")
	if out, err := exec.Command(at("bin/dragoman"), "--version").Output(); err != nil || !strings.HasPrefix(string(out), "dragoman version ") {
		t.Errorf("%s, %v", out, err)
	}

	text, err := os.ReadFile(at("lib/systemd/system/dragoman.service"))
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(text), "\nType=notify") // or the doctor warns about drain.timeout
	unit := write(t, "dragoman.service", strings.ReplaceAll(string(text), "/usr/bin/dragoman", at("bin/dragoman")))
	if _, err := exec.LookPath("systemd-analyze"); errors.Is(err, exec.ErrNotFound) {
		t.Fatal("systemd-analyze not found: install Debian's package systemd")
	}
	for _, look := range [][]string{{"verify", "--man=no", unit}, {"security", "--offline=true", "--threshold=25", unit}} {
		if out, err := exec.Command("systemd-analyze", look...).CombinedOutput(); err != nil {
			t.Errorf("systemd-analyze %s: %v\n%s", look[0], err, out)
		}
	}
}
