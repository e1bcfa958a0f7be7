package store_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
)

// openWithCalls returns a database with n records, spread over the same 14 working days for any n. It saves 10 000
// records and copies their rows. Three-letter names and empty series keep the setup short.
func openWithCalls(b *testing.B, e engine, n int) *store.DB {
	b.Helper()
	const originals = 10_000
	url := e.url(b)
	db, records := open(b, url), make([]history.Record, originals)
	for i := range records {
		at := noon.AddDate(0, 0, i*14/originals).Add(time.Duration(i*14%originals) * 3 * time.Second).Truncate(time.Minute)
		records[i] = history.Record{
			ID: bridge.UUID{byte(i >> 8), byte(i), 1}, Room: bridge.RoomID(fmt.Sprint("room", i%30)), Name: fmt.Sprintf("n%02d", i%40),
			Joined: at.Add(time.Duration(i%2) * time.Second), Until: at.Add(5 * time.Minute),
			Dialect: []string{"livekit", "spreed"}[i%2], Client: fmt.Sprintf("app/%d", i%100),
		}
	}
	for batch := range slices.Chunk(records, 500) {
		saveCalls(b, db, batch...)
	}
	copies := fmt.Sprintf(`WITH RECURSIVE copies (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies WHERE n < %d) `, n/originals-1)
	exec(b, url, copies+`INSERT INTO call_records SELECT id || n, room, joined + n, seen, account, words, body, series, dialect, client, version
		FROM call_records CROSS JOIN copies`)
	exec(b, url, copies+`INSERT INTO call_terms SELECT term, room, joined + n, id || n FROM call_terms CROSS JOIN copies`)
	if e.name == "postgres" {
		exec(b, url, `ANALYZE`) // as autovacuum does
	}
	return db
}

// BenchmarkCallSearch compares the shortest time for a page among 100 000 and among a million records.
func BenchmarkCallSearch(b *testing.B) {
	const page = 50
	day, night := noon.AddDate(0, 0, 7).Add(4*time.Hour), noon.AddDate(0, 0, 7).Add(12*time.Hour)
	for _, e := range engines {
		b.Run(e.name, func(b *testing.B) {
			dbs := []*store.DB{openWithCalls(b, e, 100_000), openWithCalls(b, e, 1_000_000)}
			for _, c := range []struct {
				name  string
				query history.Query
				want  int
			}{
				{"all", history.Query{}, page},
				{"later page", history.Query{After: history.Cursor{Joined: day}}, page},
				{"room", history.Query{Room: "room7"}, page},
				{"name", history.Query{Name: "N07"}, page},
				{"time", history.Query{From: day, To: day.Add(time.Hour)}, page},
				{"instant", history.Query{From: day.Add(30 * time.Second), To: day.Add(30 * time.Second)}, page},
				{"combined", history.Query{Room: "room7", Name: "n07", From: day, To: day.AddDate(0, 0, 2)}, page},
				{"dialect", history.Query{Dialect: "spreed"}, page},
				{"version", history.Query{Dialect: "spreed", Client: "app", Version: "7"}, page},
				{"no dialect", history.Query{Dialect: "ahoy"}, 0},
				{"no room", history.Query{Room: "other"}, 0},
				{"no name", history.Query{Name: "n07x"}, 0},
				{"no time", history.Query{From: night, To: night.Add(time.Hour)}, 0},
				{"no name in room", history.Query{Room: "room7", Name: "n08"}, 0},
				{"no combined", history.Query{Room: "room7", Name: "n08", From: day}, 0},
			} {
				c.query.Limit = page
				b.Run(c.name, func(b *testing.B) { compareSearch(b, dbs, c.query, c.want) })
			}
		})
	}
}

func compareSearch(b *testing.B, dbs []*store.DB, q history.Query, want int) {
	var took [2][]float64
	for b.Loop() {
		for i, db := range dbs {
			start := time.Now()
			if found, err := db.Calls().Search(b.Context(), q); err != nil || len(found) != want {
				b.Fatalf("%d records, want %d: %v", len(found), want, err)
			}
			took[i] = append(took[i], time.Since(start).Seconds()*1000)
		}
	}
	b.ReportMetric(slices.Min(took[0]), "ms-100k")
	b.ReportMetric(slices.Min(took[1]), "ms-1M")
	b.ReportMetric(slices.Min(took[1])/slices.Min(took[0]), "ratio")
}

// BenchmarkCallSize measures the disk space, with indexes, of one-hour sessions whose series has the maximum length.
func BenchmarkCallSize(b *testing.B) {
	const batch = 100
	for _, e := range engines {
		b.Run(e.name, func(b *testing.B) {
			db := open(b, e.url(b))
			empty := must(db.Size(b.Context()))(b)
			for b.Loop() {
				records := make([]history.Record, batch)
				for i := range records {
					r := newCall("Katharina Schneider", time.Hour)
					r.Until, r.User, r.Client = time.Now(), "file:katharina", fmt.Sprintf("%120s", "a user agent")
					for range history.MaxSamples {
						r.Series.Samples = append(r.Series.Samples, history.Sample{UpKbps: rand.Uint32N(3000), DownKbps: rand.Uint32N(9000), RoundTrip: rand.Uint32N(300)})
					}
					records[i] = r
				}
				saveCalls(b, db, records...)
			}
			b.ReportMetric(float64(must(db.Size(b.Context()))(b)-empty)/1024/batch/float64(b.N), "KiB/participant-hour")
		})
	}
}
