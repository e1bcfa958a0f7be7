package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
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
	p := &checkup{unit: readUnit(root, file)}
	if got := defaultUser(p.unit, ""); got != "meet" {
		t.Errorf("got user %q, want meet", got)
	}
	contains(t, fmt.Sprint(checkUser(t.Context(), p)), "warn", "the service runs as meet")
	for dir, want := range map[string]int{"/var/lib/dragoman": 0, "/srv/meet/data": 0, "/srv/meeting": 1, "/home/ann/data": 2} {
		p.cfg.DataDir = dir
		if found := checkSandbox(t.Context(), p); len(found) != want {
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
