package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/config"
)

// TestSetup checks that a domain and a proxy yield a valid configuration with its accompanying files, and that
// --ask prompts for missing values.
func TestSetup(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "dragoman.yaml")
	text := want(t, exitOK, "config", "init", file, "--domain", "meet.example.org", "--proxy", "nginx", "--share-port", "--dialect", "ahoy=uc.example.org", "--dialect", "k3k", "--data-dir", dir)
	contains(t, text, "admin.key", "nginx.conf", "nginx-443.conf", "nginx-443-stream.conf", "Other sites", "443/tcp", "7000/udp", "3478/udp", "this host")
	l, err := config.Load(config.Options{File: file, Sections: sections()})
	if err != nil {
		t.Fatal(err)
	}
	if l.HTTP.PublicURL != "https://meet.example.org" || l.Media.TURN.UDP != ":3478" || len(l.Admin.Keys) != 1 || l.DataDir != dir || !fileExists(l.Lobby.UserFile) {
		t.Errorf("%+v", l.Config)
	}
	for _, d := range l.Dialects {
		if d.Enabled != (d.Name == "ahoy" || d.Name == "k3k") {
			t.Errorf("%s: %t", d.Name, d.Enabled)
		}
	}
	written, _ := os.ReadFile(file)
	contains(t, string(written), "name: k3k\n    create: false", "\n    # create: false")
	proxy, err := os.ReadFile(filepath.Join(dir, "nginx.conf"))
	if err != nil || !strings.Contains(string(proxy), "server_name meet.example.org uc.example.org controller.meet.example.org;") {
		t.Errorf("%v\n%s", err, proxy)
	}
	if info, err := os.Stat(filepath.Join(dir, "admin.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key of the admin API: %v, %v", info, err)
	}
	want(t, exitFailed, "config", "init", file, "--domain", "meet.example.org", "--proxy", "nginx")
	for _, bad := range []string{
		"--proxy apache", "", "--proxy nginx --dialect latin", "--cert-file x", "--acme --proxy nginx", "--proxy nginx --acme-mail a@example.org",
		"--acme --dialect ahoy=https://uc", "--acme --dialect asn --dialect asn", "--acme --domain=",
		"--acme --dialect none --dialect asn", "--acme --dialect none=uc.example.org", "--acme --dialect none --domain=https://uc",
	} {
		want(t, exitUsage, append([]string{"config", "init", "--domain", "meet.example.org"}, strings.Fields(bad)...)...)
	}

	root := newRoot()
	var out bytes.Buffer
	file = filepath.Join(t.TempDir(), "asked.yaml")
	root.SetArgs([]string{"config", "init", file, "--ask"})
	root.SetIn(strings.NewReader("meet.example.org\nnone\n/cert.pem\n/key.pem\nasn, spreed\n"))
	root.SetOut(&out)
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	contains(t, out.String(), "Host name at which", "Source of the TLS certificate", "443/tcp")
	if l, err = config.Load(config.Options{File: file, Sections: sections()}); err != nil || l.TLS.KeyFile != "/key.pem" || l.HTTP.Listen != ":443" {
		t.Errorf("%v, %+v", err, l.TLS)
	}
}

func TestSetupReportsRoomCreation(t *testing.T) {
	for flags, tc := range map[string]struct {
		enabled int
		report  string
	}{
		"":               {6, `can create rooms; to prevent that, set "create: false" for ahoy, spreed.`},
		"--dialect k3k":  {1, "cannot create rooms"},
		"--dialect none": {0, "cannot create rooms"},
		"--ask":          {0, "cannot create rooms"},
	} {
		file := filepath.Join(t.TempDir(), "dragoman.yaml")
		var out bytes.Buffer
		root := newRoot()
		root.SetArgs(append([]string{"config", "init", file, "--domain=meet.example.org", "--proxy=haproxy"}, strings.Fields(flags)...))
		root.SetIn(strings.NewReader("none\n"))
		root.SetOut(&out)
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
		contains(t, out.String(), tc.report)
		l, err := config.Load(config.Options{File: file, Sections: sections()})
		if err != nil {
			t.Fatal(err)
		}
		enabled := slices.DeleteFunc(l.Dialects, func(d config.Dialect) bool { return !d.Enabled })
		if len(enabled) != tc.enabled || len(l.Warnings) > 0 {
			t.Errorf("%q: enabled %v, warnings %v", flags, enabled, l.Warnings)
		}
		if tc.enabled == 0 && (!l.Lobby.SignIn || !fileExists(l.Lobby.UserFile)) {
			t.Errorf("%q: no host can sign in: %+v", flags, l.Lobby)
		}
	}
}

func TestSetupWithACME(t *testing.T) {
	for flags, answers := range map[string]string{
		"--domain meet.example.org --acme --acme-mail ops@example.org": "",
		"--ask": "meet.example.org\nACME\nops@example.org\n\n",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "dragoman.yaml")
		root := newRoot()
		root.SetArgs(append([]string{"config", "init", file, "--data-dir", dir}, strings.Fields(flags)...))
		root.SetIn(strings.NewReader(answers))
		root.SetOut(&bytes.Buffer{})
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
		want(t, exitOK, "config", "check", file)
		contains(t, want(t, exitOK, "config", "show", "-c", file), "mode: acme", "ops@example.org", "controller.meet.example.org", filepath.Join(dir, "users"))
	}
}

func TestSetupWritesAllOrNothing(t *testing.T) {
	file := filepath.Join(filepath.Dir(write(t, "admin.key", "old")), "dragoman.yaml")
	contains(t, want(t, exitFailed, "config", "init", file, "--domain=meet.example.org", "--proxy=caddy"), "admin.key exists")
	if fileExists(file) {
		t.Error("the configuration was written although its admin key was not")
	}
}
