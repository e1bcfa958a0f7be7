package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestUnit(t *testing.T) {
	root, file := t.TempDir(), write(t, "dragoman.yaml", "")
	packaged, err := os.ReadFile("../../config/deploy/dragoman.service")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"usr/lib/systemd/system/dragoman.service":             strings.ReplaceAll(string(packaged), "/etc/dragoman/dragoman.yaml", file),
		"etc/systemd/system/dragoman.service.d/override.conf": "[Service]\nUser=meet\nReadWritePaths=-/srv/meet\n",
	} {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if u := readUnit(root, write(t, "other.yaml", "")); u != nil {
		t.Error("the unit applies to another configuration")
	}
	c := &checkup{unit: readUnit(root, file)}
	if got := defaultUser(c.unit, ""); got != "meet" {
		t.Errorf("got user %q, want meet", got)
	}
	contains(t, fmt.Sprint(checkUser(t.Context(), c)), "warn", "the service runs as meet")
	for dir, want := range map[string]int{"/var/lib/dragoman": 0, "/srv/meet/data": 0, "/srv/meeting": 1, "/home/ann/data": 2} {
		c.cfg.DataDir = dir
		if found := checkSandbox(t.Context(), c); len(found) != want {
			t.Errorf("%s: got %v, want %d findings", dir, found, want)
		}
	}
}

func TestDisk(t *testing.T) {
	contains(t, fmt.Sprint(checkDisk(t.Context(), &checkup{cfg: loopbackConfig(t)})), "MiB are free")
	contains(t, fmt.Sprint(gradeDisk("d", 4096, false)), "fail is full")
	contains(t, fmt.Sprint(gradeDisk("d", 1<<30, true)), "fail is full: no inodes")
	contains(t, fmt.Sprint(gradeDisk("d", 50<<20, false)), "warn is almost full")
	contains(t, fmt.Sprint(gradeDisk("d", 1<<30, false)), "disk ok")
}

func TestUnitEnvironment(t *testing.T) {
	t.Chdir(t.TempDir()) // these calls also restore the process's state
	for _, name := range []string{"DRAGOMAN_A", "DRAGOMAN_B", "DRAGOMAN_C", "DRAGOMAN_SHELL", "OPTIONS"} {
		t.Setenv(name, "from the shell")
	}
	file := write(t, "dragoman.yaml", "")
	variables, dir := write(t, "env", "# DRAGOMAN_A=comment\nDRAGOMAN_B = 'it \"is\" b'\nOPTIONS=--one 1 --two=2\n"), filepath.Dir(file)
	u := unit{}
	u.read(write(t, "unit", `ExecStart=/usr/bin/dragoman serve --ports-file /run/ports -c dragoman.yaml $OPTIONS
Environment="DRAGOMAN_A=a \"b\" 5%%" DRAGOMAN_B=overridden \
  DRAGOMAN_C=%S/c
EnvironmentFile=-/nonexistent/optional
EnvironmentFile=/nonexistent/required
WorkingDirectory=`+dir+"\nEnvironmentFile="+variables))
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	config, one, two := flags.StringP("config", "c", file, ""), flags.String("one", "", ""), flags.String("two", "", "")
	if err := flags.Set("two", "given"); err != nil {
		t.Fatal(err)
	}
	found, err := u.apply(flags)
	if err != nil || len(found) != 2 {
		t.Fatal(found, err)
	}
	contains(t, fmt.Sprint(found[0]), "fail EnvironmentFile=/nonexistent/required")
	got := []string{os.Getenv("DRAGOMAN_A"), os.Getenv("DRAGOMAN_B"), os.Getenv("DRAGOMAN_C"), os.Getenv("DRAGOMAN_SHELL"), *config, *one, *two, absolute(".")}
	if want := []string{`a "b" 5%`, `it "is" b`, "/var/lib/c", "", file, "1", "given", dir}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	u["LimitNOFILE"] = []string{"512:1024"}
	contains(t, fmt.Sprint(checkSystem(t.Context(), &checkup{unit: u})), "warn the limit is 1024")
}
