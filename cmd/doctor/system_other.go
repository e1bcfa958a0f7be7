//go:build !linux

package doctor

import "context"

// checkClock is not implemented on this system.
func checkClock(context.Context, *checkup) []Finding { return nil }

// checkDisk is not implemented on this system.
func checkDisk(context.Context, *checkup) []Finding { return nil }

// checkSystem is not implemented on this system.
func checkSystem(context.Context, *checkup) []Finding { return nil }
