//go:build long && !race

package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"dragoman/cmd/serve"
	"dragoman/cmd/serve/pebbletest"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// roundRobin forwards each TCP connection to the next backend that accepts it.
func roundRobin(t *testing.T, backends []string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	all.Go(func() {
		for n := 0; ; {
			front, err := l.Accept()
			if err != nil {
				return
			}
			for range backends {
				n++
				if back, err := net.Dial("tcp", backends[n%len(backends)]); err == nil {
					all.Go(func() { forward(back, front) })
					all.Go(func() { forward(front, back) })
					break
				}
			}
		}
	})
	return l.Addr().String()
}

// servedCertificate waits for a certificate. An empty name sends no SNI.
func servedCertificate(t *testing.T, address, name string) (leaf *x509.Certificate) {
	t.Helper()
	wait(t, "a certificate for "+name, func() bool {
		c, err := tls.Dial("tcp", address, &tls.Config{ServerName: name, InsecureSkipVerify: true}) // the caller compares certificates
		if err == nil {
			leaf = c.ConnectionState().PeerCertificates[0]
			c.Close()
		}
		return err == nil
	})
	return leaf
}

// Three processes behind one name obtain one certificate per name, although the CA's requests reach all of them.
// certmagic shares challenges within a process, so one process would not show that.
func TestACMEWithSeveralNodes(t *testing.T) {
	listen := []string{vacant.Addr(t), vacant.Addr(t), vacant.Addr(t)}
	directory, ca := pebbletest.Start(t, roundRobin(t, listen))
	dir, gossip := t.TempDir(), vacant.Addr(t)
	cfg := write(t, "c.yaml", fmt.Sprintf(`
http: {public_url: "https://meet.example.org"}
tls: {mode: acme, acme: {directory: %q, ca_file: %q}}
media: {turn: {tls: "127.0.0.1:0", host: turn.example.org}}
store: {url: "sqlite:%s/store.db", key: a key that all nodes share}
cluster: {seeds: [%q], bind: "127.0.0.1:0", link: {listen: "127.0.0.1:0"}, key_file: %q}
`, directory, ca, dir, gossip, write(t, "keys", base64.StdEncoding.EncodeToString(make([]byte, 32)))))
	processes := map[string]*testnode.Process{}
	for i, at := range listen {
		args := append(testnode.FreePortFlags(), "serve", "-c", cfg, "--http-listen", at, "--cluster-node", fmt.Sprint("node", i), "--ports-file", filepath.Join(dir, at))
		if i == 0 {
			args = append(args, "--cluster-bind", gossip)
		}
		processes[at], _ = program(t, args...)
	}
	var nodes []serve.Ports
	for _, at := range listen {
		nodes = append(nodes, processes[at].AwaitPorts(filepath.Join(dir, at)))
	}
	meet, turn := servedCertificate(t, listen[0], "meet.example.org"), servedCertificate(t, listen[0], "turn.example.org")
	if meet.VerifyHostname("meet.example.org") != nil || turn.VerifyHostname("turn.example.org") != nil {
		t.Fatalf("the certificates are for %v and %v", meet.DNSNames, turn.DNSNames)
	}
	expiry := strconv.FormatFloat(float64(min(meet.NotAfter.Unix(), turn.NotAfter.Unix())), 'g', -1, 64)
	for _, p := range nodes {
		if !servedCertificate(t, p.HTTP, "").Equal(meet) || !servedCertificate(t, p.TURN.TLS, "").Equal(turn) {
			t.Errorf("the node at %s serves other certificates", p.HTTP)
		}
		contains(t, scrape(t, p.Admin), "dragoman_certificate_expiry_timestamp_seconds "+expiry)
	}
}
