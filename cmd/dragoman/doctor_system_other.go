//go:build !linux

package main

import (
	"context"
	"os"
)

// checkClock is not implemented on this system.
func checkClock(context.Context, *checkup) []finding { return nil }

// checkSystem is not implemented on this system.
func checkSystem(context.Context, *checkup) []finding { return nil }

// terminalWidth returns 0 (unknown) on this system.
func terminalWidth(*os.File) int { return 0 }
