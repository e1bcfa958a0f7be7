package pgtest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"
)

// Standby starts a synchronous standby of the server.
func (s *Server) Standby(ctx context.Context) (*Server, error) {
	standby, err := s.copyFiles(ctx, "--write-recovery-conf")
	if err != nil {
		return nil, err
	}
	if err := s.exec(ctx, `ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`); err != nil {
		return nil, errors.Join(err, standby.Close())
	}
	return standby, nil
}

// Clone starts an independent server on a copy of the server's files.
func (s *Server) Clone(ctx context.Context) (*Server, error) { return s.copyFiles(ctx) }

func (s *Server) copyFiles(ctx context.Context, options ...string) (*Server, error) {
	return startWith(ctx, s.pass, append([]string{"pg_basebackup", "-d", s.url("postgres"), "--checkpoint=fast"}, options...))
}

// Promote makes a standby writable.
func (s *Server) Promote(ctx context.Context) error { return s.exec(ctx, `SELECT pg_promote()`) }

func (s *Server) exec(ctx context.Context, statements ...string) error {
	c, err := pgx.Connect(ctx, s.url("postgres"))
	if err != nil {
		return err
	}
	defer c.Close(ctx) //nolint:errcheck // the connection is no longer needed
	for _, statement := range statements {
		if _, err := c.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// Freeze stops the server's processes, so that its connections hang as after a loss of power. Call thaw before Close.
func (s *Server) Freeze(ctx context.Context) (thaw func(), err error) {
	data, err := os.ReadFile(filepath.Join(s.dir, "data", "postmaster.pid"))
	if err != nil {
		return nil, err
	}
	first, _, _ := strings.Cut(string(data), "\n")
	postmaster, err := strconv.Atoi(first)
	if err != nil {
		return nil, err
	}
	c, err := pgx.Connect(ctx, s.url("postgres"))
	if err != nil {
		return nil, err
	}
	defer c.Close(ctx) //nolint:errcheck // the connection is no longer needed
	var children []int
	signal := func(sig syscall.Signal) {
		for _, pid := range append(children, postmaster) {
			_ = syscall.Kill(pid, sig) // a child may have exited
		}
	}
	signal(syscall.SIGSTOP) // no more children start
	err = c.QueryRow(ctx, `SELECT array_agg(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid()`).Scan(&children)
	if err != nil {
		signal(syscall.SIGCONT)
		return nil, err
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }, nil
}

// At returns the URL of a database with the addresses of the given servers.
func At(database string, servers ...*Server) string {
	u, _ := url.Parse(database) // it comes from Server.Database
	var hosts []string
	for _, s := range servers {
		hosts = append(hosts, "127.0.0.1:"+strconv.Itoa(s.port))
	}
	u.Host = strings.Join(hosts, ",")
	return u.String()
}

// Dump copies one database into another with pg_dump.
func Dump(ctx context.Context, from, to string) error {
	bin, err := findBinaries()
	if err != nil {
		return err
	}
	const pipe = `"$0/pg_dump" --format=custom "$1" | "$0/pg_restore" --exit-on-error -d "$2"`
	if out, err := exec.CommandContext(ctx, "/bin/sh", "-c", pipe, bin, from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("pg_dump: %w\n%s", err, out)
	}
	return nil
}
