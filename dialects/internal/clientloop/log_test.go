package clientloop_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects/internal/clientloop"
)

func isWelcome(e string) bool { return e == "welcome" }

func TestWaitDescribesTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log *clientloop.Log[string]
		l := clientloop.New(t.Context(), clientloop.Config{Frame: func(data []byte) { log.Add(string(data)) }})
		log = clientloop.NewLog(l, 100, func(e string) (kind, who string) {
			kind, who, _ = strings.Cut(e, " ")
			return kind, who
		})
		l.Start(dial(t))
		defer l.Stop()
		expect := func(want string) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := log.Wait(ctx, isWelcome)
			pattern := `^log_test.go:\d+: wait for a message that matches clientloop_test.isWelcome: context deadline exceeded; ` + want + "$"
			if !errors.Is(err, context.DeadlineExceeded) || !regexp.MustCompile(pattern).MatchString(err.Error()) {
				t.Errorf("got %v, want %s", err, pattern)
			}
		}
		expect("nothing was received")
		for i := range 11 {
			say(l, fmt.Sprint("m", i))
		}
		say(l, "\x1b[2J \a"+strings.Repeat("x", 1000))
		const last = `last 10 of 12 messages: m2, m3, m4, m5, m6, m7, m8, m9, m10, \\x1b\[2J "\\ax{59}"`
		expect(last)

		blocked := make(chan struct{})
		defer close(blocked)
		go l.Do(t.Context(), func() { <-blocked })
		synctest.Wait()
		expect(last)
	})
}
