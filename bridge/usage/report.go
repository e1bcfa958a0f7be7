package usage

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

const (
	// MaxReportedClients is the number of clients in the summary of a dialect, besides Other.
	MaxReportedClients = 1000
	// MaxReportedRequests is the number of requests that the summary of a client names.
	MaxReportedRequests = 20
)

// Series has the counts of a period.
type Series struct {
	Counts
	SessionsPerDay []int64 `json:"sessions_per_day"` // oldest first
}

// A Summary has the use of one dialect in a period.
type Summary struct {
	Series
	UsedPerDay []bool          `json:"used_per_day"` // also by API calls, and by connections without a new session
	Clients    []ClientSummary `json:"clients"`      // most sessions first
}

// A ClientSummary has the use by one version of a client.
type ClientSummary struct {
	Client
	Series
	Requests []RequestCount `json:"unsupported_requests,omitempty"` // the most frequent ones
}

// RequestCount is the number of unsupported requests with one name.
type RequestCount struct {
	Name  string `json:"name"`
	Count int64  `json:"count"`
}

// clientRows collects the rows of one client. It is sparse, because invented versions appear on a single day.
type clientRows struct {
	Client
	Counts
	rank     int64
	days     []daySessions
	requests map[string]int64
}

type daySessions struct{ index, sessions int64 }

// weigh returns a value that is lower for a client that is less likely to be invented.
func (c *clientRows) weigh() float64 { return float64(c.rank) / float64(len(c.days)) }

// Summarize returns the use of a dialect from the first to the last day.
func Summarize(ctx context.Context, s Store, dialect string, first, last Day) (Summary, error) {
	days := last - first + 1
	sum := Summary{Series: Series{SessionsPerDay: make([]int64, days)}, UsedPerDay: make([]bool, days)}
	clients := map[Client]*clientRows{}
	err := s.Read(ctx, dialect, first, last, func(r Row) {
		c := clients[r.Client]
		if c == nil {
			c = &clientRows{Client: r.Client}
			clients[r.Client] = c
		}
		if r.Request != "" {
			c.addRequest(r.Request, r.Unsupported)
			return
		}
		if len(c.days) == 0 || r.Rank < c.rank {
			c.rank = r.Rank
		}
		i := int64(r.Day - first)
		c.days = append(c.days, daySessions{i, r.Sessions})
		c.Add(r.Counts)
		sum.Add(r.Counts)
		sum.SessionsPerDay[i] += r.Sessions
		sum.UsedPerDay[i] = sum.UsedPerDay[i] || !r.LastUse.IsZero()
	})
	sum.Clients = []ClientSummary{}
	for _, c := range limitClients(clients) {
		sum.Clients = append(sum.Clients, c.summarize(days))
	}
	slices.SortFunc(sum.Clients, func(a, b ClientSummary) int {
		return cmp.Or(cmp.Compare(b.Sessions, a.Sessions), b.LastUse.Compare(a.LastUse), compareKeys(Key{Client: a.Client}, Key{Client: b.Client}))
	})
	return sum, err
}

func (c *clientRows) addRequest(name string, n int64) {
	if c.requests == nil {
		c.requests = map[string]int64{}
	}
	c.requests[name] += n
}

// limitClients applies MaxReportedClients. It drops the requests of clients whose own rows have overflowed.
func limitClients(clients map[Client]*clientRows) []*clientRows {
	other := cmp.Or(clients[Client{Name: Other}], &clientRows{Client: Client{Name: Other}})
	all := slices.DeleteFunc(slices.Collect(maps.Values(clients)), func(c *clientRows) bool { return c == other || len(c.days) == 0 })
	if len(all) > MaxReportedClients {
		slices.SortFunc(all, func(a, b *clientRows) int {
			if order := cmp.Compare(a.weigh(), b.weigh()); order != 0 {
				return order
			}
			return cmp.Or(cmp.Compare(b.Sessions, a.Sessions), compareKeys(Key{Client: a.Client}, Key{Client: b.Client}))
		})
		for _, c := range all[MaxReportedClients:] {
			other.Add(c.Counts)
			other.days = append(other.days, c.days...)
		}
		all = all[:MaxReportedClients]
	}
	if len(other.days) > 0 || len(other.requests) > 0 {
		all = append(all, other)
	}
	return all
}

func (c *clientRows) summarize(days Day) ClientSummary {
	s := ClientSummary{Client: c.Client, Series: Series{c.Counts, make([]int64, days)}}
	for _, d := range c.days {
		s.SessionsPerDay[d.index] += d.sessions
	}
	for name, n := range c.requests {
		s.Requests = append(s.Requests, RequestCount{name, n})
	}
	slices.SortFunc(s.Requests, func(a, b RequestCount) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name)) })
	s.Requests = s.Requests[:min(len(s.Requests), MaxReportedRequests)]
	return s
}
