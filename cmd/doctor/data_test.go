package doctor

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/cluster"
	"dragoman/cmd/serve"
	"dragoman/config"
)

// loopbackConfig returns a configuration with free ports and a data directory that does not exist yet.
func loopbackConfig(t *testing.T) config.Config {
	t.Helper()
	const free = "127.0.0.1:0"
	c := config.Default()
	c.HTTP.Listen, c.Admin.Listen, c.Media.UDP, c.Media.TCP = free, free, free, free
	c.DataDir, c.Dialects = filepath.Join(t.TempDir(), "data"), []config.Dialect{{Name: "ahoy", Enabled: true}}
	return c
}

func startNode(t *testing.T, c config.Config, o serve.Options) *serve.Server {
	t.Helper()
	s, err := serve.New(c, o)
	if err == nil {
		err = s.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// fingerprint describes a directory's modification time and its files.
func fingerprint(t *testing.T, dir string) string {
	t.Helper()
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	text := info.ModTime().String()
	names, _ := filepath.Glob(dir + "/*")
	for _, name := range names {
		data, _ := os.ReadFile(name)
		text += fmt.Sprintf("\n%s %x", name, sha256.Sum256(data))
	}
	return text
}

func TestChecksWriteNothing(t *testing.T) {
	p := &checkup{cfg: loopbackConfig(t)}
	run := func() string {
		_, err := serve.RawListeners(p.cfg)
		return fmt.Sprint(errors.Join(err, serve.Check(p.cfg)), checkClients(t.Context(), p), checkData(t.Context(), p), checkStore(t.Context(), p))
	}
	contains(t, run(), "<nil>", "is created at the first start", "the database is empty", "only from inside")
	if _, err := os.Stat(p.cfg.DataDir); err == nil {
		t.Fatal("the checks created the data directory")
	}
	if err := startNode(t, p.cfg, serve.Options{}).Close(); err != nil {
		t.Fatal(err)
	}
	before := fingerprint(t, p.cfg.DataDir)
	contains(t, run(), "is writable", "store ok the database is reachable")
	if after := fingerprint(t, p.cfg.DataDir); after != before {
		t.Errorf("the data directory changed from\n%s\nto\n%s", before, after)
	}
	if err := os.WriteFile(filepath.Join(p.cfg.DataDir, "identity.key"), make([]byte, 32), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, run(), "store fail", "identity.key")
}

func TestStoreIsNotMigrated(t *testing.T) {
	p, file := &checkup{cfg: loopbackConfig(t), running: true}, write(t, "dragoman.db", "")
	p.cfg.DataDir = filepath.Dir(file)
	p.cfg.Store.Key = "a key of enough bytes"
	for range 2 {
		contains(t, fmt.Sprint(checkStore(t.Context(), p)), "the database is empty")
	}
}

func TestStartFailureFails(t *testing.T) {
	p, invalid := &checkup{cfg: loopbackConfig(t)}, write(t, "cert.pem", "not PEM")
	p.cfg.Media.TURN.TLS, p.cfg.Media.TURN.CertFile, p.cfg.Media.TURN.KeyFile = "127.0.0.1:0", invalid, invalid
	contains(t, fmt.Sprint(checkClients(t.Context(), p)), "fail the node cannot start", "TLS certificate")
	s := cluster.Settings{Node: "a"}
	s.Link.CertFile, s.Link.PrivateKeyFile, s.Link.CAFile = invalid, invalid, invalid
	contains(t, fmt.Sprint(checkLinkIdentity(s)), "cluster.link.cert_file fail")
}

func TestOutdatedConfiguration(t *testing.T) {
	c := loopbackConfig(t)
	var file atomic.Pointer[config.Config]
	file.Store(&c)
	s := startNode(t, c, serve.Options{Read: func() (config.Config, error) {
		if now := file.Load(); now != nil {
			return *now, nil
		}
		return config.Config{}, errors.New("invalid")
	}})
	check := func() string {
		return fmt.Sprint(checkPending(t.Context(), &checkup{running: true, admin: "http://" + s.Ports().Admin}))
	}
	contains(t, check(), "ok is up to date")
	changed := c
	changed.Log.Level, changed.Lobby.Rooms = "debug", !c.Lobby.Rooms
	file.Store(&changed)
	contains(t, check(), `log.level run "dragoman node reload"`, "lobby.rooms restart the node")
	if _, err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if text := check(); strings.Contains(text, "log.level") || !strings.Contains(text, "lobby.rooms") {
		t.Errorf("after a reload: %s", text)
	}
	file.Store(nil)
	contains(t, check(), "fail", "a restart would fail")
}

func TestEmptyUserFile(t *testing.T) {
	for text, want := range map[string]int{"": 1, "\ufeff# a comment\r\n\r\n": 1, "# a comment\nann:hash\n": 0} {
		p := &checkup{}
		p.cfg.Dialects = []config.Dialect{{Name: "asn", Enabled: true, Settings: map[string]any{"user_file": write(t, "users", text)}}}
		if found := checkUserFiles(t.Context(), p); len(found) != want {
			t.Errorf("%q: got %v, want %d findings", text, found, want)
		}
	}
}
