// Package hugepages backs the Go heap with transparent huge pages.
//
// Each connection's state is spread over about a hundred allocations, and consecutive audio packets belong to
// different connections. With 4 KiB pages, TLB misses are a tenth of the cost of an audio packet (the TLB holds a
// few thousand entries). Go leaves the page size to the system, and most systems use huge pages only on request.
package hugepages

import (
	"errors"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

const (
	pageSize  = 4 << 10
	blockSize = 2 << 20 // one huge page
	// denseFrom is how many pages of a block must be resident, so that a huge page adds at most a third. Go
	// returns unused memory in small pieces.
	denseFrom = full * 3 / 4
	full      = blockSize / pageSize
	// maxBlocksPerPass limits one pass.
	maxBlocksPerPass = 128
	// Collapsing a block takes 0.5 to 5 ms, during which threads that access it wait. A pause of pauseFactor times as
	// long follows, because a series would use up a small CPU quota. Checking a huge page takes less than minPausedWork.
	pauseFactor   = 100
	minPausedWork = 100 * time.Microsecond
	// minHeapBlocks is the smallest heap that is collapsed. For a smaller one the TLB suffices, and copying would
	// cost more than it saves.
	minHeapBlocks = 16
	every         = 5 * time.Second
)

// errUnsupported means that huge pages are unavailable or disabled on this system.
var errUnsupported = errors.New("transparent huge pages are unavailable")

// Maintain collapses the heap into huge pages as it grows, until quit is closed.
func Maintain(quit <-chan struct{}) {
	p := &pass{quit: quit, heap: heap, collapse: collapse}
	repeatPass(quit, p.run)
}

func repeatPass(quit <-chan struct{}, run func() (int, error)) {
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-quit:
			return
		case <-t.C:
		}
		if _, err := run(); errors.Is(err, errUnsupported) {
			return
		} // other errors are retried in the next pass
	}
}

// pass walks the heap incrementally.
type pass struct {
	quit     <-chan struct{}
	heap     func() ([]uintptr, error)
	collapse func(at uintptr, dense int) (bool, error)
	next     uintptr
}

// run processes the next blocks after those of the previous run, and returns how many of them are huge pages now.
func (p *pass) run() (large int, err error) {
	blocks, err := p.heap()
	if err != nil || len(blocks) < minHeapBlocks {
		return 0, err
	}
	from, dense := 0, dense(len(blocks))
	for from < len(blocks) && blocks[from] < p.next {
		from++
	}
	for i := range min(maxBlocksPerPass, len(blocks)) {
		at := blocks[(from+i)%len(blocks)]
		p.next = at + blockSize
		start := time.Now()
		ok, err := p.collapse(at, dense)
		if err != nil {
			return large, err
		}
		if ok {
			large++
		}
		if !p.pauseAfter(time.Since(start)) {
			break
		}
	}
	return large, nil
}

// pauseAfter waits in proportion to the time that a block has taken. It reports false if quit is closed first.
func (p *pass) pauseAfter(work time.Duration) bool {
	if work < minPausedWork {
		return true
	}
	select {
	case <-time.After(min(pauseFactor*work, every)):
		return true
	case <-p.quit:
		return false
	}
}

// dense returns how many pages of a block must be resident. Above half of the memory limit it requires all,
// because Go does not count returned pages that a collapse would make resident again.
func dense(blocks int) int {
	if int64(blocks)*blockSize > debug.SetMemoryLimit(-1)/2 {
		return full
	}
	return denseFrom
}

// blocksOf returns the aligned blocks of the contiguous writable mapping around the heap address at. maps is the
// content of /proc/self/maps (proc_pid_maps(5)).
func blocksOf(maps string, at uintptr) []uintptr {
	var blocks []uintptr
	var first, last uintptr
	for line := range strings.Lines(maps) {
		span, rest, _ := strings.Cut(line, " ")
		a, b, _ := strings.Cut(span, "-")
		from, errFrom := strconv.ParseUint(a, 16, 64)
		to, errTo := strconv.ParseUint(b, 16, 64)
		if errFrom != nil || errTo != nil || !strings.HasPrefix(rest, "rw-p") || uintptr(from) != last {
			if first <= at && at < last {
				break
			}
			first, last = uintptr(from), uintptr(from)
		}
		if errFrom == nil && errTo == nil && strings.HasPrefix(rest, "rw-p") {
			last = uintptr(to)
		}
	}
	if at < first || at >= last {
		return nil
	}
	for at := (first + blockSize - 1) &^ (blockSize - 1); at+blockSize <= last; at += blockSize {
		blocks = append(blocks, at)
	}
	return blocks
}
