package bench

import (
	"fmt"
	"os"
	"strings"
)

// residentBytes returns a process's resident memory from its status file in /proc, or 0 if that is unavailable.
func residentBytes(file string) int {
	status, err := os.ReadFile(file)
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(status)) {
		var kib int
		if n, _ := fmt.Sscanf(line, "VmRSS: %d kB", &kib); n == 1 {
			return kib << 10
		}
	}
	return 0
}
