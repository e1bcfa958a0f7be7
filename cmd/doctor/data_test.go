package doctor

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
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
	c := &checkup{cfg: loopbackConfig(t)}
	run := func() string {
		_, err := serve.RawListeners(c.cfg)
		return fmt.Sprint(errors.Join(err, serve.Check(c.cfg)), checkClients(t.Context(), c), checkData(t.Context(), c), checkStore(t.Context(), c))
	}
	contains(t, run(), "<nil>", "the node creates it", "the database is empty", "only from inside")
	if _, err := os.Stat(c.cfg.DataDir); err == nil {
		t.Fatal("the checks created the data directory")
	}
	if err := startNode(t, c.cfg, serve.Options{}).Close(); err != nil {
		t.Fatal(err)
	}
	before := fingerprint(t, c.cfg.DataDir)
	contains(t, run(), "is writable", "store ok the database is reachable")
	c.running = true // with another store
	contains(t, run(), "store ok")
	if after := fingerprint(t, c.cfg.DataDir); after != before {
		t.Errorf("the data directory changed from\n%s\nto\n%s", before, after)
	}
	if err := os.WriteFile(filepath.Join(c.cfg.DataDir, "identity.key"), make([]byte, 32), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, run(), "store fail", "identity.key")
}

func TestStoreIsNotMigrated(t *testing.T) {
	c, file := &checkup{cfg: loopbackConfig(t), running: true}, write(t, "dragoman.db", "")
	c.cfg.DataDir = filepath.Dir(file)
	c.cfg.Store.Key = "a key of enough bytes"
	for range 2 {
		contains(t, fmt.Sprint(checkStore(t.Context(), c)), "the database is empty")
	}
}

func TestStartFailureFails(t *testing.T) {
	c, invalid := &checkup{cfg: loopbackConfig(t)}, write(t, "cert.pem", "not PEM")
	c.cfg.Media.TURN.TLS, c.cfg.Media.TURN.CertFile, c.cfg.Media.TURN.KeyFile = "127.0.0.1:0", invalid, invalid
	contains(t, fmt.Sprint(checkClients(t.Context(), c)), "fail the node cannot start", "TLS certificate")
	c.running = true
	contains(t, fmt.Sprint(checkClients(t.Context(), c)), "fail the node cannot start", "media.turn.cert_file")
	c.cfg = loopbackConfig(t)
	c.cfg.TLS.Mode, c.cfg.TLS.ACME.Names, c.cfg.TLS.ACME.CAFile = "acme", []string{"meet.example.org"}, invalid
	contains(t, fmt.Sprint(checkClients(t.Context(), c)), "fail the node cannot start", "tls.acme.ca_file")
	s := cluster.Settings{Node: "a"}
	s.Link.CertFile, s.Link.PrivateKeyFile, s.Link.CAFile = invalid, invalid, invalid
	contains(t, fmt.Sprint(checkLinkIdentity(s, time.Time{})), "cluster.link.cert_file fail")
}

func TestOutdatedConfiguration(t *testing.T) {
	const key = "the admin key of this test"
	c := loopbackConfig(t)
	c.Admin.Keys = []config.AdminKey{{Name: "ops", Hash: fmt.Sprintf("%x", sha256.Sum256([]byte(key))), ReadOnly: true}}
	var file atomic.Pointer[config.Config]
	file.Store(&c)
	s := startNode(t, c, serve.Options{Read: func() (config.Config, error) {
		if now := file.Load(); now != nil {
			return *now, nil
		}
		return config.Config{}, errors.New("invalid")
	}})
	p := &checkup{running: true, admin: "http://" + s.Ports().Admin}
	check := func() string { return fmt.Sprint(checkPending(t.Context(), p)) }
	p.adminKey = FindAdminKey(c.Admin.Keys, write(t, "admin.key", "the key of another node"))
	contains(t, check(), "warn not compared", "needs a key", "--key-file")
	p.adminKey = FindAdminKey(c.Admin.Keys, write(t, "admin.key", key+"\n"))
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
		c := &checkup{}
		c.cfg.Dialects = []config.Dialect{{Name: "asn", Enabled: true, Settings: map[string]any{"user_file": write(t, "users", text)}}}
		if found := checkUserFiles(t.Context(), c); len(found) != want {
			t.Errorf("%q: got %v, want %d findings", text, found, want)
		}
	}
}

func TestDirectories(t *testing.T) {
	c, file := &checkup{cfg: loopbackConfig(t)}, write(t, "file", "")
	c.cfg.Transcripts.Dir = file
	contains(t, fmt.Sprint(checkTranscriptDir(t.Context(), c)), "transcripts.dir warn", "is not a directory")
	c.cfg.Transcripts.Rooms = []string{"daily"}
	contains(t, fmt.Sprint(checkTranscriptDir(t.Context(), c)), "transcripts.dir fail")
	c.cfg.Store.URL = bridge.Secret("sqlite:" + filepath.Join(file, "below", "store.db"))
	contains(t, fmt.Sprint(checkData(t.Context(), c)), "store.url fail", "is not a directory")
}

func TestListenAdvice(t *testing.T) {
	contains(t, listenAdvice("http.listen", syscall.EACCES), "CAP_NET_BIND_SERVICE")
	contains(t, listenAdvice("media.udp", syscall.EADDRNOTAVAIL), "an address of this host")
}

func TestRestoreIsAdvisedOnlyForACorruptStore(t *testing.T) {
	c := &checkup{cfg: loopbackConfig(t)}
	c.cfg.DataDir, c.cfg.Store.Key = filepath.Dir(write(t, "dragoman.db", strings.Repeat("not SQLite", 100))), "a key of enough bytes"
	contains(t, fmt.Sprint(checkStore(t.Context(), c)), "is corrupt", "store restore")
	for _, err := range []error{syscall.ENOSPC, syscall.EACCES, errors.New("the schema is too new")} {
		if f := describeStore("dragoman.db", err); f.Grade == "ok" || strings.Contains(f.Advice, "restore") {
			t.Errorf("%v: %v", err, f)
		}
	}
}

func TestAdviceFollowsTheConfiguration(t *testing.T) {
	c := &checkup{cfg: loopbackConfig(t)}
	if found := checkDependencies(t.Context(), c); len(found) > 0 {
		t.Errorf("k3k is disabled: %v", found)
	}
	c.cfg.HTTP.AllowFrom = []string{"10.0.0.0/8"}
	e := endpoint{"dialects.ahoy.hosts", url.URL{Scheme: "https", Host: "uc.example.org"}, true}
	contains(t, e.describeFailure(c, errOtherServer).Advice, "add uc.example.org to the reverse proxy's server names", "http.allow_from")
}

func TestDatabaseLatency(t *testing.T) {
	for took, want := range map[time.Duration]string{time.Millisecond: "ok", 100 * time.Millisecond: "ok", 101 * time.Millisecond: "warn"} {
		if f := describeRoundTrip(took, nil); f.Grade != want {
			t.Errorf("%s: %+v, want %s", took, f, want)
		}
	}
}
