package livekit

import (
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/driver"
)

// Dialect is the Member.Dialect of participants connected to a LiveKit server.
const Dialect = "LiveKit"

// Guest is the driver of a client connected to a LiveKit server.
type Guest = driver.Guest

// New creates a guest that has not joined yet. Its name is also its identity.
func New(s *livekittest.Server, name string, o livekittest.JoinOptions) *Guest {
	return driver.NewGuest(s.Door(), name, o)
}
