package main

import (
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

func TestServeWaitsForTheDatabaseUntilItIsStopped(t *testing.T) {
	admin := vacant.Addr(t)
	t.Setenv("DRAGOMAN_STORE_URL", "postgres://u:s3cret@"+vacant.Addr(t)+"/d")
	t.Setenv("DRAGOMAN_STORE_KEY", "0123456789abcdef")
	c, out := program(t, append(testnode.FreePortFlags(), "serve", "--admin-listen="+admin)...)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	wait(t, "the node is unready", func() bool {
		r, err := client.Get("http://" + admin + "/readyz")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return r.StatusCode == http.StatusServiceUnavailable && strings.Contains(string(text), "waiting for the database")
	})
	want(t, exitOK, "healthcheck", "--url=http://"+admin)
	c.Process.Signal(syscall.SIGTERM)
	if err := c.Wait(); err != nil || !strings.Contains(out.String(), "connection refused") || strings.Contains(out.String(), "s3cret") {
		t.Errorf("%v\n%s", err, out)
	}
}
