package nkmedia

import (
	"maps"
	"slices"
)

// Requests lists all requests that clients can send, as class/subclass/cmd.
func (Dialect) Requests() []string {
	return append(slices.Sorted(maps.Keys(commands())), core+"/user/login")
}
