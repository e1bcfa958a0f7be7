//go:build !race

package port

import "testing"

// The portable device allocates under the race detector.
func TestPortableSocketAllocations(t *testing.T) { testSocketAllocations(t, true) }
