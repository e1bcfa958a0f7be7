//go:build !linux

package main

import "os"

// terminalWidth returns 0 (unknown) on this system.
func terminalWidth(*os.File) int { return 0 }
