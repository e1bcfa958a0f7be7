//go:build long && !race

package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge/notify/smtptest"
	"dragoman/dialects/ahoy/client"
	asn "dragoman/dialects/asn/client"
	"dragoman/e2e/testkit/vacant"
)

// guidePrelude stands in for systemd, certbot and the package manager. "turn" hands over to the test, and
// waits for a line from it.
const guidePrelude = `set -eu
exec 2>&1
turn() { echo "turn: $1"; read -r; }
apt() { echo 'events { worker_connections 768; }' >"$etc/nginx/nginx.conf"; }
certbot() { certified=1; }
systemctl() {
  case "$*" in
  "enable --now dragoman")
    dragoman serve --config "$etc/dragoman/dragoman.yaml" --ports-file "$etc/ports" --drain-timeout 0s --drain-spread 0s 2>"$etc/log" &
    until [ -f "$etc/ports" ]; do kill -0 $! || { cat "$etc/log"; exit 1; }; sleep 0.05; done ;;
  "reload nginx") : "${certified:?nginx needs the certificate}"; turn nginx ;;
  *) echo "systemctl $*?"; exit 1 ;;
  esac
}
trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
`

// followGuide runs every command of the operators' guide in order, with a real nginx, and then
// holds a meeting. Only ports, paths and the public address differ from the guide.
func followGuide(t *testing.T, binary string) {
	t.Helper()
	etc := t.TempDir()
	for _, dir := range []string{"dragoman", "nginx/conf.d", "nginx/modules-enabled"} {
		if err := os.MkdirAll(filepath.Join(etc, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	script := guidePrelude
	guide := read(t, docsDir, "install.md") + readSection(t, "operations.md", "Change the configuration")
	for _, block := range strings.Split(guide, "```sh\n")[1:] {
		commands, _, _ := strings.Cut(block, "```")
		script += strings.ReplaceAll(commands, "/etc/", etc+"/")
	}
	cert, key := pair(t)
	https, web, admin := vacant.Addr(t), vacant.Addr(t), vacant.Addr(t)
	inner := vacant.Addr(t)
	_, port, _ := strings.Cut(https, ":")
	smtp, _ := smtptest.Start(t)
	script = strings.NewReplacer("localhost:25", smtp, "/var/lib/dragoman", filepath.Join(etc, "data")).Replace(script)
	c := exec.CommandContext(t.Context(), "bash", "-c", script+"dragoman room create stand-up --title Stand-up --keep\nturn meeting")
	c.Env = append(os.Environ(), "etc="+etc, "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "SSL_CERT_FILE="+cert,
		"DRAGOMAN_HTTP_LISTEN="+web, "DRAGOMAN_HTTP_PUBLIC_URL=https://"+https, "DRAGOMAN_ADMIN_LISTEN="+admin, "DRAGOMAN_ADMIN_URL="+admin,
		"DRAGOMAN_HTTP_MEDIA_PORT="+port, "DRAGOMAN_HTTP_RETURN_TO="+inner,
		"DRAGOMAN_MEDIA_UDP="+vacant.Addr(t), "DRAGOMAN_MEDIA_TCP="+vacant.Addr(t), "DRAGOMAN_MEDIA_ADVERTISE=127.0.0.1",
		"DRAGOMAN_MEDIA_TURN_UDP="+vacant.Addr(t), "DRAGOMAN_DATA_DIR="+filepath.Join(etc, "data"), "DRAGOMAN_CONFIG="+etc+"/dragoman/dragoman.yaml")
	stdin, _ := c.StdinPipe()
	stdout, _ := c.StdoutPipe()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer c.Wait()
	defer stdin.Close() // ends the script, and with it the node, if the test fails on its turn
	var out strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(stdout, &out)); lines.Scan(); {
		switch lines.Text() {
		case "turn: nginx":
			text := fronts["nginx"].change(read(t, etc, "nginx/conf.d/dragoman.conf"), https, vacant.Addr(t), cert, key, etc)
			text = strings.NewReplacer(
				"events {}", read(t, etc, "nginx/nginx.conf"), "listen 443", "listen "+https, "listen [", "# listen [",
				"127.0.0.1:8080", web, "127.0.0.1:8443", inner, "127.0.0.1:8444", vacant.Addr(t), `\Qmeet.example.org\E`, "", // an IP address has no SNI
				"/etc/letsencrypt/live/meet.example.org/fullchain.pem", cert, "/etc/letsencrypt/live/meet.example.org/privkey.pem", key,
			).Replace("include /etc/nginx/modules-enabled/*mod-stream.conf;\n" + read(t, etc, "nginx/modules-enabled/90-dragoman.conf") + text)
			runs(t, "nginx", write(t, "nginx.conf", text), etc, https)
			fmt.Fprintln(stdin)
		case "turn: meeting":
			meetBehindProxy(t, https, admin)
			fmt.Fprintln(stdin)
		}
	}
	if err := c.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	contains(t, out.String(), "443/tcp", "reaches this node, including WebSockets", "TURN answers", "TCP "+port+", TURN over TLS "+port, "Stand-up", "nothing has changed", "\nturn: meeting\n")
}

// meetBehindProxy: the guide's user logs in and meets a guest of another dialect in its room.
func meetBehindProxy(t *testing.T, https, admin string) {
	t.Helper()
	unchecked := &tls.Config{InsecureSkipVerify: true} // the doctor has checked the certificate
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: unchecked, DisableKeepAlives: true}}
	dialer := &websocket.Dialer{TLSClientConfig: unchecked}
	token, err := asn.Token(t.Context(), web, "https://"+https+"/asn", "jdoe", "open sesame", "")
	if err != nil {
		t.Fatal(err)
	}
	jane, err := asn.Join(t.Context(), asn.Config{URL: "wss://" + https + "/asn/ws", Dialer: dialer}, asn.Ticket{Conference: "stand-up", Name: "Jane", Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer jane.Kill()
	ann, err := client.Join(t.Context(), client.Config{URL: "wss://" + https + "/ahoy/", Dialer: dialer}, client.Ticket{Room: "stand-up", Name: "Ann"})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	contains(t, scrape(t, admin), `dragoman_people{dialect="ahoy"} 1`, `dragoman_people{dialect="asn"} 1`)
}
