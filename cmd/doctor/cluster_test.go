//go:build long

package doctor

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/membership"
	"dragoman/cmd/serve"
)

func startOfYear(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }

// writeLinkFiles writes a CA and a certificate for the nodes a and b, which expire at the start of the given years.
func writeLinkFiles(t *testing.T, dir string, leafYear, caYear int) cluster.LinkSettings {
	save := func(name, kind string, der []byte, err error) string {
		name = filepath.Join(dir, name)
		if err := errors.Join(err, os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "CA"}, NotAfter: startOfYear(caYear), IsCA: true, BasicConstraintsValid: true}
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), DNSNames: []string{"a", "b"}, NotAfter: startOfYear(leafYear)}
	s := cluster.LinkSettings{Listen: "127.0.0.1:0"}
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	s.CAFile = save("ca.pem", "CERTIFICATE", der, err)
	der, err = x509.CreateCertificate(rand.Reader, leaf, ca, key.Public(), key)
	s.CertFile = save("cert.pem", "CERTIFICATE", der, err)
	der, err = x509.MarshalPKCS8PrivateKey(key)
	s.PrivateKeyFile = save("key.pem", "PRIVATE KEY", der, err)
	return s
}

func TestExpiredLinkCertificate(t *testing.T) {
	c, dir := &checkup{cfg: loopbackConfig(t), running: true}, t.TempDir()
	c.cfg.Store.URL, c.cfg.Store.Key = bridge.Secret("sqlite:"+filepath.Join(dir, "db")), "a key of enough bytes"
	s := &c.cfg.Cluster
	s.Node, s.Bind, s.Link, s.KeyFile = "a", "127.0.0.1:0", writeLinkFiles(t, dir, 2001, 2200), write(t, "keys", strings.Repeat("A", 43)+"=")
	contains(t, fmt.Sprint(checkLinkIdentity(*s, startOfYear(2002))), "{cluster.link.cert_file fail expired on 2001")
	node := startNode(t, c.cfg, serve.Options{})
	s.Link.Listen = node.Ports().Link
	peer := membership.Node{Name: "a", Proto: membership.Proto, Release: membership.Release, Gossip: node.Ports().Gossip, Link: node.Ports().Link}

	writeLinkFiles(t, dir, 2300, 2200)
	contains(t, fmt.Sprint(checkLinkIdentity(*s, startOfYear(2200).AddDate(0, 0, -3))), "issuer of cluster.link.cert_file warn expires in 3 days")
	contains(t, fmt.Sprint(checkPeer(t.Context(), *s, peer)), "node a fail", "certificate has expired")
	contains(t, fmt.Sprint(checkOwnLink(t.Context(), c)), "certificate has expired", "dragoman node reload")

	_, err := node.Reload(t.Context())
	contains(t, fmt.Sprint(err, checkOwnLink(t.Context(), c), checkPeer(t.Context(), *s, peer)), "<nil> [] {node a ok")
	response, err := http.Get("http://" + node.Ports().Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	metrics, _ := io.ReadAll(response.Body)
	contains(t, string(metrics), fmt.Sprint("dragoman_cluster_certificate_expiry_timestamp_seconds ", float64(startOfYear(2200).Unix())),
		fmt.Sprint("dragoman_cluster_certificate_renewal_deadline_timestamp_seconds ", float64(startOfYear(2200).AddDate(0, 0, -14).Unix())))
}
