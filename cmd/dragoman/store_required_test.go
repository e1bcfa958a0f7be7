package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/cmd/serve"
	"dragoman/config"
	testnode "dragoman/e2e/node"
)

const siteWithoutStore = `
http: {listen: '127.0.0.1:0'}
media: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: [127.0.0.1]}
admin: {listen: '127.0.0.1:0', keys: [{name: ops, key: ` + operatorKey + `}]}
dialects: [{name: ahoy}]
`

func TestNodeRequiresStore(t *testing.T) {
	file := write(t, "dragoman.yaml", siteWithoutStore)
	for _, command := range []string{"config check", "doctor", "serve"} {
		contains(t, want(t, exitConfig, append(strings.Fields(command), "--config", file)...), "data_dir", "store.url", "store.temporary")
	}
	for _, url := range []string{"sqlite:", "sqlite::memory:", "sqlite://dragoman.db"} {
		contains(t, want(t, exitConfig, "config", "check", write(t, "url.yaml", "store: {url: '"+url+"'}")), "store.url: must name a file")
	}
	want(t, exitConfig, "config", "check", "--dev=false")
	want(t, exitConfig, "config", "check", previousInterface+"sample.yaml")

	want(t, exitOK, "config", "show", "--config", file)
	want(t, exitOK, "config", "check", file, "--dev")
	contains(t, want(t, exitOK, "doctor", "--config", file, "--store-temporary"), "lost at every restart")
	t.Setenv("DRAGOMAN_DATA_DIR", t.TempDir()) // as in the image
	want(t, exitOK, "config", "check", file)
	want(t, exitOK, append([]string{"config", "check", "--dev=false"}, testnode.FreePortFlags()...)...)
}

func TestCandidateUsesTheUnitsStore(t *testing.T) {
	for dropIn, result := range map[string]string{
		"Environment=DRAGOMAN_DATA_DIR=/var/lib/dragoman":         "is valid",
		"Environment=DRAGOMAN_STORE_URL_FILE=%d/url":              "is valid",
		serveWith("-c " + installedConfig + " --store-temporary"): "is valid",
		"Environment=DRAGOMAN_STORE_TEMPORARY=false":              "data_dir: is missing",
		"": "data_dir: is missing",
	} {
		root := packagedHost(sqliteSite, unitDropIn, dropIn, "new.yaml", siteWithoutStore).enter(t, "")
		_, out, err := runOn(t, root, "config", "check", root+"/new.yaml")
		contains(t, fmt.Sprint(out, err), result)
	}
}

// A reload keeps the rooms and the admin keys if the file is empty, or is cut off before its data_dir.
func TestReloadOfLostFile(t *testing.T) {
	file := write(t, "dragoman.yaml", siteWithoutStore+"rooms: [{name: board, password: sesame}]\ndata_dir: "+t.TempDir())
	read := func() (config.Config, error) {
		loaded, err := config.Load(config.Options{File: file, Sections: sections()})
		if err == nil {
			err = serve.Check(loaded.Config)
		}
		return loaded.Config, err
	}
	cfg, err := read()
	if err != nil {
		t.Fatal(err)
	}
	s, err := serve.New(cfg, serve.Options{Read: read})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DRAGOMAN_ADMIN_URL", s.Ports().Admin)
	t.Setenv("DRAGOMAN_ADMIN_KEY", operatorKey)
	for text, problem := range map[string]string{"": file + ": the file has no keys", siteWithoutStore: "data_dir: is missing"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		contains(t, want(t, exitFailed, "node", "reload"), problem)
		var log strings.Builder
		if err := reloadAndLog(t.Context(), s, slog.New(slog.NewTextHandler(&log, nil))); err == nil || strings.Count(log.String(), problem) != 1 {
			t.Errorf("the error is %v, and the log is %s", err, &log)
		}
		contains(t, want(t, exitOK, "room", "list", "-o", "json"), `"board"`)
	}
}

func TestInitWritesDataDir(t *testing.T) {
	for _, flags := range [][]string{nil, {"--data-dir="}, {"--domain=meet.example.org", "--acme", "--data-dir="}} {
		file := filepath.Join(t.TempDir(), "dragoman.yaml")
		want(t, exitOK, append([]string{"config", "init", file}, flags...)...)
		loaded, err := config.Load(config.Options{File: file, Sections: sections()})
		if err != nil || !filepath.IsAbs(loaded.DataDir) {
			t.Errorf("%q: data_dir is %q: %v", flags, loaded.DataDir, err)
		}
	}
	contains(t, want(t, exitOK, "config", "init", "--data-dir=/srv/meet"), "\ndata_dir: /srv/meet\n")
}

func TestChooseDataDir(t *testing.T) {
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flag, variable, file string
		uid                  int
		domain, want         string
	}{
		{"", "", "dragoman.yaml", 0, "", "/var/lib/dragoman"},
		{"", "", installedConfig, 1000, "", "/var/lib/dragoman"},
		{"", "", "/home/ann/dragoman.yaml", 1000, "", "/home/ann/dragoman-data"},
		{"", "", "/home/ann/dragoman.yaml", 1000, "meet.example.org", "/var/lib/dragoman"},
		{"", "", "", 1000, "", "/var/lib/dragoman"},
		{"", "/data", "", 65532, "", "/data"},
		{"own", "/data", installedConfig, 0, "", filepath.Join(here, "own")},
	} {
		t.Setenv("DRAGOMAN_DATA_DIR", c.variable)
		if got := chooseDataDir(config.Setup{DataDir: c.flag, Domain: c.domain}, c.file, c.uid); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
