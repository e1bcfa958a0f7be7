package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/cmd/doctor"
	testnode "dragoman/e2e/node"
)

// TestDoctorAsServiceUser checks faults that root does not notice, and that the advice fixes them.
func TestDoctorAsServiceUser(t *testing.T) {
	if os.Geteuid() != 0 { // only root can switch
		contains(t, want(t, exitFailed, append([]string{"doctor", "--user=0:0"}, testnode.FreePortFlags()...)...), "cannot run the checks as user")
		return
	}
	const nobody = 65534
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	sections, key := healthyConfig(t), write(t, "store.key", "a key of enough bytes")
	sections["store"] = "{key_file: '" + key + "'}"
	file, data := configured(t, sections), sections["data_dir"]
	must(os.Chmod(filepath.Dir(data), 0o755), os.Chmod(filepath.Dir(file), 0o755), os.Chmod(filepath.Dir(key), 0o755))
	must(os.Chmod(file, 0o644), os.Chown(data, nobody, nobody))
	check := func(code int, says ...string) string {
		t.Helper()
		c, out := program(t, "doctor", "-c", file, "-o", "json")
		if _ = c.Wait(); c.ProcessState.ExitCode() != code {
			t.Errorf("got %v, want exit code %d\n%s", c.ProcessState, code, out)
		}
		contains(t, out.String(), says...)
		return out.String()
	}
	// follow runs the advice for the first failure.
	follow := func(says ...string) {
		t.Helper()
		var found []doctor.Finding
		must(json.NewDecoder(strings.NewReader(check(exitFailed, says...))).Decode(&found))
		advice := found[slices.IndexFunc(found, func(f doctor.Finding) bool { return f.Grade == "fail" })].Advice
		if !strings.HasPrefix(advice, "ch") || !strings.Contains(advice, filepath.Dir(data)) {
			t.Fatalf("the advice is %q", advice)
		}
		must(exec.CommandContext(t.Context(), "sh", "-c", advice).Run())
	}
	follow("the node cannot start as user", "cannot read "+key)
	check(exitOK, "is writable")
	must(os.Chown(key, 0, 0), os.Chmod(key, 0o644))
	follow("chgrp ", "chmod g+r,o-rwx "+key)
	must(os.Rename(key, key+" 1"), os.Symlink(key+" 1", key), os.Chmod(key+" 1", 0o600), os.Chmod(filepath.Dir(key), 0o700))
	follow("chmod g+x " + filepath.Dir(key))
	follow("chmod g+r '" + key + " 1'")
	check(exitOK)
	if left, err := os.ReadDir(data); err != nil || len(left) > 0 {
		t.Errorf("the doctor left files: %v, %v", left, err)
	}
	must(os.WriteFile(filepath.Join(data, "dragoman.db"), nil, 0o644))
	follow("cannot write to " + filepath.Join(data, "dragoman.db"))
	must(os.WriteFile(filepath.Join(data, "identity.key"), make([]byte, 32), 0o600))
	follow("cannot read the identity key")
	check(exitOK)
}
