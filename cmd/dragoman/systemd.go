package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// supervisor is systemd, where it runs the node (sd_notify): it waits for the node to come
// up and to go, and starts it anew when it hangs. Elsewhere nobody is told anything.
type supervisor struct{ log *slog.Logger }

func (s supervisor) tell(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		s.log.Warn("systemd is not told how the node does", "err", err)
	}
}

// ready says that clients may come.
func (s supervisor) ready(at string) {
	s.tell(daemon.SdNotifyReady + "\nSTATUS=takes clients at " + at)
}

// goes says that the node goes, and asks for the time that its meetings have, which may be
// longer than TimeoutStopSec.
func (s supervisor) goes(patience time.Duration) {
	s.tell(fmt.Sprintf("%s\nSTATUS=lets its meetings end\nEXTEND_TIMEOUT_USEC=%d", daemon.SdNotifyStopping, patience.Microseconds()))
}

// watch says that the node lives for as long as it does, if somebody wants to know
// (WatchdogSec). It ends with ctx.
func (s supervisor) watch(ctx context.Context, alive func(context.Context) error) {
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
			s.tell(daemon.SdNotifyWatchdog)
		default:
			s.log.Error("the rooms do not answer: systemd starts the node anew unless they do soon", "err", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// unitNotifies reports whether the node's unit, where systemd would look for it below root, has
// Type=notify. The node can then extend its own stop timeout.
func unitNotifies(root string) bool {
	for _, dir := range []string{"etc", "usr/local/lib", "usr/lib"} {
		if unit, err := os.ReadFile(filepath.Join(root, dir, "systemd/system/dragoman.service")); err == nil {
			return strings.Contains(string(unit), "\nType=notify")
		}
	}
	return false
}
