package doctor

import (
	"context"
	"fmt"
	"time"
)

// checkHeld reports the mail and webhooks that a running node holds back, because its store was restored or copied.
func checkHeld(ctx context.Context, c *checkup) []Finding {
	if !c.running {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	held := scrapeMetric(ctx, c.admin, "dragoman_store_held_records")
	if held == 0 {
		return nil
	}
	return []Finding{{
		"store queue", "warn", fmt.Sprintf("mails and webhooks that are held because the store was restored or copied: %d", held),
		`run "dragoman store queue release" if this store has replaced the original, or else "dragoman store queue discard"`,
	}}
}
