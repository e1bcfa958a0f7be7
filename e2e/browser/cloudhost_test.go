//go:build long && !race

package browser

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/node"
)

// cloudHost is a host with the files of "config init". It has IPv6, and IPv4 behind NAT.
type cloudHost struct {
	*namespace
	program, dir string
	proxy        string // nginx, haproxy or none
}

// install runs "config init" on a new host. It must precede addLaptop.
func (in *internet) install(t *testing.T, program, proxy string) *cloudHost {
	t.Helper()
	s := &cloudHost{newNamespace(t), program, t.TempDir(), proxy}
	link := in.connect(s.namespace, access{ipv4: true, ipv6: true, server: true})
	s.writeCertificate()
	source := []string{"--proxy", proxy}
	if proxy == "none" {
		source = []string{"--cert-file", s.path("site.pem"), "--key-file", s.path("site.pem")}
	}
	s.run(append([]string{"config", "init", "dragoman.yaml", "--domain", siteDomain, "--address", fmt.Sprint("203.0.113.", link), "--data-dir", s.path("data")}, source...)...)
	// LiveKit clients join the operator's rooms. The previous release writes the key.
	opener := strings.NewReplacer("own_rooms_only: true", "", "- name: livekit\n", "- name: livekit\n    own_rooms_only: false\n")
	s.write("dragoman.yaml", opener.Replace(s.read("dragoman.yaml")))
	return s
}

func (s *cloudHost) path(name string) string { return filepath.Join(s.dir, name) }

func (s *cloudHost) read(name string) string {
	text, err := os.ReadFile(s.path(name))
	check(s.t, err)
	return string(text)
}

func (s *cloudHost) write(name, text string) string {
	check(s.t, os.WriteFile(s.path(name), []byte(text), 0o600))
	return s.path(name)
}

func (s *cloudHost) writeCertificate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(s.t, err)
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: siteDomain}, DNSNames: []string{siteDomain, "*." + siteDomain, "*.example.org"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 2, 0),
	}
	public, errPublic := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(s.t, errPublic, err)
	s.write("site.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}))+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
}

// run runs the program as the operator, and returns its output.
func (s *cloudHost) run(args ...string) string {
	s.t.Helper()
	var stderr strings.Builder
	cmd := s.command(append([]string{s.program}, args...)...)
	cmd.Dir, cmd.Stderr = s.dir, &stderr
	cmd.Env = append(cmd.Env, "DRAGOMAN_ADMIN_KEY_FILE=admin.key", "SSL_CERT_FILE=site.pem")
	out, err := cmd.Output()
	if err != nil {
		s.t.Errorf("dragoman %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// start starts the node with further flags, and its proxy. That gets the files for port 443 if there are any.
func (s *cloudHost) start(flags ...string) *cloudHost {
	s.t.Helper()
	s.startServer("node.log", "9090", append([]string{s.program, "serve", "--config", s.path("dragoman.yaml")}, flags...)...)
	certbot, both := "/etc/letsencrypt/live/"+siteDomain, s.path("site.pem")
	paths := strings.NewReplacer(certbot+"/fullchain.pem", both, certbot+"/privkey.pem", both, "/etc/haproxy/certs/"+siteDomain+".pem", both, "DIR", s.dir, "/var/log/nginx", s.dir)
	variant := ""
	if found, _ := filepath.Glob(s.path("*-443.*")); found != nil {
		variant = "-443"
	}
	switch s.proxy {
	case "nginx":
		text := "include /etc/nginx/modules-enabled/*mod-stream.conf;\n"
		if variant != "" {
			text += s.read("nginx-443-stream.conf")
		}
		text += `daemon off; master_process off; pid DIR/pid; error_log stderr; events { worker_connections 16384; }
			http { access_log DIR/access.log; client_body_temp_path DIR/b; proxy_temp_path DIR/p; fastcgi_temp_path DIR/f;
			uwsgi_temp_path DIR/u; scgi_temp_path DIR/s;` + s.read("nginx"+variant+".conf") + "}"
		s.startServer("proxy.log", "443", "nginx", "-c", s.write("proxy.conf", paths.Replace(text)))
	case "haproxy":
		const debian = "defaults\n log stdout format raw daemon\n mode http\n option httplog\n timeout connect 5000\n timeout client 50000\n timeout server 50000\n"
		s.startServer("proxy.log", "443", "haproxy", "-db", "-f", s.write("proxy.conf", debian+paths.Replace(s.read("haproxy"+variant+".cfg"))))
	}
	return s
}

// startServer runs a process until the test ends, and waits until it listens on a port.
func (s *cloudHost) startServer(logName, port string, args ...string) {
	s.t.Helper()
	node.LaunchWithLog(s.t, s.command(args...), s.write(logName, "")).Await("port "+port+" is open", func() (open bool) {
		s.do(func() {
			if c, err := net.Dial("tcp", "127.0.0.1:"+port); err == nil {
				c.Close()
				open = true
			}
		})
		return open
	})
}

// cheapDevices makes a page send a tone, whose gain is window.volume, and a small canvas at five frames per second.
const cheapDevices = `navigator.mediaDevices.getUserMedia = async ({ audio, video }) => {
	const tracks = [];
	if (audio) {
		const context = new AudioContext({ latencyHint: "playback" }), tone = context.createOscillator(), out = context.createMediaStreamDestination();
		const amplifier = context.createGain();
		tone.connect(amplifier).connect(out);
		tone.start();
		window.volume = amplifier.gain;
		tracks.push(...out.stream.getTracks());
	}
	if (video) {
		const canvas = Object.assign(document.createElement("canvas"), { width: 96, height: 96 }), g = canvas.getContext("2d");
		let n = 0;
		setInterval(() => {
			g.fillStyle = n++ % 2 ? "navy" : "teal";
			g.fillRect(0, 0, 32, 32);
		}, 200);
		tracks.push(...canvas.captureStream().getTracks());
	}
	return new MediaStream(tracks);
}`

// openSite opens an installation's lobby for an existing room, without joining. The dialect "lobby" is the meeting view.
func openSite(t *testing.T, in *shared, room, name, dialect string) *guest {
	t.Helper()
	q := url.Values{"room": {room}, "name": {name}, "audio": {"0"}, "video": {"0"}}
	if dialect != "lobby" {
		q.Set("dialect", dialect)
	}
	g := openLink(t, in, "https://"+siteDomain+"/?"+q.Encode(), name, dialect)
	g.run(`document.body.style.opacity = 0`) // not stopDrawing: the meeting view requests only the video for which it has room
	g.run(narrowbandAudio)
	if !eval[bool](g, `navigator.userAgent.includes("Firefox")`) { // its AudioContext needs a sound card
		g.run(cheapDevices)
	} else {
		g.run(lowRateVideo)
	}
	g.run(`["with-audio", "with-video"].forEach((id) => { document.getElementById(id).checked = true; })`)
	return g
}
