//go:build long && !race

package main

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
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

// TestRelease tests the program in the Debian package.
func TestRelease(t *testing.T) {
	name := unpackPackage(t)
	t.Run("service", func(t *testing.T) { testAsService(t, name) })
	t.Run("installed", func(t *testing.T) { testInstall(t, name) })
	t.Run("page", func(t *testing.T) { followGuide(t, name) })
}

// awaitNotifications reads sd_notify messages until all the given strings have appeared.
func awaitNotifications(t *testing.T, c *net.UnixConn, until ...string) {
	t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(testkit.Timeout)); err != nil {
		t.Fatal(err)
	}
	missing := append([]string(nil), until...)
	for buf := make([]byte, 4096); len(missing) > 0; {
		n, err := c.Read(buf)
		if err != nil {
			t.Fatalf("systemd did not receive %q: %v", missing, err)
		}
		var rest []string
		for _, m := range missing {
			if !strings.Contains(string(buf[:n]), m) {
				rest = append(rest, m)
			}
		}
		missing = rest
	}
}

// testAsService runs the program in an otherwise empty chroot. It checks the readiness, watchdog and stop
// notifications to systemd, and configuration reloads.
func testAsService(t *testing.T, name string) {
	t.Helper()
	root := t.TempDir()
	if err := os.Link(name, filepath.Join(root, "dragoman")); err != nil {
		t.Fatal(err)
	}
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(root, "notify"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	configure := func(more string) {
		t.Helper()
		text := "http: {listen: '127.0.0.1:0'}\nmedia: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0'}\nadmin: {listen: '127.0.0.1:0', keys: [{name: ops, key: a-key-that-may-do-everything}]}\n" + more
		if err := os.WriteFile(filepath.Join(root, "c.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure("")
	c := exec.CommandContext(t.Context(), "/dragoman", "serve", "--config", "/c.yaml", "--ports-file", "/ports.json")
	c.Dir, c.Env = "/", []string{"NOTIFY_SOCKET=/notify", "WATCHDOG_USEC=3000000"}
	c.SysProcAttr = &syscall.SysProcAttr{Chroot: root}
	if id := os.Getuid(); id != 0 { // an unprivileged chroot needs a user namespace
		c.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		c.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: id, Size: 1}}
	}
	p := testnode.Launch(t, c)
	awaitNotifications(t, systemd, "READY=1", "WATCHDOG=1")
	t.Setenv("DRAGOMAN_ADMIN_URL", p.AwaitPorts(filepath.Join(root, "ports.json")).Admin)
	t.Setenv("DRAGOMAN_ADMIN_KEY", "a-key-that-may-do-everything")
	want(t, exitOK, "healthcheck", "--ready")

	configure("log: {level: debug}\nrooms: [{name: daily}]\ndata_dir: /elsewhere\n")
	contains(t, want(t, exitOK, "node", "reload"), "applied           log.level", "applied           rooms", "needs a restart   data_dir")
	contains(t, want(t, exitOK, "room", "list"), "daily")
	configure("log: {level: loud}\n")
	contains(t, want(t, exitFailed, "node", "reload"), "keeping the previous one", `/c.yaml:4: log.level: "loud"`)
	configure("rooms: [{name: weekly}]\n")
	p.Signal(syscall.SIGHUP)
	wait(t, "the room of the new configuration", func() bool {
		text := want(t, exitOK, "room", "list")
		return strings.Contains(text, "weekly") && !strings.Contains(text, "daily")
	})
	p.Signal(syscall.SIGTERM)
	awaitNotifications(t, systemd, "STOPPING=1", "EXTEND_TIMEOUT_USEC=187")
	if err := p.Wait(); err != nil {
		t.Error(err)
	}
}

// testInstall checks the files of "make install", as far as this host's tools allow.
func testInstall(t *testing.T, name string) {
	t.Helper()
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
