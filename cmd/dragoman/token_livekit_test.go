package main

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/cmd/serve"
	"dragoman/config"
)

func TestSetupWritesLiveKitKey(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "dragoman.yaml")
	contains(t, want(t, exitOK, "config", "init", file, "--domain=meet.example.org", "--proxy=caddy", "--dialect=livekit", "--data-dir", dir), "livekit.secret")
	if text := want(t, exitOK, "config", "check", file); strings.Contains(text, "warning") {
		t.Error(text)
	}
	want(t, exitOK, "token", "livekit", "-c", file, "--room=r", "--identity=ann")
	want(t, exitUsage, "token", "livekit", "-c", file, "--room=r", "--identity=~ann")
	want(t, exitFailed, "token", "livekit", "-c", file, "--room=r", "--identity=ann", "--api-key=other")
}

const loopbackNode = "http: {listen: '127.0.0.1:0'}\nmedia: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: ['127.0.0.1']}\nadmin: {listen: '127.0.0.1:0'}\n" +
	"store: {temporary: true}\n"

func TestLiveKitWithoutKeys(t *testing.T) {
	file := write(t, "d.yaml", loopbackNode+"dialects: [{name: livekit}]\n")
	contains(t, want(t, exitOK, "config", "check", file), "dialects.livekit.keys", "no LiveKit client can join")
	_, report, _ := dragoman("doctor", "-c", file)
	contains(t, report, "no LiveKit client can join")
}

func TestLiveKitKeysReload(t *testing.T) {
	secret := write(t, "secret", "the first secret of this test")
	file := write(t, "d.yaml", loopbackNode+"dialects: [{name: livekit, keys: [{key: web, secret_file: '"+secret+"'}]}]\n")
	read := func() (config.Config, error) {
		l, err := config.Load(config.Options{File: file, Sections: sections()})
		return l.Config, err
	}
	cfg, err := read()
	if err != nil {
		t.Fatal(err)
	}
	s, err := serve.New(cfg, serve.Options{Read: read})
	if err == nil {
		err = s.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	sign := func() string {
		return strings.TrimSpace(want(t, exitOK, "token", "livekit", "-c", file, "--room=r", "--identity=ann"))
	}
	expect := func(token string, status int) {
		t.Helper()
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		r, err := client.Get("http://" + s.Ports().HTTP + "/livekit/rtc/validate?access_token=" + token)
		if err != nil {
			t.Fatal(err)
		}
		if r.Body.Close(); r.StatusCode != status {
			t.Errorf("status %d, want %d", r.StatusCode, status)
		}
	}
	for _, change := range [][2]string{
		{secret, "the second secret of this test"},
		{file, loopbackNode + "dialects: [{name: livekit, keys: [{key: app, secret: the third secret of this test}]}]\n"},
	} {
		old := sign()
		expect(old, http.StatusOK)
		if err := os.WriteFile(change[0], []byte(change[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := s.Reload(t.Context()); err != nil || !slices.Equal(out.Taken, []string{"dialects.livekit.keys"}) || len(out.Restart) > 0 {
			t.Errorf("reload: %+v, %v", out, err)
		}
		expect(old, http.StatusUnauthorized)
		expect(sign(), http.StatusOK)
	}
}
