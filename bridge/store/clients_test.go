package store_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	"dragoman/bridge/usage"
)

// newClientRows returns rows with one session each, as a single network causes them.
func newClientRows(day usage.Day, name, request string, n int) (rows []usage.Row) {
	for i := range n {
		rows = append(rows, usage.Row{
			Day: day, Dialect: "ahoy", Key: usage.Key{Client: usage.Client{Name: name, Version: fmt.Sprint(i)}, Request: request}, Rank: int64(i + 1),
			Counts: usage.Counts{Sessions: 1, LastUse: time.Unix(int64(day)*86400+int64(i), 0).UTC()},
		})
	}
	return rows
}

func TestClientCountsOfSeveralNodesAreLimited(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		s, today := db.ClientCounts(), usage.DayOf(time.Now())
		for _, rows := range [][]usage.Row{
			newClientRows(today, "fakeA", "", usage.MaxClients), newClientRows(today, "fakeB", "", usage.MaxClients),
			newClientRows(today, "fakeA", "dance", 2*usage.MaxRequests), newClientRows(today, "real", "", 100), newClientRows(today, "real", "", 100),
		} {
			ok(t, s.Add(t.Context(), rows))
		}
		rows, sessions := map[string]int{}, map[string]int64{}
		ok(t, s.Read(t.Context(), "ahoy", today-100, today, func(r usage.Row) {
			rows[r.Name+r.Request]++
			sessions[r.Name+r.Request] += r.Sessions
		}))
		if got := fmt.Sprint(rows, sessions); got != "map[(other):1 (other)(other):1 fakeA:200 fakeAdance:100 fakeB:200 real:100] "+
			"map[(other):600 (other)(other):100 fakeA:200 fakeAdance:100 fakeB:200 real:200]" {
			t.Error(got)
		}
		if got := must(s.LastUse(t.Context(), "ahoy"))(t); got.Unix() != int64(today)*86400+usage.MaxClients-1 {
			t.Errorf("the last use is %v", got)
		}
	})
}

func TestClientCountsExpire(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		s, oldest := db.ClientCounts(), usage.DayOf(time.Now())-usage.RetentionDays+2
		ok(t, s.Add(t.Context(), newClientRows(oldest, "kept", "", 1)))
		ok(t, s.Add(t.Context(), newClientRows(oldest-2, "expired", "", 1)))
		want := usage.Coverage{Since: time.Unix(5, 0).UTC(), Until: time.Unix(9, 0).UTC()}
		ok(t, s.UpdateCoverage(t.Context(), []string{"asn"}, func(usage.Coverage) usage.Coverage { return want }))
		if got := must(s.Coverage(t.Context()))(t); got["asn"] != want || got["ahoy"] != (usage.Coverage{}) {
			t.Errorf("the coverage is %v", got)
		}
		var names []string
		ok(t, s.Read(t.Context(), "ahoy", oldest-9, oldest+9, func(r usage.Row) { names = append(names, r.Name) }))
		if !slices.Equal(names, []string{"kept"}) || !must(s.LastUse(t.Context(), "asn"))(t).IsZero() {
			t.Errorf("the rows are %v", names)
		}
	})
}

func TestCallsByClient(t *testing.T) {
	for _, e := range engines {
		t.Run(e.name, func(t *testing.T) {
			url := e.url(t)
			db := open(t, url)
			for i := range 120 {
				r := newCall("Ann", time.Duration(i)*time.Second)
				r.Dialect, r.Client = []string{"ahoy", "asn"}[i%2], []string{"app/1.2.3", "app", "Mozilla/5.0 Firefox/115.0"}[i%3]
				saveCalls(t, db, r)
			}
			checkCallsByClient(t, db)
			exec(t, url, `UPDATE call_records SET dialect = '', client = '', version = ''`) // as an older version writes them
			if n := must(db.IndexCalls(t.Context()))(t); n != 120 {
				t.Errorf("indexed %d records", n)
			}
			checkCallsByClient(t, db)
		})
	}
}

func checkCallsByClient(t *testing.T, db *store.DB) {
	t.Helper()
	for q, want := range map[history.Query]int{
		{Dialect: "ahoy"}: 60, {Client: "app"}: 80, {Client: "app", Version: "1.2"}: 40, {Client: "app", Version: history.NoVersion}: 40,
		{Dialect: "asn", Client: "Firefox", Version: "115"}: 20, {Dialect: "asn", Name: "ann", Room: "hall"}: 60, {Dialect: "k3k"}: 0, {Client: "\x00"}: 0,
	} {
		found := map[bridge.UUID]bool{}
		for q.Limit = 7; ; {
			page := must(db.Calls().Search(t.Context(), q))(t)
			if len(page) == 0 {
				break
			}
			for _, r := range page {
				found[r.ID], q.After = true, history.Cursor{Joined: r.Joined, ID: r.ID}
			}
		}
		if len(found) != want {
			t.Errorf("%+v finds %d records, want %d", q, len(found), want)
		}
	}
}

func TestCallsByTitle(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		var rooms []bridge.RoomID
		for _, title := range []string{"Weekly R&D", "Weekly Übung", "会议"} {
			m, r := meeting(title), newCall("Ann", 0)
			r.Room, rooms = m.Room.Spec.ID, append(rooms, m.Room.Spec.ID)
			ok(t, db.Meetings().Create(t.Context(), m))
			saveCalls(t, db, r)
		}
		for title, want := range map[string]int{"WEEKLY": 2, "y r&d": 1, "übung": 1, "会": 1, "%": 0, "title": 0, "\x00": 0} {
			q := history.Query{Title: title, Name: "ann", From: time.Now().Add(-time.Hour)}
			if found := must(db.Calls().Search(t.Context(), q))(t); len(found) != want {
				t.Errorf("%q finds %d records, want %d", title, len(found), want)
			}
		}
		if titles := must(db.Calls().Titles(t.Context(), append(rooms, "hall")))(t); len(titles) != 3 || titles[rooms[0]] != "Weekly R&D" {
			t.Errorf("the titles are %v", titles)
		}
	})
}

// BenchmarkClientReport summarizes one dialect that has had a number of rows on each day of a year.
func BenchmarkClientReport(b *testing.B) {
	today := usage.DayOf(time.Now())
	for _, e := range engines {
		b.Run(e.name, func(b *testing.B) {
			url := e.url(b)
			s := open(b, url).ClientCounts()
			ok(b, s.Add(b.Context(), newClientRows(today, "app", "", usage.MaxClients)))
			ok(b, s.Add(b.Context(), newClientRows(today, "app", "dance", usage.MaxRequests)))
			exec(b, url, fmt.Sprintf(`WITH RECURSIVE ages (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM ages WHERE n < %d) INSERT INTO client_counts
				SELECT dialect, day - n, request, client, version, ordinal, sessions, api_calls, unsupported, last_use FROM ages CROSS JOIN client_counts`,
				usage.RetentionDays-1))
			for _, days := range []usage.Day{30, usage.RetentionDays} {
				b.Run(fmt.Sprint(int(days), " days"), func(b *testing.B) {
					for b.Loop() {
						must(usage.Summarize(b.Context(), s, "ahoy", today-days+1, today))(b)
					}
				})
			}
			b.Run("write", func(b *testing.B) {
				for b.Loop() {
					ok(b, s.Add(b.Context(), newClientRows(today, "app", "", usage.MaxClients)))
				}
			})
		})
	}
}
