//go:build !race || long

package main

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/transcript/ber"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// asn clients log in over plain TCP, in JSON and in BER. The transcripts of both the recorder and the node's own
// tap can be replayed.
func TestRecordPlainTCP(t *testing.T) {
	dir := t.TempDir()
	start := func(taps ...string) *testnode.Node {
		return testnode.Start(t, testnode.Options{Config: func(c *config.Config) {
			c.Dialects = []config.Dialect{{Name: "asn", Enabled: true, Settings: map[string]any{"raw_listen": "127.0.0.1:0"}}}
			c.Transcripts.Dir, c.Transcripts.Dialects = dir, taps
		}})
	}
	old, fresh := start("asn"), start()
	at := vacant.Addr(t)
	file := filepath.Join(dir, "proxy.jsonl")
	recorder, log := program(t, "record", "--listen", at, "--upstream", "tcp://"+old.Ports().Raw["asn"], "--dialect", "asn", "--out", file)

	login := base64.StdEncoding.EncodeToString([]byte(base64.StdEncoding.EncodeToString([]byte("ann:s3cr3t-word"))))
	call := json.RawMessage(`{"invoke":{"invokeID":1,"operationID":3500,"argument":{},"authentication":{"auth":{"method":"Basic","authdata":"` + login + `"}}}}`)
	packet, err := ber.New().Encode("", call)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []dialects.Frame{{Data: call}, {Binary: true, Data: packet}} {
		var c net.Conn
		wait(t, "the recorder", func() bool {
			c, err = net.Dial("tcp", at)
			return err == nil
		})
		defer c.Close()
		c.SetDeadline(time.Now().Add(testkit.Timeout))
		c.Write(asn.Framer().Pack(f))
		if got, err := asn.Framer().Next(bufio.NewReader(c), 1<<20); err != nil || got.Binary != f.Binary {
			t.Fatalf("%q, %v", got.Data, err)
		}
	}
	recorder.Process.Signal(syscall.SIGTERM)
	if err := recorder.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	old.Close()

	files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if len(files) != 2 {
		t.Fatalf("files: %q", files)
	}
	for _, name := range files {
		text, _ := os.ReadFile(name)
		contains(t, string(text), `"transport":"tcp"`, `"encoding":"ber"`, `"u8sToken":{"$cap"`)
		if bytes.Contains(text, []byte(login)) || bytes.Contains(text, []byte("s3cr3t")) {
			t.Errorf("the password is in\n%s", text)
		}
	}
	target := "tcp://" + fresh.Ports().Raw["asn"]
	contains(t, want(t, exitOK, "replay", dir, "--target", target), "matches")
	contains(t, want(t, exitOK, "learn", file, "--target", fresh.URL(), "--tcp-target", target, "--runs", "1"), "0 steps dropped")
	contains(t, reportClients(t, fresh), "asn unused since")
	contains(t, want(t, exitFailed, "replay", file, "--target", fresh.URL()), "tcp://HOST:PORT")
	text, _ := os.ReadFile(file)
	changed := write(t, "changed.jsonl", strings.ReplaceAll(string(text), `"resultValue":0`, `"resultValue":7`))
	contains(t, want(t, exitFailed, "replay", changed, "--target", fresh.URL(), "--tcp-target", target), "changed", "resultValue")
	contains(t, want(t, exitUsage, "record", "--upstream", target, "--dialect", "ahoy", "--out", file), "only asn")
}
