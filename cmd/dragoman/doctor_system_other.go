//go:build !linux

package main

import (
	"context"
	"os"
)

// checkClock has nobody to ask on this system.
func checkClock(context.Context, *checkup) []finding { return nil }

// checkSystem knows no limits of this system.
func checkSystem(context.Context, *checkup) []finding { return nil }

// columns knows no terminals of this system.
func columns(*os.File) int { return 0 }
