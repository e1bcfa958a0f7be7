package pgtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Crash stops the server without a checkpoint, and keeps its files for Restart.
func (s *Server) Crash(ctx context.Context) error { return s.stop(ctx, "immediate") }

func (s *Server) stop(ctx context.Context, mode string) error {
	if err := s.runTool(ctx, "pg_ctl", "stop", "-m", mode); err != nil {
		return err
	}
	_ = s.cmd.Process.Kill() // the script would delete the files
	<-s.gone
	return nil
}

// Restart starts a server again after Crash, on the same port.
func (s *Server) Restart(ctx context.Context) error {
	bin, err := findBinaries()
	if err != nil {
		return err
	}
	return s.serve(ctx, filepath.Join(bin, "postgres"), filepath.Join(s.dir, "data"), s.cmd.SysProcAttr)
}

// AsyncStandby starts a standby for which the server's commits do not wait.
func (s *Server) AsyncStandby(ctx context.Context) (*Server, error) {
	return s.copyFiles(ctx, "--write-recovery-conf")
}

// RequireTLS makes the server accept only connections with TLS, by a hostssl line. Its URLs then need another sslmode.
func (s *Server) RequireTLS(ctx context.Context, certPEM, keyPEM []byte) error {
	files := map[string][]byte{"server.crt": certPEM, "server.key": keyPEM, "pg_hba.conf": []byte(tlsOnly)}
	for name, content := range files {
		path := filepath.Join(s.dir, "data", name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
		if who := s.cmd.SysProcAttr.Credential; who != nil {
			if err := os.Chown(path, int(who.Uid), int(who.Gid)); err != nil {
				return err
			}
		}
	}
	if err := s.exec(ctx, `ALTER SYSTEM SET ssl = on`); err != nil {
		return err
	}
	if err := s.stop(ctx, "fast"); err != nil {
		return err
	}
	return s.Restart(ctx)
}

// tlsOnly exempts the database postgres and replication, which this package uses.
const tlsOnly = `host postgres,replication all 127.0.0.1/32 scram-sha-256
hostssl all all 127.0.0.1/32 scram-sha-256
`

func (s *Server) runTool(ctx context.Context, name string, args ...string) error {
	bin, err := findBinaries()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, filepath.Join(bin, name), append(args, "-D", filepath.Join(s.dir, "data"))...)
	cmd.SysProcAttr, cmd.Dir = &syscall.SysProcAttr{Credential: s.cmd.SysProcAttr.Credential}, s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", name, err, out)
	}
	return nil
}
