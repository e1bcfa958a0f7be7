package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestLostConnectionIsNotAMissingNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			conn.Close()
		}
	}))
	defer node.Close()
	changed := want(t, exitFailed, "user", "revoke", "file:olaf", "--url="+node.URL)
	contains(t, changed, "the result is unknown", "may still make it")
	unchanged := want(t, exitUnreachable, "healthcheck", "--url="+node.URL)
	contains(t, unchanged, "no response from the node", "nothing was changed")
	if text := changed + unchanged; strings.Contains(text, "cannot connect") || strings.Contains(text, "dragoman serve") {
		t.Error(text)
	}
	want(t, exitUsage, "user", "revoke", "file:olaf", "-o", "yaml", "--url="+node.URL) // before the request
	node.Close()
	contains(t, want(t, exitUnreachable, "user", "revoke", "file:olaf", "--url="+node.URL), "cannot connect")
}

func TestProgressLineLeavesNoText(t *testing.T) {
	var out bytes.Buffer
	p := progressLine{terminal: &out}
	p.Show(1500 * time.Millisecond)
	p.Clear()
	const text = "waiting for the node's result: 1s"
	if out.String() != "\r"+text+"\r"+strings.Repeat(" ", len(text))+"\r" {
		t.Errorf("%q", out.String())
	}
}
