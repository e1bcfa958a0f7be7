package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// terminalWidth returns the width of a terminal in columns, or 0 if it is unknown.
func terminalWidth(f *os.File) int {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}
