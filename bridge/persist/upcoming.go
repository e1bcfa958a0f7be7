package persist

import (
	"context"
	"time"
)

// CountUpcoming counts the meetings that an account has created and that have not ended, up to limit.
func CountUpcoming(ctx context.Context, meetings Meetings, creator AccountID, limit int) (n int, err error) {
	q := Query{Viewer: creator, From: time.Now(), Limit: 100}
	for {
		page, err := meetings.List(ctx, q)
		if err != nil {
			return 0, err
		}
		for _, e := range page.Entries {
			if e.Creator == creator {
				n++
			}
		}
		if q.After = page.Next; q.After == "" || n >= limit {
			return min(n, limit), nil
		}
	}
}
