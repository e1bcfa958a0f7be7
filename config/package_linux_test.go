package config

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// TestInstallBelowPrefix runs install.sh among stand-ins, so that even a faulty script cannot change the host. The
// operator's umask must not reach the files, also not those of an earlier installation.
func TestInstallBelowPrefix(t *testing.T) {
	dir := t.TempDir()
	const program = `#!/bin/sh
[ "$1" = manual ] || exit 0
for f in man/man1/dragoman.1 bash-completion/completions/dragoman zsh/site-functions/_dragoman fish/vendor_completions.d/dragoman.fish; do
  mkdir -p "$2/${f%/*}" && touch "$2/$f"
done`
	writeFiles(t, dir, map[string]string{
		"install.sh": deployFile(t, "install.sh"), "dragoman.service": deployFile(t, "dragoman.service"), "dragoman.sysusers": "",
		"installed.sh": "#!/bin/sh\necho changed the host\n", "notices.sh": "#!/bin/sh\n",
		"bin/dragoman": program, "manual.sh": "#!/bin/sh\ninstall -m 600 /dev/null $1/README.md\n", "bin/id": "#!/bin/sh\necho 0\n",
	})
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	for _, before := range []string{":", "chmod 600 $(find prefix -type f)"} {
		out := runShell(t, "-c", `cd "$0" && umask 077 && `+before+` && sh install.sh bin/dragoman bin/dragoman "" "$0/prefix"`, dir)
		if strings.Contains(out, "changed the host") {
			t.Error(out)
		}
		if private := runShell(t, "-c", `find "$0" ! -perm -o=r`, dir+"/prefix"); private != "" {
			t.Errorf("other users cannot read\n%s", private)
		}
	}
	if _, err := os.Stat(dir + "/prefix/share/doc/dragoman/THIRD-PARTY-NOTICES"); err != nil {
		t.Error(err)
	}
}

// TestNotices uses the modules of this package. A test binary does not list its modules, so a stand-in for
// "go version" does. TestInstall in cmd/dragoman uses the program.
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

func TestProxySamples(t *testing.T) {
	deployFile(t, "nginx.conf", "client_max_body_size 2m;")
	deployFile(t, "haproxy.cfg", "\tbind :::80 v6only\n", "\tbind :::443 v6only ssl crt ")
	deployFile(t, "Caddyfile", "\tstream_close_delay ")
}
