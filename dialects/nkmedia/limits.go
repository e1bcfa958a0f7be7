package nkmedia

import (
	"context"
	"fmt"
	"time"
)

// exceeded returns the refusal for a configured limit, which it names. It is counted each time and
// logged once per connection.
func (s *speaker) exceeded(limit string, most int) error {
	s.c.Refused()
	if !s.exceeds[limit] {
		s.exceeds[limit] = true
		s.log.Warn("a client wants more than a limit", "user", s.user, "key", "dialects."+Name+".limits."+limit, "limit", most)
	}
	return refuse(otherReason, fmt.Sprintf("Too many %s: limits.%s is %d", limit, limit, most))
}

// allowPerMinute counts an action in n, and reports whether it is within most per minute.
func (s *speaker) allowPerMinute(n *int, most int) bool {
	if *n == 0 {
		s.c.After(time.Minute, func(context.Context) error {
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

// earlyCandidateBytes returns the size of the candidates that all sessions have queued.
func (s *speaker) earlyCandidateBytes() (n int) {
	for _, m := range s.media {
		n += m.earlyBytes
	}
	return n
}
