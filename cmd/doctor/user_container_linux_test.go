package doctor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
)

func TestReadContainer(t *testing.T) {
	const status = "Name:\tdragoman\nUid:\t4711\t4711\t4711\t4711\nGid:\t20\t20\t20\t20\nGroups:\t30 40 \n"
	groups := []int{20, 30, 40}
	for command, want := range map[string]*container{
		"/PROGRAM serve --config /etc/dragoman.yaml": {4711, groups, true},
		"/sbin/docker-init -- /PROGRAM serve":        {4711, groups, true},
		"/PROGRAM doctor":                            {4711, groups, false},
		"/sbin/init":                                 nil,
		"/sbin/docker-init -- sh":                    nil,
		"sudo /PROGRAM doctor":                       nil,
		"":                                           nil,
	} {
		dir := filepath.Dir(write(t, "status", status))
		cmdline := strings.NewReplacer(" ", "\x00", "PROGRAM", filepath.Base(os.Args[0])).Replace(command + " ")
		if err := os.WriteFile(filepath.Join(dir, "cmdline"), []byte(cmdline), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := readContainer(dir); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", command, got, want)
		}
	}
}

// enterContainer runs the test again as the first process of new PID and mount namespaces, with the argument "serve".
// It returns true in that process.
func enterContainer(t *testing.T) bool {
	t.Helper()
	if os.Getenv("TEST_IN_CONTAINER") != "" {
		if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
			t.Skip("cannot mount /proc: ", err)
		}
		return true
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", "serve")
	c.Env = append(os.Environ(), "TEST_IN_CONTAINER=1")
	c.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	switch out, err := c.CombinedOutput(); {
	case errors.Is(err, syscall.EPERM) || strings.Contains(string(out), "--- SKIP"):
		t.Skipf("the test needs root and namespaces: %v\n%s", err, out)
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// A node of compose.cluster.yaml runs as root, although its data directory belongs to the image's user.
func TestUserOfRootContainer(t *testing.T) {
	if !enterContainer(t) {
		return
	}
	dir := t.TempDir()
	if err := os.Chown(dir, 65532, 65532); err != nil {
		t.Skip("the image's user is not available: ", err)
	}
	if err := switchUser("", nil, dir); err != nil || os.Geteuid() != 0 {
		t.Fatalf("the checks run as user %d: %v", os.Geteuid(), err)
	}
	contains(t, fmt.Sprint(checkUser(t.Context(), &checkup{})), "user ok")
}

func TestUserWithoutAccount(t *testing.T) {
	for name, want := range map[string]string{
		"54711":        "54711 [54711] <nil>",
		"54711:20":     "54711 [20] <nil>",
		"-1":           "the user does not exist",
		"no-such-user": "the user does not exist",
	} {
		contains(t, fmt.Sprintln(lookupAccount(name, nil)), want)
	}
	contains(t, fmt.Sprintln(lookupAccount("54711", unit{"Group": {"54712"}})), "54711 [54712] <nil>")
}
