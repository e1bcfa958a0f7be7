package store

import (
	"bytes"
	"encoding/json"
	"time"
)

// revocationRecord is the form in which gate.Revocations stores a revocation.
type revocationRecord struct {
	At           time.Time `json:"at"`
	UndatedUntil time.Time `json:"undated_until"`
}

// parseRevocation returns the time up to which a ticket revokes, or false for any other ticket. It judges by the value,
// because a ticket may have no kind.
func parseRevocation(value []byte) (at time.Time, ok bool) {
	var r revocationRecord
	ok = bytes.HasPrefix(value, []byte(`{"at":`)) && bytes.Contains(value, []byte(`"undated_until":`)) && json.Unmarshal(value, &r) == nil
	return r.At, ok
}
