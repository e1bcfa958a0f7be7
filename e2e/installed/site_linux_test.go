//go:build long && !race

package installed

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

const domain = "meet.example.org"

// site is a guest in which an operator follows the guides.
type site struct {
	*guest
	roots *x509.CertPool
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// provideCertificate stands in for Let's Encrypt, as docs/install.md describes for a private CA.
func (s *site) provideCertificate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(s.t, err)
	template := &x509.Certificate{
		DNSNames: []string{domain}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 3, 0),
		IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = domain
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(s.t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	check(s.t, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	s.roots = x509.NewCertPool()
	s.roots.AppendCertsFromPEM(certificate)
	s.write("/etc/letsencrypt/live/"+domain+"/fullchain.pem", certificate)
	s.write("/etc/letsencrypt/live/"+domain+"/privkey.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	s.write("/usr/local/share/ca-certificates/site.crt", certificate)
	s.run("update-ca-certificates")
}

func (s *site) upload(from, to string) {
	s.t.Helper()
	data, err := os.ReadFile(from)
	check(s.t, err)
	s.write(to, data)
}

// commands returns the shell commands under second-level headings of a page of the manual.
func (s *site) commands(page string, headings ...string) (script string) {
	s.t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	check(s.t, err)
	for _, heading := range headings {
		_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)
		if len(blocks) == 0 {
			s.t.Fatalf("%s has no commands under %q", page, heading)
		}
		for _, block := range blocks {
			script += block[1]
		}
	}
	return script
}

// install follows docs/install.md with the package in a directory. As the guide says, a host without an SMTP server omits the mail line.
func (s *site) install(dir string) {
	s.t.Helper()
	script := s.commands("install.md", "Install the program", "Configure and start", "Add a user")
	s.run("cd " + dir + "\n" + regexp.MustCompile("(?m)^mail: .*\n").ReplaceAllString(script, ""))
}

// property returns a property of the unit.
func (s *site) property(name string) string {
	s.t.Helper()
	return s.run("systemctl show dragoman --value --property " + name)
}

// awaitNewNode waits until systemd has replaced a main process, and the new one is ready.
func (s *site) awaitNewNode(oldPID string) {
	s.t.Helper()
	s.await("a new node is ready", func() bool {
		isReplaced := s.property("MainPID") != oldPID // first, because the state could still be that of the old process
		state := s.property("ActiveState")
		if state == "failed" || state == "inactive" {
			s.t.Fatal("systemd has given up the node")
		}
		return isReplaced && state == "active"
	})
	s.run("dragoman healthcheck --ready --timeout 1m")
}

// dial connects to nginx from outside the guest. It adds TLS, which the scripted clients lack.
func (s *site) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	dialer := tls.Dialer{Config: &tls.Config{ServerName: domain, RootCAs: s.roots, NextProtos: []string{"http/1.1"}}}
	return dialer.DialContext(ctx, network, net.JoinHostPort(guestAddress, "443"))
}

func (s *site) newClient(dialect, name string) driver.Driver {
	d, _ := driver.Lookup(dialect)
	client := d.New(driver.Options{
		Addr: domain, Path: "/" + dialect, Name: name, Dial: s.dial,
		Media: synth.Config{Sparse: true, FewCodecs: true, TCP: true, NoLoopback: true},
	})
	s.t.Cleanup(client.Close)
	return client
}

// A meeting holds its clients by name.
type meeting map[string]driver.Driver

// meet starts a meeting of two dialects in the kept room.
func (s *site) meet() meeting {
	s.t.Helper()
	m := meeting{}
	s.join(m, "ahoy", "Ann")
	s.join(m, "asn", "Ben")
	s.expectMedia(m)
	return m
}

func (s *site) join(m meeting, dialect, name string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	m[name] = s.newClient(dialect, name)
	check(s.t, m[name].Join(ctx, "stand-up", bridge.NoRole))
	check(s.t, m[name].Publish(ctx, bridge.Camera))
}

// expectMedia checks that each client receives new audio and video from every other one.
func (s *site) expectMedia(m meeting) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for name, client := range m {
		for other := range m {
			if other != name {
				_, err := client.Sees(ctx, other, bridge.Camera)
				check(s.t, err, client.Hears(ctx, other))
			}
		}
	}
}

func (s *site) leave(m meeting) {
	s.t.Helper()
	for _, client := range m {
		check(s.t, client.Leave(s.t.Context()))
		client.Close()
	}
}
