package usage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// memoryStore has one dialect, and no limits.
type memoryStore struct {
	Store
	rows     []Row
	coverage Coverage
	err      error
}

func (s *memoryStore) Add(_ context.Context, rows []Row) error {
	if s.err == nil {
		s.rows = append(s.rows, rows...)
	}
	return s.err
}

func (s *memoryStore) Read(_ context.Context, _ string, first, last Day, f func(Row)) error {
	for _, r := range s.rows {
		if r.Day >= first && r.Day <= last {
			f(r)
		}
	}
	return nil
}

func (s *memoryStore) UpdateCoverage(_ context.Context, _ []string, change func(Coverage) Coverage) error {
	if s.err == nil {
		s.coverage = change(s.coverage)
	}
	return s.err
}

func newTestCounter(s Store) *Counter {
	return NewCounter(Config{Store: s, HasOlderPeer: func() bool { return false }})
}

func summarize(t *testing.T, c *Counter, days Day) Summary {
	t.Helper()
	err := c.Flush(t.Context())
	today := DayOf(time.Now())
	sum, readErr := Summarize(t.Context(), c.cfg.Store, "", today-days+1, today)
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	return sum
}

func countNamed(sum Summary, name string) (n int) {
	for _, c := range sum.Clients {
		if c.Name == name {
			n++
		}
	}
	return n
}

// listNetworks returns addresses that do not share a slot.
func listNetworks(c *Counter, n int) (all []netip.Addr) {
	taken := map[uint64]bool{}
	for a := netip.MustParseAddr("192.0.2.1"); len(all) < n; a = a.Next() {
		if slot := c.findSlot(a); !taken[slot] {
			taken[slot], all = true, append(all, a)
		}
	}
	return all
}

func TestLargeSiteBehindOneAddressFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCounter(&memoryStore{})
		for i := range 20_000 {
			product := []string{"Chrome", "Edg", "Firefox", "Version", "OPR"}[i%5]
			c.Count(Use{Kind: Session, UserAgent: fmt.Sprintf("Mozilla/5.0 (X11) %s/%d.0.%d", product, 50+i/5%90, i)})
		}
		if sum := summarize(t, c, 1); len(sum.Clients) != 450 || countNamed(sum, Other) != 0 || sum.Sessions != 20_000 {
			t.Errorf("%d clients with %d sessions", len(sum.Clients), sum.Sessions)
		}
	})
}

func TestInventedVersionsDisplaceOnlyThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days, invented, real = 4, 3000, 300
		c := newTestCounter(&memoryStore{})
		networks := listNetworks(c, real+1)
		for day := range days {
			time.Sleep(24 * time.Hour) // virtual time
			for i := range invented {
				if i == invented/2 && day == 0 { // when the table is already full
					for n, a := range networks[1:] {
						c.Count(Use{Kind: Session, UserAgent: fmt.Sprint("real/", n), Remote: a})
					}
					c.Count(Use{Kind: Unsupported, UserAgent: "real/0", Remote: networks[1], Request: "dance"})
				}
				u := Use{Kind: Session, UserAgent: fmt.Sprintf("fake/%d.%d", day, i), Remote: networks[0], Request: fmt.Sprint("r", i)}
				c.Count(u)
				u.Kind = Unsupported
				c.Count(u)
			}
			for key, table := range c.tables {
				if len(table.rows) > MaxClients+1 || key.requests && len(table.rows) > MaxRequests+1 {
					t.Fatalf("a table has %d rows", len(table.rows))
				}
			}
		}
		sum := summarize(t, c, days)
		if n := countNamed(sum, "real"); n != real || len(sum.Clients) != MaxReportedClients+1 {
			t.Errorf("%d of %d clients are real", n, len(sum.Clients))
		}
		var total Counts
		for _, client := range sum.Clients {
			if total.Add(client.Counts); client.Client == (Client{"real", "0"}) && !slices.Equal(client.Requests, []RequestCount{{"dance", 1}}) {
				t.Errorf("the real client's requests are %v", client.Requests)
			}
		}
		if total != sum.Counts || total.Sessions != days*invented+real || total.Unsupported != days*invented+1 {
			t.Errorf("the clients have %+v, and the dialect %+v", total, sum.Counts)
		}
	})
}

func TestWhatIsNoUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCounter(&memoryStore{})
		c.Count(Use{Kind: Session, UserAgent: "Mozilla/5.0 " + TestMark})
		c.Count(Use{Kind: Unsupported, UserAgent: TestMark, Request: "dance"})
		c.Count(Use{Kind: APICall, UserAgent: "kube-probe/1.33"})
		c.Count(Use{Kind: Unsupported, UserAgent: "scanner/1", Request: "GET /v1/*"})
		if sum := summarize(t, c, 1); len(sum.Clients) != 1 || sum.Counts != (Counts{Unsupported: 1}) || sum.UsedPerDay[0] {
			t.Errorf("%+v", sum)
		}
	})
}

func TestCountsOutlastAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days = detailDays + 3
		s := &memoryStore{err: errors.New("down")}
		c := newTestCounter(s)
		for range days {
			time.Sleep(24 * time.Hour) // virtual time
			c.Count(Use{Kind: Session, UserAgent: "a/1"})
			c.Count(Use{Kind: Session, UserAgent: "b/1"})
			if c.Flush(t.Context()) == nil {
				t.Fatal("Flush hides the failure")
			}
		}
		s.err = nil
		sum := summarize(t, c, days)
		if !slices.Equal(sum.SessionsPerDay, slices.Repeat([]int64{2}, days)) || countNamed(sum, Other) != 1 || len(c.tables) != 1 {
			t.Errorf("%+v, with %d tables", sum, len(c.tables))
		}
		if !s.coverage.Since.Equal(c.started) {
			t.Errorf("the coverage is %v", s.coverage)
		}
	})
}

func TestCoverageRestartsAfterUncountedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &memoryStore{}
		run := func(d time.Duration, olderUntil time.Time) {
			ctx, cancel := context.WithTimeout(t.Context(), d+time.Second)
			defer cancel()
			NewCounter(Config{Store: s, HasOlderPeer: func() bool { return !time.Now().After(olderUntil) }}).Run(ctx, slog.New(slog.DiscardHandler))
		}
		check := func(when string, want time.Time) {
			if !s.coverage.Since.Equal(want) {
				t.Errorf("%s: counted since %v, want %v", when, s.coverage.Since, want)
			}
		}
		start := time.Now()
		run(3*time.Hour, time.Time{})
		time.Sleep(MaxGap / 2) // virtual time
		run(time.Hour, time.Time{})
		check("after a restart", start)
		time.Sleep(2 * MaxGap) // virtual time
		start = time.Now()
		run(time.Hour, time.Time{})
		check("after a rollback", start)
		start = time.Now().Add(5 * time.Minute)
		run(time.Hour, start)
		check("after a rolling upgrade", start)
	})
}
