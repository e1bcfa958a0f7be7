package tap

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// keptFailures is how many of the latest failures the dashboard lists.
const keptFailures = 50

// Failed adds a client that was refused or lost to the list. Name and room may be empty.
func (h *Hub) Failed(dialect string, remote netip.Addr, name string, room bridge.RoomID, reason string) {
	short := func(s string) string { return fmt.Sprintf("%.200s", s) } // clients choose these texts
	f := admin.FailedConnection{At: time.Now(), Dialect: dialect, Name: short(name), Reason: short(reason)}
	if remote.IsValid() {
		f.Remote = remote.String()
	}
	if !room.Internal() {
		f.Room = short(string(room))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failures = slices.Insert(h.failures[:min(len(h.failures), keptFailures-1)], 0, f)
}

// Failures returns the latest failures, the newest first.
func (h *Hub) Failures() []admin.FailedConnection {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.failures)
}
