package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// forbidFile lets the calling goroutine read all files below root but one, until the test ends.
func forbidFile(t *testing.T, root, name string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Dir(root), func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o755) })
	if err != nil || os.Chmod(filepath.Join(root, name), 0) != nil {
		t.Fatal("cannot change the permissions", err)
	}
	if os.Geteuid() == 0 {
		runtime.LockOSThread()
		_ = unix.Setfsuid(65534) // of this thread; the call reports no errors
		t.Cleanup(func() {
			_ = unix.Setfsuid(0)
			runtime.UnlockOSThread()
		})
	}
	if !isReadable(filepath.Join(root, packagedUnit)) {
		t.Skip("only root can reach the temporary directory")
	}
}

func TestAdminCommandsWithoutRoot(t *testing.T) {
	const at, own = siteListener, "DRAGOMAN_ADMIN_KEY=" + callerKey
	site := siteHost(siteFile(at))
	withSecret := siteHost(siteFile(at)+"store: {url: 'postgres://db/site', key_file: ROOT/secret}", "secret", "the key of this test's store")
	hidden := siteHost(siteFile(at), unitDropIn, "EnvironmentFile=ROOT/env", "env", "")
	movedNode := fakeNode{9292, 999, "dragoman.service"}
	moved := hidden.withNodes(movedNode, fakeNode{9191, 1000, "other.service"})
	for forbidden, rows := range map[string][]siteCase{
		installedConfig: {
			{"installed file", site, "", own, defaultListener, callerKey, ""},
			{"installed file by variable", site, "", "DRAGOMAN_CONFIG=ROOT" + installedConfig, defaultListener, "", ""},
			{"installed file by flag", site, "--config=ROOT" + installedConfig, "", "", "", "permission denied"},
			{"unit's listener", siteHost(siteFile(""), unitDropIn, "Environment=DRAGOMAN_ADMIN_LISTEN=:9191"), "", own, at, callerKey, ""},
		},
		"srv/meet.yaml": {{"another file", site, "", "DRAGOMAN_CONFIG=ROOT/srv/meet.yaml", "", "", "permission denied"}},
		"secret":        {{"store's key", withSecret, "", "", at, operatorKey, ""}},
		"env": {
			{"unit's variables", hidden.withNodes(serviceNode, fakeNode{9090, 1000, "other.service"}), "", "", at, operatorKey, ""},
			{"unit's variables and --config", hidden.withNodes(serviceNode), "--config=ROOT" + installedConfig, "", at, operatorKey, ""},
			{"unit's variables and a URL", hidden, "--url=" + at, own, at, callerKey, ""},
			{"unverified URL", hidden, "--url=" + at, "", at, "", ""},
			{"stopped service", hidden.withNodes(fakeNode{9191, 999, "other.service"}), "", "", "", "", "env, which may set keys"},
			{"moved listener", moved, "", own, "", "", "listens on port 9191"},
			{"moved listener and --config", moved, "--config=ROOT" + installedConfig, "", "", "", "pass --url"},
			{"two nodes of one user", hidden.withNodes(movedNode, fakeNode{9191, 999, "other.service"}), "", "", "", "", "pass --url"},
		},
	} {
		for _, row := range rows {
			t.Run(row.name, func(t *testing.T) {
				root := row.host.enter(t, row.variables)
				forbidFile(t, root, forbidden)
				row.check(t, root, []string{"healthcheck"})
				row.check(t, root, []string{"room", "list"})
				if row.name == "installed file" || row.name == "unit's variables" {
					_, _, err := runOn(t, root, "user", "add", "ida")
					contains(t, fmt.Sprint(err), "run the command as root")
				}
			})
		}
	}
}
