package serve

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/e2e/testkit"
)

// countingLog is a log that tests can search.
type countingLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *countingLog) Write(data []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(data)
}

func (b *countingLog) count(what string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), what)
}

// startLogged starts a server and returns its log.
func startLogged(t *testing.T, c config.Config) (*Server, *countingLog) {
	t.Helper()
	log := &countingLog{}
	s, err := New(c, Options{Version: "test", Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s, log
}

// A full disk is detected before a write fails.
func TestDiskWithoutSpace(t *testing.T) {
	db := &database{file: "/proc/dragoman.db"} // /proc reports no free space
	if err := db.checkHealth(t.Context(), false); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("%v", err)
	}
}

// Liveness checks leave nothing in the log.
func TestHeartbeatsAreNotLogged(t *testing.T) {
	s, log := startLogged(t, free())
	for range 3 {
		if status, _ := get(t, "http://"+s.Ports().Admin+"/livez"); status != 200 {
			t.Fatal(status)
		}
	}
	join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ann").Close()
	wait(t, "a room is logged", func() bool { return log.count("room=demo") > 0 })
	if n := log.count("heartbeat"); n != 0 {
		t.Errorf("%d lines", n)
	}
}

func TestBodyTimeout(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.HTTP.BodyTimeout = 100 * time.Millisecond
		s := start(t, c)
		for _, at := range []string{s.Ports().HTTP, s.Ports().Admin} {
			conn, err := dialOf(t)(t.Context(), "tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := io.WriteString(conn, "POST /k3k/v1/names HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{"); err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(testkit.Timeout))
			if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s: the connection stays open: %v", at, err)
			}
		}
	})
}
