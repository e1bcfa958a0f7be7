package replay

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	send := func(ms int) string { return fmt.Sprintf(`{"who":"a","dir":">","t":%d,"msg":{"cmd":"x"}}`, ms) }
	for name, c := range map[string]struct {
		lines          []string
		paced, unpaced time.Duration
	}{
		"short pauses":     {[]string{send(1001), send(3001), send(4501)}, 4500 * time.Millisecond, 0},
		"a recorded wait":  {[]string{`{"do":"wait","t":6601,"for":"7s"}`, send(6601)}, 6600 * time.Millisecond, 0},
		"an extended wait": {[]string{`{"do":"wait","t":6001,"for":"20s"}`, send(6001), send(7001)}, 21*time.Second + time.Millisecond, 0},
		"an added wait":    {[]string{`{"do":"wait","for":"3s"}`, send(2001)}, 5 * time.Second, 3 * time.Second},
		"a last wait":      {[]string{`{"do":"wait","t":8002,"for":"8s"}`}, 8*time.Second + time.Millisecond, 0},
		"an earlier time":  {[]string{send(2001), send(1001), send(3001)}, 3 * time.Second, 0},
	} {
		script := recordingOf(t, "k3k", c.lines...)
		if got := PacedTime(script); got != c.paced {
			t.Errorf("%s: PacedTime is %s, want %s", name, got, c.paced)
		}
		for pace, want := range map[bool]time.Duration{true: c.paced, false: c.unpaced} {
			synctest.Test(t, func(t *testing.T) {
				w := Handler(scriptedServer("?", "?", "?", "?", "?"))
				defer w.Close()
				if r := Try(t.Context(), script, w, Options{Pace: pace}); r.Took != want+finalWait || !r.Same() {
					t.Errorf("%s, pace %t: took %s, want %s; %v", name, pace, r.Took-finalWait, want, r.Failure())
				}
			})
		}
	}
}
