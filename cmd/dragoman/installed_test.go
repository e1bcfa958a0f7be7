package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// A fakeHost is a tree of files, and the variables that every process in it has. A text that starts with -> is a symbolic link.
// ROOT stands for the tree's directory.
type fakeHost struct {
	files     map[string]string
	variables string
}

const (
	packagedUnit = "usr/lib/systemd/system/dragoman.service"
	unitDropIn   = "etc/systemd/system/dragoman.service.d/site.conf"
	sqliteSite   = "data_dir: /var/lib/dragoman\n"
	postgresSite = "store: {url: 'postgres://db/site', key: the key of this test's store}\n"
)

func packagedHost(configuration string, more ...string) fakeHost {
	h := fakeHost{files: map[string]string{
		installedConfig: configuration, packagedUnit: "ExecStart=/usr/bin/dragoman serve --config " + installedConfig, "proc/1/cmdline": "/sbin/init\x00",
	}}
	for i := 0; i < len(more); i += 2 {
		h.files[more[i]] = more[i+1]
	}
	return h
}

// serveWith returns the lines of a drop-in that replace the flags of the packaged unit.
func serveWith(flags string) string {
	return "ExecStart=\nExecStart=/usr/bin/dragoman serve " + flags + "\n"
}

// containerHost has the image's files. Its main process runs command.
func containerHost(file, configuration, command, variables string) fakeHost {
	variables = "DRAGOMAN_DATA_DIR=/data " + variables
	return fakeHost{map[string]string{
		file: configuration, "dragoman": "",
		"proc/1/cmdline": strings.ReplaceAll("/dragoman "+command, " ", "\x00"), "proc/1/environ": strings.ReplaceAll(variables, " ", "\x00"),
	}, variables}
}

// enter writes the host's files, sets its variables and further ones, and returns its root.
func (h fakeHost) enter(t *testing.T, variables string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range h.files {
		name = filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(name), 0o700)
		if target, isLink := strings.CutPrefix(text, "->"); isLink {
			err = cmp.Or(err, os.Symlink(target, name))
		} else {
			err = cmp.Or(err, os.WriteFile(name, []byte(strings.ReplaceAll(text, "ROOT", root)), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	clearVariables := func() {
		for _, v := range os.Environ() {
			if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "DRAGOMAN_") {
				os.Unsetenv(name)
			}
		}
	}
	for _, v := range os.Environ() {
		if name, value, _ := strings.Cut(v, "="); strings.HasPrefix(name, "DRAGOMAN_") {
			t.Setenv(name, value) // restores it afterwards
		}
	}
	clearVariables()
	t.Cleanup(clearVariables) // a command adopts the node's variables
	for v := range strings.FieldsSeq(h.variables + " " + variables) {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, strings.ReplaceAll(value, "ROOT", root))
	}
	return root
}

func TestCommandsUseTheSitesConfiguration(t *testing.T) {
	const key, unitURL = " DRAGOMAN_STORE_KEY=the-key-of-this-store", "DRAGOMAN_STORE_URL=postgres://db/unit"
	sqlite, postgres, broken := packagedHost(sqliteSite), packagedHost(sqliteSite+postgresSite), packagedHost("->missing")
	withVariables := packagedHost(sqliteSite, unitDropIn, "Environment="+unitURL+key)
	withoutURL := packagedHost(sqliteSite, unitDropIn, "Environment=DRAGOMAN_STORE_URL_FILE=%d/url")
	hidden := packagedHost(sqliteSite, unitDropIn, "EnvironmentFile=-%h/variables")
	startedWith := func(flags string) fakeHost {
		return packagedHost(sqliteSite, unitDropIn, "StateDirectory=meet\nExecStart=\n"+sqlite.files[packagedUnit]+" "+flags)
	}
	const ownVariables = "DRAGOMAN_DEV=false DRAGOMAN_DATA_DIR=/own" + key
	withoutFile := packagedHost(postgresSite, unitDropIn, serveWith("")+"Environment="+ownVariables)
	pod := containerHost(installedConfig, postgresSite, "serve --config "+installedConfig, "DRAGOMAN_CLUSTER_NODE=meet-0 DRAGOMAN_DEV=false")
	for _, row := range []struct {
		name               string
		host               fakeHost
		command, variables string
		want               string // the mode, the store's URL and data_dir, or a part of the error
	}{
		{"installed", postgres, "backup", "", "site postgres://db/site /var/lib/dragoman"},
		{"another key by flag", postgres, "backup --log-level=debug", "", "site postgres://db/site /var/lib/dragoman"},
		{"another key by variable", postgres, "backup", "DRAGOMAN_LOG_LEVEL=debug", "site postgres://db/site /var/lib/dragoman"},
		{"only variables", broken, "check", "DRAGOMAN_DEV=false DRAGOMAN_DATA_DIR=/own", "site  /own"},
		{"the node's own mode", postgres, "backup", "DRAGOMAN_DEV=false", "site postgres://db/site /var/lib/dragoman"},
		{"only variables beside a database", postgres, "backup", "DRAGOMAN_DEV=false DRAGOMAN_DATA_DIR=/var/lib/dragoman", "site  /var/lib/dragoman"},
		{"development mode", broken, "backup --dev", "", "dev  "},
		{"development mode by variable", broken, "backup", "DRAGOMAN_DEV=1", "dev  "},
		{"no file", broken, "backup", "DRAGOMAN_CONFIG=", "dev  "},
		{"no file by flag", broken, "backup --config=", "", "dev  "},
		{"no site", fakeHost{}, "backup", "", "dev  "},
		{"not yet configured", fakeHost{files: map[string]string{packagedUnit: sqlite.files[packagedUnit]}}, "check", "", "dev  "},
		{"unreadable", broken, "backup", "", "cannot read the configuration of the installed node"},
		{"unreadable with a key", broken, "check --data-dir=/copy", "", "cannot read the configuration of the installed node"},
		{"unreadable for a token", broken, "livekit", "", "dev  "},

		{"named directory", postgres, "restore --data-dir=/copy", "", "dev  /copy"},
		{"named directory without root", broken, "restore --data-dir=/copy", "", "dev  /copy"},
		{"named directory by variable", postgres, "restore", "DRAGOMAN_DATA_DIR=/data", "dev  /data"},
		{"named abandoned directory", postgres, "restore --data-dir=/var/lib/dragoman", "", "dev  /var/lib/dragoman"},
		{"named own directory", sqlite, "erase-user --data-dir=/var/lib/dragoman/", "", "site  /var/lib/dragoman/"},
		{"named database", sqlite, "restore", "DRAGOMAN_STORE_URL=postgres://db/copy" + key, "dev postgres://db/copy "},
		{"checked directory", postgres, "check --data-dir=/copy", "", "site postgres://db/site /copy"},

		{"unit's variables", withVariables, "backup", "", "site postgres://db/unit /var/lib/dragoman"},
		{"unit's variables in the shell", withVariables, "backup", unitURL, "site postgres://db/unit /var/lib/dragoman"},
		{"unit's variables overridden", withVariables, "check", "DRAGOMAN_STORE_URL=postgres://db/new", "site postgres://db/new /var/lib/dragoman"},
		{"named directory that the unit has abandoned", withVariables, "restore --data-dir=/var/lib/dragoman", "", "dev  /var/lib/dragoman"},
		{
			"unit's file and flags",
			packagedHost(postgresSite, "srv/meet.yaml", sqliteSite, unitDropIn,
				"WorkingDirectory=/srv\nExecStart=\nExecStart=/usr/bin/dragoman serve --ports-file /run/ports -c meet.yaml --data-dir data"),
			"backup", "", "site  /srv/data",
		},
		{
			"stopped unit's mail password", packagedHost(sqliteSite, unitDropIn, "Environment=DRAGOMAN_MAIL_PASSWORD_FILE=%d/mail"),
			"restore", "", "site  /var/lib/dragoman",
		},
		{
			"stopped unit's certificate", packagedHost(sqliteSite, unitDropIn, "Environment=DRAGOMAN_TLS_MODE=files DRAGOMAN_TLS_CERT_FILE=%d/cert "+unitURL+key),
			"restore", "", "site postgres://db/unit /var/lib/dragoman",
		},
		{"stopped unit's database", withoutURL, "restore", "", "cannot determine DRAGOMAN_STORE_URL_FILE"},
		{"stopped unit's check", withoutURL, "check", "", "site  /var/lib/dragoman"},
		{
			"credential's source", packagedHost(sqliteSite, unitDropIn, "LoadCredential=url:"+write(t, "url", "postgres://db/unit")+"\n"+withoutURL.files[unitDropIn]+key),
			"restore", "", "site postgres://db/unit /var/lib/dragoman",
		},
		{"systemd's variable", startedWith("--data-dir ${STATE_DIRECTORY} --http-public-url https://%H"), "restore", "", "site  /var/lib/meet"},
		{"unknown variable", startedWith("--data-dir ${HOME}/data"), "restore", "", "cannot determine --data-dir"},
		{"unknown specifier", startedWith("--data-dir %h/data"), "restore", "", "cannot determine --data-dir"},
		{"unit's missing file", packagedHost(sqliteSite, unitDropIn, "Environment=DRAGOMAN_MAIL_PASSWORD_FILE=/typo"), "check", "", "mail.password_file"},
		{"hidden variables", hidden, "backup", "", "no node is using the store"},
		{"stopped unit with hidden variables, by file", hidden, "backup --config=ROOT" + installedConfig, "", "site  /var/lib/dragoman"},
		{"stopped unit with hidden variables, by directory", hidden, "restore --data-dir=/var/lib/dragoman", "", "site  /var/lib/dragoman"},
		{"stopped unit with a hidden file", startedWith("--config %h/meet.yaml"), "check", "", "site  /var/lib/dragoman"},
		{"unit without a file", withoutFile, "backup", "", "site  /own"},
		{"unit without a file, its variables in the shell", withoutFile, "backup", ownVariables, "site  /own"},
		{"unit with only flags", packagedHost(postgresSite, unitDropIn, serveWith("--dev=false --data-dir /own")), "backup", "DRAGOMAN_DEV=0", "site  /own"},
		{"unit in development mode", packagedHost(postgresSite, unitDropIn, serveWith("--data-dir /own")), "backup", "", "dev  /own"},
		{"unit's missing configuration", packagedHost(postgresSite, unitDropIn, serveWith("-c /srv/meet.yaml")), "backup", "", "cannot read the configuration"},
		{
			"unit with a wrapper", packagedHost(sqliteSite, unitDropIn, "ExecStart=\nExecStart=/bin/sh -c /srv/start\nEnvironment="+unitURL+key),
			"backup", "", "site postgres://db/unit /var/lib/dragoman",
		},
		{"directory beside the file", withVariables, "restore --data-dir=/copy --config=ROOT" + installedConfig, "", "site  /copy"},

		{"pod", pod, "backup", "", "site postgres://db/site /data"},
		{"pod's doctor", pod, "check", "", "site postgres://db/site /data"},
		{"named directory in a pod", pod, "restore --data-dir=/tmp/copy", "", "site  /tmp/copy"},
		{"named directory by variable in a pod", pod, "restore", "DRAGOMAN_DATA_DIR=/tmp/copy", "site  /tmp/copy"},
		{"container with its own path", containerHost("conf/a.yaml", postgresSite, "serve --config=/conf/a.yaml", ""), "backup", "", "site postgres://db/site /data"},
		{"container for one command", containerHost(imageConfig, "data_dir: /data", "store restore -", unitURL+key), "restore", "", "site postgres://db/unit /data"},
		{"container without a file", containerHost(imageConfig, postgresSite, "serve", ""), "backup", "", "dev  /data"},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := &cobra.Command{Use: row.command}
			var warnings strings.Builder
			c.SetErr(&warnings)
			root := row.host.enter(t, row.variables)
			c.SetContext(context.WithValue(t.Context(), hostKey{}, host{root: root}))
			src := sourceFlags(c)
			src.opensNoStore, src.acceptsDev = c.Name() == "check", c.Name() == "livekit"
			addKeyFlags(c)
			if err := c.ParseFlags(strings.Fields(strings.ReplaceAll(row.command, "ROOT", root))); err != nil {
				t.Fatal(err)
			}
			loaded, err := src.load()
			if err != nil {
				contains(t, err.Error(), row.want)
				return
			}
			mode := map[bool]string{false: "site", true: "dev"}[loaded.Dev]
			if got := fmt.Sprint(mode, " ", string(loaded.Store.URL), " ", loaded.DataDir); got != row.want {
				t.Errorf("got %q, want %q", got, row.want)
			}
			skipsFile := strings.HasPrefix(row.name, "named") && row.name != "named own directory" || c.Name() == "livekit"
			if warns := skipsFile || strings.HasPrefix(row.name, "stopped"); warns != (warnings.Len() > 0) {
				t.Errorf("the warnings are %q", &warnings)
			}
		})
	}
}
