package replay

import (
	"context"
	"errors"
)

// dropInterrupted keeps only the first findings if the caller has cancelled the current step. Its waits were cut short.
func (t *trial) dropInterrupted(ctx context.Context, kept int) {
	if errors.Is(ctx.Err(), context.Canceled) && !t.halted {
		t.report.Findings = t.report.Findings[:min(kept, len(t.report.Findings))]
	}
}
