package doctor

import (
	"context"

	"golang.org/x/sys/unix"
)

// checkClock checks that the kernel's clock is synchronized. With a wrong clock, valid tokens and certificates are
// rejected.
func checkClock(context.Context, *checkup) []Finding {
	const what = "clock"
	var t unix.Timex
	if _, err := unix.Adjtimex(&t); err != nil {
		return []Finding{{what, "warn", "cannot read the synchronization status: " + err.Error(), ""}}
	}
	if t.Status&unix.STA_UNSYNC != 0 {
		return []Finding{{what, "warn", "is not synchronized", "run an NTP client (systemd-timesyncd, chrony)"}}
	}
	return []Finding{{what, "ok", "is synchronized", ""}}
}
