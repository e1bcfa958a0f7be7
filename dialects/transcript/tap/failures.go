package tap

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// keptFailures is the number of recent failures that the dashboard lists.
const keptFailures = 50

// LoginRefused is the reason that the login rate limiter reports. It does not know the client's connection, which may
// report the same attempt immediately afterwards.
const LoginRefused = "log-in refused"

// isSameAttempt reports whether next is the consequence of a refused login.
func isSameAttempt(login, next admin.FailedConnection) bool {
	sameClient := login.Dialect == next.Dialect && login.Remote == next.Remote
	sameRoom := login.Room == next.Room || login.Room == "" || next.Room == ""
	follows := login.Reason == LoginRefused && next.Reason != LoginRefused && next.At.Sub(login.At) < time.Second
	return sameClient && sameRoom && follows
}

// Failed adds a refused or lost connection to the list of failures. name and room may be empty.
func (h *Hub) Failed(dialect string, remote netip.Addr, name string, room bridge.RoomID, reason string) {
	short := func(s string) string { return fmt.Sprintf("%.200s", s) } // clients control these strings
	f := admin.FailedConnection{At: time.Now(), Dialect: dialect, Name: short(name), Reason: short(reason)}
	if remote.IsValid() {
		f.Remote = remote.String()
	}
	if !room.Internal() {
		f.Room = fmt.Sprintf("%.*s", bridge.MaxRoomID, room)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.IndexFunc(h.failures, func(login admin.FailedConnection) bool { return isSameAttempt(login, f) }); i >= 0 {
		f.Name = cmp.Or(f.Name, h.failures[i].Name)
		f.Room = cmp.Or(f.Room, h.failures[i].Room)
		f.Reason += " (" + LoginRefused + ")"
		h.failures = slices.Delete(h.failures, i, i+1)
	}
	h.failures = slices.Insert(h.failures[:min(len(h.failures), keptFailures-1)], 0, f)
}

// MediaFailed adds a participant's failed peer connection to the list of failures.
func (h *Hub) MediaFailed(room bridge.RoomID, id bridge.ParticipantID, reason string) {
	h.mu.Lock()
	c := h.participants[id.String()]
	h.mu.Unlock()
	if c == nil { // the client is reconnecting, or its room is internal
		h.Failed("", netip.Addr{}, "", room, reason)
		return
	}
	c.mu.Lock()
	name := c.last.name
	c.mu.Unlock()
	h.Failed(c.dialect, c.remote, name, room, reason)
}

// Failures returns the latest failures, the newest first.
func (h *Hub) Failures() []admin.FailedConnection {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.failures)
}
