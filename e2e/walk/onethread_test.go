//go:build race && !long

package walk

import "runtime"

// The race detector crashes if two threads run timers of one synctest bubble together (go.dev/issue/78156).
// Whole nodes in virtual time have enough timers for that.
var _ = runtime.GOMAXPROCS(1)
