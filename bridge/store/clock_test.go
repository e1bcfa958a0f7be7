package store_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// A node with a wrong clock does not expire other nodes' tickets, and its own tickets last as long as intended. In
// a synctest bubble the year is 2000, or later after a sleep.
func TestTicketsOfAWrongClock(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		if strings.HasPrefix(url, "sqlite:") {
			return // a SQLite file has only one node
		}
		right := open(t, url)
		for name, wait := range map[string]time.Duration{"slow": 0, "fast": 60 * 365 * 24 * time.Hour} {
			ok(t, right.Tickets().Put(t.Context(), persist.TicketSession, "of the right one", []byte("a"), time.Now().Add(time.Hour)))
			synctest.Test(t, func(t *testing.T) {
				<-time.After(wait)
				wrong, err := store.Open(context.Background(), store.Config{URL: url, Key: key})
				ok(t, err)
				ok(t, wrong.Tickets().Put(t.Context(), persist.TicketSession, "of the wrong one", []byte("b"), time.Now().Add(time.Hour)))
				ok(t, wrong.Tickets().Put(t.Context(), persist.TicketSession, "over", nil, time.Now().Add(-time.Second)))
				if _, err := wrong.Tickets().Get(t.Context(), "of the right one"); err != nil {
					t.Errorf("%s: the other's ticket: %v", name, err)
				}
				ok(t, wrong.Close())
			})
			for _, ticket := range []bridge.Secret{"of the right one", "of the wrong one"} {
				if _, err := right.Tickets().Take(t.Context(), ticket); err != nil {
					t.Errorf("%s: the ticket %s: %v", name, ticket, err)
				}
			}
			_, err := right.Tickets().Get(t.Context(), "over")
			fails(t, bridge.NotFound, err)
		}
	})
}
