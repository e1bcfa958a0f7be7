package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"dragoman/dialects/transcript/ber"
	"dragoman/e2e/testkit/vacant"
)

// A server with TLS 1.0 and a private CA is recorded for a TLS client. Its responses are XML, BER and unknown
// binary data, and a replay detects a change in each.
func TestRecordOldTLSAndOtherBodies(t *testing.T) {
	var version atomic.Int32
	old := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := version.Load()
		packet, err := ber.New().Encode("", json.RawMessage(fmt.Sprintf(`{"invoke":{"invokeID":%d,"operationID":3500}}`, n)))
		if err != nil {
			t.Error(err)
		}
		w.Write(map[string][]byte{"/xml": fmt.Appendf(nil, "<ok>%d</ok>", n), "/ber": packet, "/other": {0xff, byte(n)}}[r.URL.Path])
	}))
	old.TLS = &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS10}
	old.StartTLS()
	defer old.Close()
	der, err := x509.MarshalPKCS8PrivateKey(old.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	key := write(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	cert := write(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: old.Certificate().Raw})))
	at := vacant.Addr(t)
	file := filepath.Join(t.TempDir(), "old.jsonl")
	recorder, log := program(t, "record", "--listen", at, "--certificate", cert, "--key", key,
		"--upstream", old.URL, "--ca", cert, "--tls-min", "1.0", "--dialect", "asn", "--out", file)
	client := old.Client()
	client.Transport.(*http.Transport).TLSClientConfig.ServerName = "127.0.0.1"
	for _, path := range []string{"/xml", "/ber", "/other"} {
		wait(t, "the recorder", func() bool {
			resp, err := client.Post("https://"+at+path, "text/plain", bytes.NewReader(nil))
			if err == nil {
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
			return err == nil
		})
	}
	recorder.Process.Signal(syscall.SIGTERM)
	if err := recorder.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	replay := []string{"replay", file, "--target", old.URL, "--tls-min", "1.0"}
	contains(t, want(t, exitFailed, replay...), "unknown authority")
	replay = append(replay, "--ca", cert)
	contains(t, want(t, exitOK, replay...), "matches")
	version.Store(1)
	contains(t, want(t, exitFailed, replay...), "3 changed", "<ok>1</ok>", "invokeID", "sha256")
}
