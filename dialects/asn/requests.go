package asn

import (
	"slices"

	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// Requests returns the names of all operations and the patterns of all HTTP routes that clients can use.
func (*Dialect) Requests() []string {
	var all dialects.Patterns
	new(server).mount(&all)
	for _, op := range rose.Operations() {
		if methods[op.ID] != nil || actions[op.ID] != nil {
			all = append(all, op.Name)
		}
	}
	slices.Sort(all)
	return all
}
