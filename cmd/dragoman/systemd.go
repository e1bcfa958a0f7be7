package main

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// systemdNotifier reports readiness, shutdown and watchdog keep-alives to systemd (sd_notify). Outside systemd it
// does nothing.
type systemdNotifier struct{ log *slog.Logger }

func (s systemdNotifier) notify(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("could not notify systemd", "err", err)
	}
}

// waiting shows in "systemctl status" why the node has not started. It does not extend the start timeout, which would
// block "systemctl start" and the boot indefinitely; the unit restarts the node instead.
func (s systemdNotifier) waiting(reason string) { s.notify("STATUS=" + reason) }

// notifyFailure shows in "systemctl status" why the node has stopped. It does nothing if err is nil.
func notifyFailure(err error) {
	if err == nil {
		return
	}
	const longest = 1000 // systemd ignores a message above 4 KiB
	reason := escapeControl(strings.Join(strings.Fields(err.Error()), " "), "")
	reason = strings.ToValidUTF8(reason[:min(len(reason), longest)], "")
	_, _ = daemon.SdNotify(false, "STATUS="+reason) // the error also goes to the journal
}

// ready reports that the node accepts clients.
func (s systemdNotifier) ready(at string) {
	s.notify(daemon.SdNotifyReady + "\nSTATUS=accepting clients at " + at)
}

// stopping reports that the node is draining, and extends the stop timeout, because the drain may take longer than
// TimeoutStopSec.
func (s systemdNotifier) stopping(timeout time.Duration) {
	s.notify(fmt.Sprintf("%s\nSTATUS=draining\nEXTEND_TIMEOUT_USEC=%d", daemon.SdNotifyStopping, timeout.Microseconds()))
}

// runWatchdog sends keep-alives while alive succeeds, if the unit sets WatchdogSec. It returns when ctx ends.
func (s systemdNotifier) runWatchdog(ctx context.Context, alive func(context.Context) error) {
	within, err := daemon.SdWatchdogEnabled(false)
	if err != nil || within == 0 {
		return
	}
	pause := within / 3
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		look, cancel := context.WithTimeout(ctx, pause)
		err := alive(look)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			s.notify(daemon.SdNotifyWatchdog)
		default:
			s.log.Error("liveness check failed; the systemd watchdog will restart the node unless it recovers", "err", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
