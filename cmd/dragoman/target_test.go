package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeSite writes a configuration with a read-only key and the hash of the admin.key beside it.
func writeSite(t *testing.T, listen, more string) string {
	t.Helper()
	const format = "admin: {listen: %q, keys: [{name: monitor, key: a-key-that-may-only-read, read_only: true}, {name: ops, hash: %x}]}\n%s"
	file := write(t, "dragoman.yaml", fmt.Sprintf(format, listen, sha256.Sum256([]byte(operatorKey)), more))
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "admin.key"), []byte(operatorKey+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCommandsFindTheNodeByItsConfiguration(t *testing.T) {
	listen := startWithRooms(t, t.TempDir(), "[{name: board}]").Ports().Admin
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("another server got a key")
		}
		fmt.Fprint(w, `{"rooms": [{"id": "elsewhere"}]}`)
	}))
	defer other.Close()
	t.Setenv("DRAGOMAN_ADMIN_KEY", "")
	t.Setenv("DRAGOMAN_ADMIN_URL", other.URL)
	file := writeSite(t, listen, "")

	contains(t, want(t, exitOK, "room", "list", "-c", file), "board")
	invalid := writeSite(t, listen, "log: {unknown: key}")
	contains(t, want(t, exitConfig, "room", "list", "-c", invalid), "log.unknown", "pass --url http://"+listen)
	contains(t, want(t, exitOK, "room", "list", "-c", invalid, "--url", listen), "board")
	contains(t, want(t, exitOK, "room", "list", "-c", file, "--url", other.URL), "elsewhere")
	contains(t, want(t, exitNotFound, "room", "list", "-c", "missing.yaml"), "missing.yaml")
	want(t, exitRefused, "room", "list", "-c", file, "--key-file", write(t, "key", "another-key"))

	for _, name := range []string{"missing.yaml", file} {
		t.Setenv("DRAGOMAN_CONFIG", name)
		contains(t, want(t, exitOK, "room", "list"), "elsewhere")
	}
	contains(t, want(t, exitOK, "room", "list", "--url", listen), "board")
	t.Setenv("DRAGOMAN_CONFIG", writeSite(t, strings.TrimPrefix(listen, "127.0.0.1"), ""))
	contains(t, want(t, exitOK, "room", "list", "--url", listen), "board")
}
