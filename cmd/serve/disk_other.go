//go:build !linux

package serve

// diskFree reports that the free space is unknown on this system.
func diskFree(string) (n uint64, known bool) { return 0, false }
