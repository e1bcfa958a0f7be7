//go:build !race

package days

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

const domain = "meet.example.org"

func TestMain(m *testing.M) {
	testkit.SetParallel(4)
	m.Run()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until a condition holds.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(testkit.Timeout); !holds(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting until", what)
		}
	}
}

// site is one installed node.
type site struct {
	t           *testing.T
	binary      string
	dir         string // holds the files of config init, the data and the log
	http, admin string // listen addresses
	process     *node.Process
}

// install runs config init with further flags, and moves the listeners to free ports on loopback.
func install(t *testing.T, flags ...string) *site {
	t.Helper()
	s := &site{t: t, binary: node.Binary(t), dir: t.TempDir(), http: vacant.Addr(t), admin: vacant.Addr(t)}
	s.run(append([]string{"config", "init", s.file("dragoman.yaml"), "--domain", domain, "--proxy", "nginx", "--data-dir", s.file("data")}, flags...)...)
	s.moveListeners()
	return s
}

func (s *site) moveListeners() {
	s.configure(`{http: {listen: %q}, admin: {listen: %q}, media: {udp: %[3]q, tcp: %[3]q, turn: {udp: %[4]q, tcp: %[4]q}}}`,
		s.http, s.admin, vacant.Addr(s.t), vacant.Addr(s.t))
}

func (s *site) file(name string) string { return filepath.Join(s.dir, name) }

func (s *site) log() string {
	data, _ := os.ReadFile(s.file("log")) // missing before the first start
	return string(data)
}

// configure edits the configuration file. Sections are merged; lists and other values are replaced.
func (s *site) configure(format string, args ...any) {
	s.t.Helper()
	var config, changes map[string]any
	data, err := os.ReadFile(s.file("dragoman.yaml"))
	must(s.t, err)
	must(s.t, yaml.Unmarshal(data, &config))
	must(s.t, yaml.Unmarshal(fmt.Appendf(nil, format, args...), &changes))
	mergeSections(config, changes)
	data, err = yaml.Marshal(config)
	must(s.t, err)
	must(s.t, os.WriteFile(s.file("dragoman.yaml"), data, 0o600))
}

func mergeSections(config, changes map[string]any) {
	for key, value := range changes {
		section, exists := config[key].(map[string]any)
		if changed, ok := value.(map[string]any); ok && exists {
			mergeSections(section, changed)
		} else {
			config[key] = value
		}
	}
}

func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.Command(s.binary, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "DRAGOMAN_ADMIN_URL=http://" + s.admin, "DRAGOMAN_ADMIN_KEY_FILE=" + s.file("admin.key")}
	return cmd
}

// try runs a command as the operator, and returns its standard output.
func (s *site) try(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := s.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("dragoman %s: %w: %s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// run is try for a command that must succeed.
func (s *site) run(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	must(s.t, err)
	return out
}

// link runs room link, and returns the link's key.
func (s *site) link(room string, flags ...string) string {
	s.t.Helper()
	_, key, _ := strings.Cut(s.run(append([]string{"room", "link", room}, flags...)...), "#key=")
	return strings.Fields(key)[0]
}

// launch starts the node without waiting for it.
func (s *site) launch() {
	s.t.Helper()
	s.process = node.LaunchWithLog(s.t, s.command("serve", "--config", s.file("dragoman.yaml")), s.file("log"))
}

// start starts the node, and waits until it is ready.
func (s *site) start() *site {
	s.t.Helper()
	s.launch()
	s.process.Await("the node is ready", s.isReady)
	return s
}

func (s *site) isReady() bool {
	resp, err := http.Get("http://" + s.admin + "/readyz")
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// stop stops the node as an operator does who does not wait for the drain.
func (s *site) stop() {
	s.t.Helper()
	s.process.Signal(syscall.SIGTERM)
	eventually(s.t, "the node drains", func() bool { return !s.isReady() })
	s.process.Process.Signal(syscall.SIGTERM) // an empty node has already exited
	<-s.process.Exited
}

// drain stops the node as systemd does.
func (s *site) drain() {
	s.t.Helper()
	s.process.Signal(syscall.SIGTERM)
	<-s.process.Exited
}

func (s *site) crash() {
	if s.process != nil {
		s.process.Kill()
	}
}

// proxyHeader returns the header with which the reverse proxy forwards the request of a client at an address.
func proxyHeader(address string) http.Header {
	return http.Header{"Host": {domain}, "X-Forwarded-For": {address}, "X-Forwarded-Proto": {"https"}}
}

// request sends a request with a header from proxyHeader, and returns the response with its body. It follows no redirect.
func (s *site) request(header http.Header, method, path, body string) (*http.Response, string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.http+path, strings.NewReader(body))
	must(s.t, err)
	req.Header, req.Host, req.Close = header.Clone(), header.Get("Host"), true
	if body != "" && header.Get("Content-Type") == "" {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	must(s.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	must(s.t, err)
	return resp, string(data)
}
