package pgtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// pooler is the PgBouncer configuration, with a small pool.
const pooler = `[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = scram-sha-256
auth_file = %s
pool_mode = %s
default_pool_size = 3
logfile = %s
`

// Pool starts PgBouncer with a pool_mode in front of the server, and returns the URL of a database through it.
// PgBouncer stops when ctx is done.
func (s *Server) Pool(ctx context.Context, database, mode string) (string, error) {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // /usr/sbin is not always on the PATH
	}
	port, err := freePort()
	if err != nil {
		return "", err
	}
	who, err := unprivileged() // PgBouncer refuses to run as root
	if err != nil {
		return "", err
	}
	users, log, file := filepath.Join(s.dir, "users"), filepath.Join(s.dir, "pgbouncer.log"), filepath.Join(s.dir, "pgbouncer.ini")
	for name, text := range map[string]string{users: fmt.Sprintf("%q %q\n", "postgres", s.pass), file: fmt.Sprintf(pooler, s.port, port, users, mode, log)} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			return "", err
		}
		if who != nil {
			if err := os.Chown(name, int(who.Uid), int(who.Gid)); err != nil {
				return "", err
			}
		}
	}
	c := exec.CommandContext(ctx, program, file)
	c.SysProcAttr, c.Dir = &syscall.SysProcAttr{Credential: who}, s.dir
	if err := c.Start(); err != nil {
		return "", fmt.Errorf("install Debian's package pgbouncer: %w", err)
	}
	go func() { _ = c.Wait() }() // it ends with ctx
	u, err := url.Parse(database)
	if err != nil {
		return "", err
	}
	u.Host = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	for tick := time.NewTicker(20 * time.Millisecond); ; {
		conn, err := pgx.Connect(ctx, u.String())
		if err == nil {
			return u.String(), conn.Close(ctx)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			said, _ := os.ReadFile(log) // there may be none
			return "", errors.Join(err, fmt.Errorf("pgbouncer: %s", said))
		}
	}
}
