//go:build !unix

package socket

// tryWrite writes nothing, because a write could block.
func tryWrite(uintptr, []byte) int { return 0 }
