package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/config"
)

func TestDoctorChecksSystemdStopTimeout(t *testing.T) {
	c := &checkup{cfg: config.Default(), systemd: true}
	found := checkStop(t.Context(), c)
	if len(found) != 1 || found[0].Grade != "warn" || !strings.Contains(found[0].Advice, "TimeoutStopSec=1920") {
		t.Errorf("the defaults: %+v", found)
	}
	c.cfg.Drain = config.Drain{Timeout: time.Minute, Spread: 30 * time.Second}
	if found := checkStop(t.Context(), c); found != nil {
		t.Errorf("short enough: %+v", found)
	}
}

func TestDoctorAcceptsThePackagedUnit(t *testing.T) {
	unit, err := os.ReadFile("../../config/deploy/dragoman.service")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	dir := filepath.Join(root, "usr/lib/systemd/system") // as in "make install PREFIX=/usr"
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "dragoman.service"), unit, 0o600)); err != nil {
		t.Fatal(err)
	}
	if found := checkStop(t.Context(), &checkup{cfg: config.Default(), systemd: true, notifies: unitNotifies(root)}); len(found) > 0 {
		t.Errorf("the doctor warns about the packaged unit: %v", found)
	}
}
