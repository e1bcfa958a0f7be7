package config

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// deployFile returns a file of the deploy folder, after checking that it contains the given texts.
func deployFile(t *testing.T, name string, want ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range want {
		if !strings.Contains(string(text), w) {
			t.Errorf("%s lacks %q", name, w)
		}
	}
	return string(text)
}

func runShell(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// TestInstallBelowPrefix runs install.sh among stand-ins, so that even a faulty script cannot change the host.
func TestInstallBelowPrefix(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		"install.sh": deployFile(t, "install.sh"), "dragoman.service": deployFile(t, "dragoman.service"), "dragoman.sysusers": "",
		"installed.sh": "#!/bin/sh\necho changed the host\n", "notices.sh": "#!/bin/sh\n",
		"bin/dragoman": "#!/bin/sh\n", "bin/cp": "#!/bin/sh\n", "bin/id": "#!/bin/sh\necho 0\n",
	})
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	if out := runShell(t, dir+"/install.sh", dir+"/bin/dragoman", dir+"/bin/dragoman", "", dir+"/prefix"); strings.Contains(out, "changed the host") {
		t.Error(out)
	}
	if _, err := os.Stat(dir + "/prefix/share/doc/dragoman/THIRD-PARTY-NOTICES"); err != nil {
		t.Error(err)
	}
}

func TestPurge(t *testing.T) {
	deployFile(t, "nfpm.yaml", "postremove: config/deploy/purged.sh")
	root := t.TempDir()
	script := strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/").Replace(deployFile(t, "purged.sh"))
	writeFiles(t, root, map[string]string{
		"etc/dragoman/admin.key": "", "etc/dragoman/livekit.secret": "", "etc/dragoman/store.key": "", "var/lib/dragoman/dragoman.db": "",
	})
	for _, step := range []struct {
		action string
		left   int
	}{{"upgrade", 3}, {"remove", 3}, {"0", 3}, {"purge", 1}} {
		runShell(t, "-c", script, "postrm", step.action)
		if left, err := os.ReadDir(root + "/etc/dragoman"); len(left) != step.left {
			t.Errorf("after %s: %v, %v", step.action, left, err)
		}
	}
	if _, err := os.Stat(root + "/var/lib/dragoman/dragoman.db"); err != nil {
		t.Error(err)
	}
}

// TestNotices uses the modules of this package. A test binary does not list its modules, so a stand-in for
// "go version" does. TestRelease in cmd/dragoman uses the program.
func TestNotices(t *testing.T) {
	deployFile(t, "Dockerfile", "notices.sh /root-of-image/dragoman >/root-of-image/")
	deps := runShell(t, "-c", `go list -deps -f '{{with .Module}}{{if not .Main}}dep {{.Path}} {{.Version}}{{end}}{{end}}' . 2>/dev/null | sort -u`)
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"deps": deps, "go": "#!/bin/sh\n[ $1 = version ] || exec go \"$@\"\ncat \"$3\"\n"})
	t.Setenv("GO", dir+"/go")
	out := runShell(t, "deploy/notices.sh", dir+"/deps")
	want := []string{"Go: LICENSE", "Permission is hereby granted", "github.com/spf13/viper@"}
	for line := range strings.Lines(deps) {
		want = append(want, strings.Join(strings.Fields(line)[1:], "@")+": ")
	}
	for _, w := range want {
		if !strings.Contains(out, w) {
			t.Errorf("the notices lack %q", w)
		}
	}
}

func TestUnitReloadsWithoutKillProgram(t *testing.T) {
	// A shell cannot trap a signal that it inherits as ignored, as under nohup. A handled signal is reset by exec.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	const prefix = "\nExecReload=/bin/sh -c '"
	_, rest, _ := strings.Cut(deployFile(t, "dragoman.service", prefix, "\nSystemCallFilter=@system-service mincore\n"), prefix)
	command, _, _ := strings.Cut(rest, "'\n")
	if out := runShell(t, "-c", "PATH=/nonexistent MAINPID=$$; trap 'echo reloaded' HUP; "+strings.ReplaceAll(command, "$$", "$")+"; :"); out != "reloaded\n" {
		t.Errorf("the output is %q", out)
	}
}

func TestProxySamples(t *testing.T) {
	deployFile(t, "nginx.conf", "client_max_body_size 2m;")
	deployFile(t, "haproxy.cfg", "\tbind :::80 v6only\n", "\tbind :::443 v6only ssl crt ")
	deployFile(t, "Caddyfile", "\tstream_close_delay ")
}
