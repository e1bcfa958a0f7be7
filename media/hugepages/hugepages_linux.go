package hugepages

import (
	"bytes"
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// heap returns the blocks of the heap.
func heap() ([]uintptr, error) {
	// Respect the system-wide "never", although MADV_COLLAPSE ignores it (admin-guide/mm/transhuge).
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil || bytes.Contains(mode, []byte("[never]")) {
		return nil, errUnsupported
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil, err
	}
	return blocksOf(string(maps), uintptr(unsafe.Pointer(unsafe.SliceData(maps)))), nil
}

// collapse turns a block into a huge page if at least dense pages are resident, and reports whether it is one.
func collapse(at uintptr, dense int) (bool, error) {
	var pages [full]byte
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, at, blockSize, uintptr(unsafe.Pointer(&pages[0]))); errno != 0 {
		return false, errno
	}
	n := 0
	for _, page := range pages {
		n += int(page & 1)
	}
	if n < dense {
		return false, nil
	}
	// MADV_HUGEPAGE is permanent, and would make the kernel refill memory that Go has returned.
	_, _, errno := unix.Syscall(unix.SYS_MADVISE, at, blockSize, unix.MADV_COLLAPSE)
	if errors.Is(errno, unix.EINVAL) { // before Linux 6.1
		return false, errUnsupported
	}
	return errno == 0, nil // it may be busy, or there may be no large page just now
}
