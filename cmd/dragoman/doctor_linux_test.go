package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestDoctorAsServiceUser checks faults that root does not notice.
func TestDoctorAsServiceUser(t *testing.T) {
	if os.Geteuid() != 0 { // only root can switch
		contains(t, want(t, exitFailed, append([]string{"doctor", "--user=0:0"}, anyPorts()...)...), "cannot run the checks as user")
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
	check := func(code int, says ...string) {
		t.Helper()
		doctor, out := program(t, "doctor", "-c", file)
		if _ = doctor.Wait(); doctor.ProcessState.ExitCode() != code {
			t.Errorf("got %v, want exit code %d\n%s", doctor.ProcessState, code, out)
		}
		contains(t, out.String(), says...)
	}
	check(exitConfig, "the node cannot start as user", "permission denied")
	must(os.Chmod(key, 0o644))
	check(exitFailed, "chgrp ", "chmod g+r,o-rwx "+key)
	must(os.Chown(key, 0, nobody), os.Chmod(key, 0o640))
	check(exitOK, "is writable")
	if left, err := os.ReadDir(data); err != nil || len(left) > 0 {
		t.Errorf("the doctor left files: %v, %v", left, err)
	}
	must(os.WriteFile(filepath.Join(data, "dragoman.db"), nil, 0o644))
	check(exitFailed, "cannot write to "+filepath.Join(data, "dragoman.db"), "chown ")
	must(os.WriteFile(filepath.Join(data, "identity.key"), make([]byte, 32), 0o600))
	check(exitFailed, "cannot read the identity key", "chown")
}
