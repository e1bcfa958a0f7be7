//go:build unix

package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

// enterService sets the variables of a systemd service whose main process is the test.
func enterService(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp("", "") //nolint:usetesting // the path of a socket is limited to about 100 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	t.Setenv("RUNTIME_DIRECTORY", dir)
	t.Setenv("NOTIFY_SOCKET", filepath.Join(dir, "notify"))
	t.Setenv("MAINPID", strconv.Itoa(os.Getpid()))
}

func TestServiceReloadReportsTheResult(t *testing.T) {
	contains(t, want(t, exitUsage, "node", "reload", "--systemd"), "systemctl reload")
	enterService(t)
	ctx, stop := context.WithCancel(t.Context())
	var server sync.WaitGroup
	defer server.Wait()
	defer stop()
	results, l := make(chan error, 3), listenForReloads(ctx, slog.New(slog.DiscardHandler))
	server.Go(func() { serveReloads(ctx, l, func() error { return <-results }) })
	results <- bridge.Errorf(bridge.BadRequest, "unknown key")
	results <- errors.New("no cluster key")
	results <- nil
	contains(t, want(t, exitFailed, "node", "reload", "--systemd"), "unknown key")
	contains(t, want(t, exitFailed, "node", "reload", "--systemd"), "no cluster key")
	if out := want(t, exitOK, "node", "reload", "--systemd"); out != "" {
		t.Errorf("the journal would show %q as an error", out)
	}
}

func TestServiceReloadFailsWithoutSocket(t *testing.T) {
	enterService(t)
	contains(t, want(t, exitNotFound, "node", "reload", "--systemd"), "cannot request the reload")
}

func TestServiceStatusNamesAnInvalidConfiguration(t *testing.T) {
	enterService(t)
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: os.Getenv("NOTIFY_SOCKET")})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	want(t, exitConfig, "serve", "--config", write(t, "dragoman.yaml", "log: {levl: debug}\nhttp: {lisen: ':80'}\n"))
	status := make([]byte, 4096)
	systemd.SetReadDeadline(time.Now().Add(testkit.Timeout))
	n, _ := systemd.Read(status)
	contains(t, string(status[:n]), "STATUS=", "log.levl", "http.lisen")

	// The unit would retry any other exit code.
	for _, text := range []string{"languages: [en", "lobby: {title: 'School}", "log: {}\n---\nlog: {}"} {
		want(t, exitConfig, "serve", "--config", write(t, "dragoman.yaml", text))
	}
}
