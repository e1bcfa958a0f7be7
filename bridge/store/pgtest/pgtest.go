// Package pgtest runs the host's PostgreSQL server for tests, with a temporary data directory and a free loopback
// port. The server stops on Close, and also when the test process dies.
package pgtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// Server is a running PostgreSQL server. Close stops it.
type Server struct {
	dir  string
	port int
	pass string
	cmd  *exec.Cmd
	hold io.Closer // closing it stops the server
	gone chan struct{}
}

// ErrMissing reports that PostgreSQL is not installed.
var ErrMissing = errors.New("postgresql is missing: install Debian's package (apt-get install postgresql); \"make test-smoke\" does")

// Start starts a server and waits until it accepts connections.
func Start(ctx context.Context) (*Server, error) {
	return startWith(ctx, rand.Text(), []string{"initdb", "-U", "postgres", "-A", "scram-sha-256", "--pwfile", "password", "--locale=C", "-E", "UTF8"})
}

// startWith starts a server whose data directory the given command creates.
func startWith(ctx context.Context, password string, create []string) (*Server, error) {
	bin, err := findBinaries()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "dragoman-postgres-")
	if err != nil {
		return nil, err
	}
	s := &Server{dir: dir, pass: password}
	if err := s.start(ctx, bin, create); err != nil {
		log, _ := os.ReadFile(filepath.Join(dir, "log")) // there may be none yet
		err = fmt.Errorf("postgres: %w\n%s", err, log)
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// findBinaries returns the folder with initdb and postgres. Debian has one per version; the newest is used.
func findBinaries() (string, error) {
	places, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil {
		return "", err
	}
	if path, err := exec.LookPath("initdb"); err == nil {
		if path, err = filepath.EvalSymlinks(path); err == nil {
			places = append(places, path)
		}
	}
	slices.SortFunc(places, func(a, b string) int { return version(a) - version(b) })
	for _, p := range slices.Backward(places) {
		if _, err := os.Stat(filepath.Join(filepath.Dir(p), "postgres")); err == nil {
			return filepath.Dir(p), nil
		}
	}
	return "", ErrMissing
}

func version(path string) int {
	n, err := strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(path))))
	if err != nil {
		return 0
	}
	return n
}

// unprivileged returns the user to run the server as, because PostgreSQL refuses to run as root.
func unprivileged() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, bad1 := strconv.ParseUint(u.Uid, 10, 32)
		gid, bad2 := strconv.ParseUint(u.Gid, 10, 32)
		if err := errors.Join(bad1, bad2); err != nil {
			return nil, err
		}
		return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
	}
	return nil, errors.New("cannot drop root privileges: neither the user postgres nor the user nobody exists")
}

func (s *Server) start(ctx context.Context, bin string, create []string) error {
	who, err := unprivileged()
	if err != nil {
		return err
	}
	secret := filepath.Join(s.dir, "password")
	if err := os.WriteFile(secret, []byte(s.pass), 0o600); err != nil {
		return err
	}
	if who != nil {
		for _, path := range []string{s.dir, secret} {
			if err := os.Chown(path, int(who.Uid), int(who.Gid)); err != nil {
				return err
			}
		}
	}
	as := &syscall.SysProcAttr{Credential: who}
	data := filepath.Join(s.dir, "data")
	cmd := exec.CommandContext(ctx, filepath.Join(bin, create[0]), append(create[1:], "-D", data, "--no-sync")...)
	cmd.SysProcAttr, cmd.Dir = as, s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", create[0], err, out)
	}
	// Another program may take the port between the probe and the start.
	for range 5 {
		if s.port, err = freePort(); err != nil {
			return err
		}
		if err = s.serve(ctx, filepath.Join(bin, "postgres"), data, as); err == nil {
			return nil
		}
	}
	return err
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// script runs the server until its standard input closes, which also happens when the test process dies.
const script = `log=$1; dir=$2; shift 2
"$@" >>"$log" 2>&1 </dev/null & server=$!
(while kill -0 $server 2>/dev/null; do sleep 1; done; kill $$ 2>/dev/null) & watch=$!
trap 'exit 1' TERM
cat >/dev/null
kill -INT $server; wait $server; kill $watch 2>/dev/null
rm -rf "$dir"`

func (s *Server) serve(ctx context.Context, postgres, data string, as *syscall.SysProcAttr) error {
	s.cmd = exec.Command("/bin/sh", "-c", script, "sh", filepath.Join(s.dir, "log"), s.dir,
		postgres, "-D", data, "-h", "127.0.0.1", "-p", strconv.Itoa(s.port), "-k", s.dir,
		"-c", "shared_buffers=16MB", "-c", "max_connections=150", "-c", "autovacuum=off", "-c", "max_wal_size=256MB")
	s.cmd.SysProcAttr, s.cmd.Dir = as, s.dir
	in, err := s.cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	gone := make(chan struct{})
	s.hold, s.gone = in, gone
	go func() {
		defer close(gone)
		_ = s.cmd.Wait() // the exit status does not matter
	}()
	return s.await(ctx)
}

func (s *Server) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		c, err := pgx.Connect(ctx, s.url("postgres"))
		if err == nil {
			return c.Close(ctx)
		}
		select {
		case <-s.gone:
			return errors.New("the server exited immediately")
		case <-ctx.Done():
			return fmt.Errorf("the server does not respond: %w", err)
		case <-tick.C:
		}
	}
}

func (s *Server) url(database string) string {
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword("postgres", s.pass), Path: database,
		Host: net.JoinHostPort("127.0.0.1", strconv.Itoa(s.port)), RawQuery: "sslmode=disable",
	}
	return u.String()
}

// Database creates an empty database and returns its URL.
func (s *Server) Database(ctx context.Context) (string, error) {
	c, err := pgx.Connect(ctx, s.url("postgres"))
	if err != nil {
		return "", err
	}
	defer c.Close(ctx) //nolint:errcheck // the connection is no longer needed
	name := "test_" + strings.ToLower(rand.Text())
	if _, err := c.Exec(ctx, "CREATE DATABASE "+name); err != nil {
		return "", err
	}
	return s.url(name), nil
}

// Close ends the server and removes its data.
func (s *Server) Close() error {
	if s.hold != nil {
		_ = s.hold.Close() // it is a pipe
		<-s.gone
	}
	return os.RemoveAll(s.dir)
}
