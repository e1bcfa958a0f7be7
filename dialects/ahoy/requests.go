package ahoy

import (
	"maps"
	"slices"
)

// Requests returns the messageType of every message that clients can send.
func (Dialect) Requests() []string {
	return append(slices.Sorted(maps.Keys(requests)), slices.Sorted(maps.Keys(responseHandlers))...)
}
