//go:build long && !race

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/config"
	"dragoman/dialects/ahoy/client"
	asn "dragoman/dialects/asn/client"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// front adapts a sample proxy configuration for a test: other ports, a test certificate, and the surrounding
// configuration that the distribution's package would provide.
type front struct {
	args   []string // the proxy's arguments; FILE stands for the configuration
	change func(text, https, http, cert, key, dir string) string
}

var fronts = map[string]front{
	"nginx": {[]string{"-c", "FILE"}, func(text, https, http, cert, key, dir string) string {
		text = strings.NewReplacer(
			"listen 443 ssl", "listen "+https+" ssl", "listen [::]:443 ssl http2;", "", "listen 80;", "listen "+http+";", "listen [::]:80;", "",
			"/etc/letsencrypt/live/meet.example.org/fullchain.pem", cert, "/etc/letsencrypt/live/meet.example.org/privkey.pem", key,
			"/var/log/nginx", dir,
		).Replace(text)
		return fmt.Sprintf("daemon off; master_process off; pid %[1]s/pid; error_log %[1]s/error.log;\nevents {}\nhttp {\naccess_log %[1]s/access.log;\n"+
			"client_body_temp_path %[1]s/b; proxy_temp_path %[1]s/p; fastcgi_temp_path %[1]s/f; uwsgi_temp_path %[1]s/u; scgi_temp_path %[1]s/s;\n%[2]s}\n", dir, text)
	}},
	"caddy": {[]string{"run", "--adapter", "caddyfile", "--config", "FILE"}, func(text, https, http, _, _, dir string) string {
		port := func(at string) string { return at[strings.LastIndex(at, ":")+1:] }
		options := fmt.Sprintf("\n{\n\tadmin off\n\tdefault_bind 127.0.0.1\n\thttps_port %s\n\thttp_port %s\n\tlocal_certs\n\tskip_install_trust\n\tstorage file_system %s\n", port(https), port(http), dir)
		return strings.Replace(text, "\n{\n", options, 1)
	}},
	"haproxy": {[]string{"-db", "-f", "FILE"}, func(text, https, http, cert, key, dir string) string {
		both := filepath.Join(dir, "both.pem")
		a, _ := os.ReadFile(cert)
		b, _ := os.ReadFile(key)
		_ = os.WriteFile(both, append(a, b...), 0o600) // haproxy reports a missing file
		return "defaults\n\tlog stdout format raw daemon\n\tmode http\n\toption httplog\n\tretries 0\n\ttimeout connect 5000\n\ttimeout client 50000\n\ttimeout server 50000\n" +
			strings.NewReplacer("bind :::", "# bind :::", "bind :443", "bind "+https, "bind :80", "bind "+http, "/etc/haproxy/certs/meet.example.org.pem", both).Replace(text)
	}},
}

// TestProxies holds a meeting in two dialects through each reverse proxy, with the configuration that "config
// init" writes.
func TestProxies(t *testing.T) {
	p := startNode(t)
	for _, proxy := range config.Proxies() {
		t.Run(proxy, func(t *testing.T) {
			https, _ := startSample(t, proxy, p.HTTP, t.TempDir())
			d := &websocket.Dialer{
				NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
					return (&net.Dialer{}).DialContext(ctx, "tcp", https)
				},
				TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			}
			ann, err := client.Join(t.Context(), client.Config{URL: "wss://uc.example.org/ahoy/", Dialer: d}, client.Ticket{Room: proxy, Name: "Ann", Create: true})
			if err != nil {
				t.Fatal(err)
			}
			defer ann.Close()
			ben, err := asn.Join(t.Context(), asn.Config{URL: "wss://meet.example.org/asn/ws", Dialer: d}, asn.Ticket{Conference: proxy, Name: "Ben"})
			if err != nil {
				t.Fatal(err)
			}
			defer ben.Kill()
			contains(t, want(t, exitOK, "room", "show", proxy, "--url", p.Admin), "Ann", "ahoy", "Ben", "asn")
		})
	}
}

// TestProxiesLogNoCredentials sends each kind of credential through a proxy that logs as Debian's package does.
func TestProxiesLogNoCredentials(t *testing.T) {
	const secret = "Sup3rSecretValue"
	paths := []string{"/livekit/rtc/validate?access_token=", "/invite/", "/spreed/ws?t=", "/asn/ws?token=", "/asn/ws?pass=", "/w/", "/"}
	for state, upstream := range map[string]string{"running": startNode(t).HTTP, "stopped": vacant.Addr(t)} {
		for _, proxy := range config.Proxies() {
			t.Run(proxy+"/"+state, func(t *testing.T) {
				dir := t.TempDir()
				https, plain := startSample(t, proxy, upstream, dir)
				transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: "meet.example.org", InsecureSkipVerify: true}}
				for _, base := range []string{"http://" + plain, "https://" + https} {
					for _, path := range paths {
						r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, base+path+secret, nil)
						r.Host = "meet.example.org"
						r.Header.Set("Referer", "https://meet.example.org/invite/"+secret)
						resp, err := transport.RoundTrip(r)
						if err != nil {
							t.Fatal(err)
						}
						resp.Body.Close()
					}
				}
				logs := awaitLoggedRequests(t, dir, map[string]map[string]int{
					"caddy":   {"running": 0, "stopped": len(paths)}, // it logs only failures
					"nginx":   {state: 2 * len(paths)},
					"haproxy": {state: 2 * len(paths)},
				}[proxy][state])
				if strings.Contains(logs, secret) {
					t.Errorf("the logs contain a credential:\n%s", logs)
				}
			})
		}
	}
}

func TestTwoSitesOnOneNginx(t *testing.T) {
	var text string
	for _, domain := range []string{"meet.example.org", "test.example.org"} {
		text += strings.ReplaceAll(config.Setup{Domain: domain}.FillSample("nginx.conf"), "live/"+domain, "live/meet.example.org")
	}
	cert, key := pair(t)
	file := write(t, "nginx.conf", fronts["nginx"].change(text, vacant.Addr(t), vacant.Addr(t), cert, key, t.TempDir()))
	if out, err := exec.CommandContext(t.Context(), "/usr/sbin/nginx", "-t", "-c", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// awaitLoggedRequests returns the logs in a directory once they have n requests.
func awaitLoggedRequests(t *testing.T, dir string, n int) string {
	t.Helper()
	for deadline := time.Now().Add(testkit.Timeout); ; <-time.After(20 * time.Millisecond) { // polls the files
		var logs []byte
		for _, name := range []string{"output.log", "access.log", "error.log"} {
			data, _ := os.ReadFile(filepath.Join(dir, name)) // only nginx has all
			logs = append(logs, data...)
		}
		if strings.Count(string(logs), `"GET`) >= n {
			return string(logs)
		}
		if time.Now().After(deadline) {
			t.Fatalf("the logs have fewer than %d requests:\n%s", n, logs)
		}
	}
}

// startSample starts a proxy with the file of "config init", and returns its addresses. Its logs are in dir.
func startSample(t *testing.T, proxy, upstream, dir string) (https, plain string) {
	t.Helper()
	want(t, exitOK, "config", "init", filepath.Join(dir, "dragoman.yaml"), "--domain", "meet.example.org", "--proxy", proxy, "--dialect", "ahoy=uc.example.org", "--dialect=asn")
	name, _ := config.Setup{Proxy: proxy}.ProxyFile()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	cert, key := pair(t)
	https, plain = vacant.Addr(t), vacant.Addr(t)
	file := write(t, name, fronts[proxy].change(strings.ReplaceAll(string(text), "127.0.0.1:8080", upstream), https, plain, cert, key, dir))
	runs(t, proxy, file, dir, https)
	return https, plain
}

// runs starts a proxy and waits until it accepts TLS connections.
func runs(t *testing.T, program, file, dir, at string) {
	t.Helper()
	var args []string
	for _, a := range fronts[program].args {
		args = append(args, strings.ReplaceAll(a, "FILE", file))
	}
	path, err := exec.LookPath(program)
	if err != nil {
		path = "/usr/sbin/" + program // /usr/sbin is not on every user's PATH
	}
	c := exec.CommandContext(t.Context(), path, args...)
	c.Env = append(os.Environ(), "HOME="+dir, "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	output, err := os.Create(filepath.Join(dir, "output.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	c.Stdout, c.Stderr = output, output
	if err := c.Start(); err != nil {
		t.Fatalf("install Debian's package %s: %v", program, err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = c.Wait() // it is killed
	}()
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have ended
		<-ended
	})
	for tick := time.NewTicker(20 * time.Millisecond); ; {
		// Wait for a TLS handshake, because the proxy may listen before it has a certificate.
		conn, err := tls.Dial("tcp", at, &tls.Config{ServerName: "uc.example.org", InsecureSkipVerify: true})
		if err == nil {
			conn.Close()
			return
		}
		select {
		case <-tick.C:
		case <-ended:
			t.Fatalf("%s: %s", program, awaitLoggedRequests(t, dir, 0))
		}
	}
}
