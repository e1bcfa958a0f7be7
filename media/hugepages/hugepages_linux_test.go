package hugepages

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// large returns the bytes of this process that are in huge pages.
func large(t *testing.T) int {
	t.Helper()
	all, err := os.ReadFile("/proc/self/smaps_rollup")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(all)) {
		var kib int
		if n, _ := fmt.Sscanf(line, "AnonHugePages: %d kB", &kib); n == 1 {
			return kib << 10
		}
	}
	t.Fatalf("no AnonHugePages in %s", all)
	return 0
}

// If the system allows it, resident memory is collapsed into huge pages and its content is unchanged.
func TestRun(t *testing.T) {
	const size = 32 * blockSize
	data := bytes.Repeat([]byte("0123456789abcdef"), size/16)
	quit := make(chan struct{})
	close(quit) // ends each run at its first pause
	p := pass{quit: quit, heap: heap, collapse: collapse}
	total := 0
	for range 2 * size / blockSize {
		n, err := p.run()
		if errors.Is(err, errUnsupported) {
			if n != 0 {
				t.Errorf("%d blocks", n)
			}
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		total += n
	}
	if got := large(t); total == 0 || got < blockSize { // more if memory is not fragmented
		t.Errorf("%d blocks, %d bytes are in large pages, of %d", total, got, size)
	}
	if !bytes.Equal(data, bytes.Repeat([]byte("0123456789abcdef"), size/16)) {
		t.Error("the memory has changed")
	}
}
