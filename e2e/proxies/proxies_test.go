//go:build long && !race

package proxies

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

func TestMain(m *testing.M) {
	mediatest.Main(m, goleak.IgnoreAnyFunction(mediatest.Unstopped), goleak.IgnoreAnyFunction(clustertest.LastProbe))
}

// idle is how long the clients stay idle: three times the timeout of either proxy.
const idle = 3 * time.Minute

// nginx is a configuration that follows nginx's WebSocket documentation. It sets no timeouts, so
// proxy_read_timeout is 60 s.
const nginx = `daemon off; master_process off; pid %[1]s/pid; error_log stderr crit;
events {}
http {
  access_log off;
  client_body_temp_path %[1]s/body; proxy_temp_path %[1]s/proxy; fastcgi_temp_path %[1]s/fastcgi;
  uwsgi_temp_path %[1]s/uwsgi; scgi_temp_path %[1]s/scgi;
  map $http_upgrade $connection_upgrade { default upgrade; '' close; }
  server {
    listen %[2]s;
    location / {
      proxy_pass http://%[3]s;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $connection_upgrade;
      proxy_set_header Host $host;
    }
  }
}
`

// haproxy is appended to the defaults of Debian's package.
const haproxy = `
listen all
	bind %s
	server node %s
`

// haproxyDefaults returns the defaults section, with its timeouts, of the configuration that Debian installs.
func haproxyDefaults(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("/etc/haproxy/haproxy.cfg")
	if err != nil {
		t.Fatalf("install Debian's package haproxy: %v", err)
	}
	found := regexp.MustCompile(`(?ms)^defaults$.*?(?:^\S|\z)`).FindString(string(text))
	if !strings.Contains(found, "timeout client") || strings.Contains(found, "timeout tunnel") {
		t.Fatalf("the HAProxy defaults differ from those of Debian's package:\n%s", found)
	}
	return found
}

// startProxy starts a proxy in front of an address and returns its listen address.
func startProxy(t *testing.T, program, to string) string {
	t.Helper()
	return runProxy(t, program, func(dir, at string) string {
		if program == "haproxy" {
			return haproxyDefaults(t) + fmt.Sprintf(haproxy, at, to)
		}
		return fmt.Sprintf(nginx, dir, at, to)
	})
}

// runProxy starts a proxy with the configuration that configure returns for a directory and a listen address.
func runProxy(t *testing.T, program string, configure func(dir, at string) string) string {
	t.Helper()
	at, dir := vacant.Addr(t), t.TempDir()
	file := filepath.Join(dir, "conf")
	args := []string{"-c", file, "-p", dir}
	if program == "haproxy" {
		args = []string{"-db", "-f", file}
	}
	if err := os.WriteFile(file, []byte(configure(dir, at)), 0o600); err != nil {
		t.Fatal(err)
	}
	path, err := exec.LookPath(program)
	if err != nil {
		path = "/usr/sbin/" + program // /usr/sbin is not always on PATH
	}
	c := exec.CommandContext(t.Context(), path, args...)
	var said strings.Builder
	c.Stdout, c.Stderr = &said, &said
	if err := c.Start(); err != nil {
		t.Fatalf("install Debian's package %s: %v", program, err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = c.Wait() // it is killed
	}()
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have exited already
		<-ended
	})
	for tick := time.NewTicker(20 * time.Millisecond); ; {
		if conn, err := net.Dial("tcp", at); err == nil {
			conn.Close()
			return at
		}
		select {
		case <-tick.C:
		case <-ended:
			t.Fatalf("%s: %s", program, &said)
		}
	}
}

// silentServer starts a WebSocket server that sends nothing.
func silentServer(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil); err == nil {
			defer ws.Close()
			_, _, _ = ws.NextReader() // until the proxy times out
		}
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// client is a participant that has joined and stays idle.
type client struct {
	driver.Driver
	name string
}

// TestIdle checks that no dialect loses its WebSocket behind a proxy that closes idle connections.
func TestIdle(t *testing.T) {
	n := node.Start(t, node.Options{})
	for _, program := range []string{"nginx", "haproxy"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), idle+testkit.Timeout)
			defer cancel()
			ws, r, err := websocket.DefaultDialer.DialContext(ctx, "ws://"+startProxy(t, program, silentServer(t)), nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Body.Close()
			defer ws.Close()
			cut := make(chan error, 1)
			go func() {
				_, _, err := ws.NextReader()
				cut <- err
			}()

			addr, _ := n.Place("")
			at := startProxy(t, program, addr)
			var all []client
			for _, d := range driver.Dialects() {
				for _, publishes := range []bool{false, true} {
					c := client{name: fmt.Sprintf("%s, publishes: %t", d.Name, publishes)}
					c.Driver = d.New(driver.Options{Addr: at, Path: "/" + d.Name, Name: c.name, Media: synth.Config{Sparse: true, FPS: 1, FewCodecs: true}})
					defer c.Close()
					// One room per dialect limits the media load, because the test runs in parallel with others.
					err := c.Join(ctx, program+" "+d.Name, bridge.NoRole)
					if err == nil && publishes {
						err = c.Publish(ctx, bridge.Camera)
					}
					if err != nil {
						t.Fatalf("%s: %v, %v", c.name, err, errors.Unwrap(err))
					}
					all = append(all, c)
				}
			}
			<-time.After(idle)
			for _, c := range all {
				if n, err := c.Times(ctx, driver.Sight{What: driver.Gone}); n > 0 || err != nil {
					t.Errorf("%s has lost its connection: %v", c.name, err)
				}
				if err := c.Leave(ctx); err != nil {
					t.Errorf("%s: %v", c.name, err)
				}
			}
			select {
			case <-cut:
			default:
				t.Error("the proxy did not close an idle connection, so its timeouts are not the expected ones")
			}
		})
	}
}
