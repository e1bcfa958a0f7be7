package nkmedia

import (
	"context"
	"fmt"
	"time"
)

// limitExceeded returns the fault for a configured limit. The fault names the limit. Each refusal is counted, and
// the first per connection and limit is logged.
func (h *connHandler) limitExceeded(limit string, most int) error {
	h.conn.Refused()
	if !h.exceeds[limit] {
		h.exceeds[limit] = true
		h.log.Warn("request refused: client exceeded a configured limit", "user", h.user, "key", "dialects."+Name+".limits."+limit, "limit", most)
	}
	return refuse(otherReason, fmt.Sprintf("Too many %s: limits.%s is %d", limit, limit, most))
}

// allowPerMinute counts an action in n, and reports whether the count is within the limit of most per minute.
func (h *connHandler) allowPerMinute(n *int, most int) bool {
	if *n == 0 {
		h.conn.After(time.Minute, func(context.Context) error {
			*n = 0
			return nil
		})
	}
	if *n >= most {
		return false
	}
	*n++
	return true
}

// earlyCandidateBytes returns the total size of the ICE candidates that the connection's sessions have queued.
func (h *connHandler) earlyCandidateBytes() (n int) {
	for _, m := range h.media {
		n += m.earlyBytes
	}
	return n
}
