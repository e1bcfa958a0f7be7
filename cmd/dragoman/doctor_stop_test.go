package main

import (
	"strings"
	"testing"
	"time"

	"dragoman/config"
)

func TestDoctorChecksSystemdStopTimeout(t *testing.T) {
	p := &checkup{cfg: config.Default(), systemd: true}
	found := checkStop(t.Context(), p)
	if len(found) != 1 || found[0].Grade != "warn" || !strings.Contains(found[0].Advice, "TimeoutStopSec=1920") {
		t.Errorf("the defaults: %+v", found)
	}
	p.cfg.Drain = config.Drain{Timeout: time.Minute, Spread: 30 * time.Second}
	if found := checkStop(t.Context(), p); found != nil {
		t.Errorf("short enough: %+v", found)
	}
}
