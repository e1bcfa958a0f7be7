//go:build long

package store_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/bridge/store/pgtest"
)

// failoverSite is a primary that accepts only TLS, and its standby. The database's user has no privileges.
type failoverSite struct {
	t                *testing.T
	primary, standby *pgtest.Server
	admin            string // the database's URL for the superuser
	cfg              store.Config
}

func newFailoverSite(t *testing.T) *failoverSite {
	s := &failoverSite{t: t, primary: must(pgtest.Start(t.Context()))(t)}
	t.Cleanup(func() { s.primary.Close() })
	s.admin = strings.Replace(must(s.primary.Database(t.Context()))(t), "sslmode=disable", "sslmode=prefer", 1)
	u := must(url.Parse(s.admin))(t)
	exec(t, s.admin, `CREATE USER node PASSWORD 'right'; CREATE SCHEMA node AUTHORIZATION node`)
	cert := testCertificate()
	ok(t, s.primary.RequireTLS(t.Context(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(cert.PrivateKey))(t)})))
	u.User = url.UserPassword("node", "right")
	ok(t, s.open(store.Config{URL: u.String(), Key: key}).Close()) // the standby starts with the tables
	s.standby = must(s.primary.AsyncStandby(t.Context()))(t)
	t.Cleanup(func() { s.standby.Close() })
	s.cfg = store.Config{URL: pgtest.At(u.String(), s.primary, s.standby), Key: key, TimelineFile: filepath.Join(t.TempDir(), "timeline")}
	return s
}

func testCertificate() tls.Certificate {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return server.TLS.Certificates[0]
}

func (s *failoverSite) open(cfg store.Config) *store.DB {
	db := must(store.Open(s.t.Context(), cfg))(s.t)
	s.t.Cleanup(func() { db.Close() })
	return db
}

// expectWritesOn checks that a write arrives on a server.
func (s *failoverSite) expectWritesOn(db *store.DB, server *pgtest.Server) {
	s.t.Helper()
	name := bridge.NewUUID().String()
	must(db.Lease(s.t.Context(), name, "test", 0))(s.t)
	var n int
	ok(s.t, openRaw(s.t, pgtest.At(s.admin, server)).QueryRow(`SELECT COUNT(*) FROM node.leases WHERE name = $1`, name).Scan(&n))
	same(s.t, n, 1)
}

func TestFormerPrimaryReturns(t *testing.T) {
	s, ctx := newFailoverSite(t), t.Context()
	db := s.open(s.cfg)
	s.expectWritesOn(db, s.primary)

	ok(t, s.primary.Crash(ctx))
	db.CloseIdleConnections()
	same(t, bridge.MessageOf(db.Ready(ctx)), "the database is read-only")
	same(t, db.IsLoginRejected(), false)
	_, err := store.Open(ctx, s.cfg)
	same(t, store.IsTemporary(err), true)
	wrong := s.cfg
	wrong.URL = strings.Replace(wrong.URL, ":right@", ":wrong@", 1)
	_, err = store.Open(ctx, wrong)
	same(t, err != nil && !store.IsTemporary(err), true)

	ok(t, s.standby.Promote(ctx))
	ok(t, s.primary.Restart(ctx))
	s.expectWritesOn(db, s.standby)
	same(t, db.Failovers(), uint64(1))
	found := db.CompareServers(ctx)
	same(t, []int{found.Used.Host, len(found.Extra), found.Extra[0].Host}, []int{2, 1, 1})
	newHost := store.Config{URL: s.cfg.URL, Key: key}
	command := must(store.OpenExisting(ctx, newHost))(t)
	s.expectWritesOn(command, s.standby)
	ok(t, command.Close())
	newHost.TimelineFile, newHost.IsCommand = filepath.Join(t.TempDir(), "timeline"), true
	ok(t, s.open(newHost).Close())
	_, err = os.Stat(newHost.TimelineFile)
	same(t, errors.Is(err, fs.ErrNotExist), true)
	_, err = store.AcceptTimeline(ctx, s.cfg)
	expectText(t, err.Error(), true, "timeline 1", "timeline 2", "stop the server")

	ok(t, s.standby.Crash(ctx))
	db.CloseIdleConnections()
	same(t, bridge.MessageOf(db.Ready(ctx)), store.ErrEarlierTimeline.Error())
	_, err = store.Open(ctx, s.cfg)
	same(t, errors.Is(err, store.ErrEarlierTimeline) && store.IsTemporary(err), true)
	expectText(t, err.Error(), true, "dragoman store accept-timeline")

	// The operator gives up the promoted server, and restores a backup into the older one.
	must(store.AcceptTimeline(ctx, s.cfg))(t)
	s.expectWritesOn(db, s.primary)
	var backup bytes.Buffer
	must(db.Backup(ctx, &backup, identity))(t)
	ok(t, db.Close())
	must(must(store.ReadBackup(&backup))(t).Restore(ctx, s.cfg, store.RestoreOptions{Replace: true}))(t)
	ok(t, s.standby.Restart(ctx))
	newHost.URL = pgtest.At(s.cfg.URL, s.standby, s.primary)
	s.expectWritesOn(s.open(newHost), s.primary)
	s.expectWritesOn(s.open(s.cfg), s.primary)
}

func TestStandbyIsPromotedUnderARunningPrimary(t *testing.T) {
	s, ctx := newFailoverSite(t), t.Context()
	db := s.open(s.cfg)
	same(t, len(db.CompareServers(ctx).Extra), 0)
	ok(t, s.standby.Promote(ctx))
	same(t, len(db.CompareServers(ctx).Extra), 1)
	same(t, db.Failovers(), uint64(1))
	s.expectWritesOn(db, s.standby)
}

func TestServerHidesItsTimeline(t *testing.T) {
	s := newFailoverSite(t)
	same(t, s.open(s.cfg).CompareServers(t.Context()).LacksTimeline(), false)
	exec(t, s.admin, `REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn FROM PUBLIC`)
	db := s.open(s.cfg)
	s.expectWritesOn(db, s.primary)
	same(t, db.CompareServers(t.Context()).LacksTimeline(), true)
}
