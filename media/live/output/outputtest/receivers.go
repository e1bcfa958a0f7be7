//go:build (long || clients) && linux

package outputtest

import (
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// RefusedKey is the stream key that mediamtx refuses.
const RefusedKey = "planted-refused-key"

// Receiver is an RTMP server of another project, on loopback.
type Receiver struct {
	Addr string
	// SecureAddr is mediamtx's address for RTMPS. RootCAs and the PEM file CertFile have its certificate.
	SecureAddr, CertFile string
	RootCAs              *x509.CertPool

	t    testing.TB
	dir  string
	args []string
	cmd  *exec.Cmd
}

// StartNginx starts nginx-rtmp with the application "live", which records each connection.
func StartNginx(t testing.TB) *Receiver {
	t.Helper()
	r := &Receiver{Addr: vacant.Addr(t), t: t, dir: t.TempDir()}
	config := r.writeFile("nginx.conf", fmt.Appendf(nil, `load_module /usr/lib/nginx/modules/ngx_rtmp_module.so;
daemon off; master_process off; pid nginx.pid; error_log stderr info;
events {}
rtmp { access_log off; server { listen %s; application live { live on; record all; record_unique on; record_path %s; } } }
`, r.Addr, r.dir))
	r.args = []string{findProgram("nginx", "/usr/sbin/nginx"), "-e", "stderr", "-p", r.dir, "-c", config}
	return r.launch()
}

// StartMediamtx starts mediamtx with RTMP and RTMPS.
func StartMediamtx(t testing.TB) *Receiver {
	t.Helper()
	r := &Receiver{Addr: vacant.Addr(t), SecureAddr: vacant.Addr(t), t: t, dir: t.TempDir()}
	certificate, roots := NewCertificate(t)
	r.CertFile, r.RootCAs = r.writeFile("server.pem", certificate), roots
	config := r.writeFile("mediamtx.yml", fmt.Appendf(nil, `{rtsp: false, hls: false, webrtc: false, srt: false,
 rtmpEncryption: optional, rtmpAddress: %q, rtmpsAddress: %q, rtmpServerKey: %[3]q, rtmpServerCert: %[3]q,
 paths: {live/%s: {source: redirect, sourceRedirect: /live/other}, all_others: {}}}`, r.Addr, r.SecureAddr, r.CertFile, RefusedKey))
	r.args = []string{findProgram("mediamtx", "bin/mediamtx/bin/mediamtx"), config}
	return r.launch()
}

// findProgram looks on the PATH, and then at a path that is absolute or relative to the repository's root.
func findProgram(name, path string) string {
	if found, err := exec.LookPath(name); err == nil {
		return found
	}
	for dir, _ := os.Getwd(); !filepath.IsAbs(path) && len(dir) > 1; dir = filepath.Dir(dir) {
		if found, err := exec.LookPath(filepath.Join(dir, path)); err == nil {
			return found
		}
	}
	return path
}

func (r *Receiver) writeFile(name string, data []byte) string {
	path := filepath.Join(r.dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		r.t.Fatal(err)
	}
	return path
}

func (r *Receiver) launch() *Receiver {
	r.t.Cleanup(func() {
		r.Stop()
		if r.t.Failed() {
			r.t.Logf("log of %s:\n%s", r.args[0], r.Log())
		}
	})
	r.Start()
	return r
}

// URL returns the URL at which a key is published and played.
func (r *Receiver) URL(key string) string { return "rtmp://" + r.Addr + "/live/" + key }

// Recordings returns the FLV files that nginx has written for a key, oldest first.
func (r *Receiver) Recordings(key string) []string {
	return must(filepath.Glob(filepath.Join(r.dir, key+"-*.flv")))(r.t)
}

// Log returns the output of the program.
func (r *Receiver) Log() string { return string(must(os.ReadFile(filepath.Join(r.dir, "log")))(r.t)) }

// Start starts the program again after Stop, and waits until it listens.
func (r *Receiver) Start() {
	r.t.Helper()
	log := must(os.OpenFile(filepath.Join(r.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))(r.t)
	defer log.Close()
	cmd := exec.CommandContext(r.t.Context(), r.args[0], r.args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = r.dir, log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		r.t.Fatalf("cannot start the receiver; run make nginx mediamtx: %v", err)
	}
	r.cmd = cmd
	for deadline := time.Now().Add(testkit.Timeout); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) { // polls
		if c, err := new(net.Dialer).DialContext(r.t.Context(), "tcp", r.Addr); err == nil {
			_ = c.Close()
			return
		}
	}
	r.t.Fatalf("%s does not listen", r.args[0])
}

// Stop kills the program, which is an outage for its publishers.
func (r *Receiver) Stop() {
	if r.cmd != nil {
		_ = r.cmd.Process.Kill() // it may have ended
		_ = r.cmd.Wait()
		r.cmd = nil
	}
}

// SetFrozen suspends or continues the program, whose connections stay open.
func (r *Receiver) SetFrozen(isFrozen bool) {
	if err := r.cmd.Process.Signal(map[bool]syscall.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[isFrozen]); err != nil {
		r.t.Fatal(err)
	}
}
