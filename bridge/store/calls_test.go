package store_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
)

// newCall returns the record of a running session that started some time ago.
func newCall(name string, age time.Duration) history.Record {
	joined := time.Now().Add(-age).Truncate(time.Millisecond).UTC()
	return history.Record{ID: bridge.NewUUID(), Participant: bridge.NewParticipantID(), Room: "hall", Name: name, Joined: joined, Until: joined}
}

func saveCalls(t testing.TB, db *store.DB, records ...history.Record) {
	t.Helper()
	ok(t, db.Calls().Save(t.Context(), records))
}

func searchNames(t testing.TB, db *store.DB, name string) string {
	t.Helper()
	var names []string
	for _, r := range must(db.Calls().Search(t.Context(), history.Query{Name: name}))(t) {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return strings.Join(names, "|")
}

func TestCallsByName(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		const long = "Conference Room Berlin"
		for _, name := range []string{"Jürgen Groß", "Οδυσσέας", "王小明", "Anna-Lena Li", "Işık", long, "Conference Room Bern", "nul\x00\xff"} {
			saveCalls(t, db, newCall(name, 0))
		}
		renamed := newCall("Before", 0)
		saveCalls(t, db, renamed)
		renamed.Name = "After"
		saveCalls(t, db, renamed, renamed)
		for query, want := range map[string]string{
			"JÜR": "Jürgen Groß", "ju\u0308rgen  g": "Jürgen Groß", "GROSS": "Jürgen Groß", "ΟΔΥΣ": "Οδυσσέας", "王": "王小明", "IŞIK": "Işık",
			"lena": "Anna-Lena Li", "li": "Anna-Lena Li", "conference room berl": long, "room berl": long, "nul\x00": "nul\x00\ufffd",
			"after": "After", "小明": "王小明", "before": "", "rgen": "", "%": "", "conference room b_rn": "", "conference room \\\xff": "",
		} {
			if got := searchNames(t, db, query); got != want {
				t.Errorf("%q finds %q, want %q", query, got, want)
			}
		}
	})
}

// The pages of any search are those of a filter over all records.
func TestCallSearchMatchesFilter(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		random := rand.New(rand.NewPCG(1, 2))
		rooms, names := []bridge.RoomID{"", "a", "b"}, []string{"", "ann", "ben"}
		steps := func(n int) time.Duration { return time.Duration(random.IntN(n)) * 5 * time.Minute }
		all := make([]history.Record, 60)
		for i := range all {
			at := noon.Add(steps(30)).UTC()
			all[i] = history.Record{ID: bridge.NewUUID(), Room: rooms[1+i%2], Name: names[i%3], Joined: at, Until: at}
		}
		saveCalls(t, db, all...)
		for i := range all {
			all[i].Until = all[i].Joined.Add(steps(12))
		}
		all[0].Until = all[0].Joined.Add(history.MaxDuration)
		saveCalls(t, db, all...)
		slices.SortFunc(all, func(a, b history.Record) int {
			return strings.Compare(fmt.Sprint(b.Joined, b.ID), fmt.Sprint(a.Joined, a.ID))
		})
		for i := range 108 {
			q, at := history.Query{Room: rooms[i%3], Name: names[i/3%3], Limit: 4}, noon.Add(steps(45))
			q.From, q.To = []time.Time{{}, at}[i/9%2], []time.Time{{}, at.Add(steps(6))}[i/18%2]
			want := slices.DeleteFunc(slices.Clone(all), func(r history.Record) bool {
				return q.Room != "" && q.Room != r.Room || q.Name != "" && q.Name != r.Name || r.Until.Before(q.From) || !q.To.IsZero() && r.Joined.After(q.To)
			})
			for page := range slices.Chunk(want, q.Limit) {
				same(t, must(db.Calls().Search(t.Context(), q))(t), page)
				q.After = history.Cursor{Joined: page[len(page)-1].Joined, ID: page[len(page)-1].ID}
			}
			same(t, len(must(db.Calls().Search(t.Context(), q))(t)), 0)
		}
	})
}

func TestCallsAreRestored(t *testing.T) {
	from, r := open(t, engines[0].url(t)), newCall("Zoë", 2*time.Hour)
	r.Series = history.Series{Step: 10, Samples: []history.Sample{{UpLoss: 30, Cause: history.CauseUplink}}}
	saveCalls(t, from, r)
	forEachURL(t, func(t *testing.T, url string) {
		ok(t, restore(t, backUp(t, from), url, newKey, store.RestoreOptions{}))
		db := openAs(t, url, newKey)
		same(t, must(db.Calls().Get(t.Context(), r.ID))(t), r)
		same(t, must(db.Calls().Search(t.Context(), history.Query{Room: "hall", Name: "zoe", WithSeries: true}))(t), []history.Record{r})
	})
}

func TestErasedCallsStayErased(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db := open(t, url)
		account, guest, namesake := newCall("secret", time.Hour), newCall("René", time.Hour), newCall("RENÉ", time.Hour)
		account.User, namesake.User = "file:secret", "file:other"
		saveCalls(t, db, account, guest, namesake, newCall("Rene", time.Hour), newCall("René B", time.Hour))
		who := store.Person{Users: []bridge.UserID{account.User}, Guests: []string{"rené", "RENÉ "}}
		exported := string(must(json.Marshal(must(db.Export(t.Context(), who))(t)))(t))
		expectText(t, exported, true, account.ID.String(), guest.ID.String())
		expectText(t, exported, false, namesake.ID.String(), "René B")
		_, counts, err := db.Erase(t.Context(), who)
		same(t, must(counts, err)(t), store.Counts{{Table: "call_records", Records: 2}})
		ok(t, db.Scrub(t.Context()))
		same(t, must(db.FindNamesakes(t.Context(), who))(t), []bridge.UserID{namesake.User})

		unwritten := newCall("unwritten", time.Minute)
		unwritten.User, guest.Name = account.User, "renamed"
		saveCalls(t, db, account, guest, namesake, unwritten, newCall("René", time.Minute), newCall("rené", -time.Minute))
		same(t, searchNames(t, db, ""), "RENÉ|Rene|René B|rené")
		if path, is := strings.CutPrefix(url, "sqlite:"); is {
			expectText(t, string(must(os.ReadFile(path))(t))+string(must(os.ReadFile(path+"-wal"))(t)), false, "file:secret", guest.ID.String())
		}
	})
}

func TestCallErasureDuringWrites(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		var writer sync.WaitGroup
		writer.Go(func() {
			for range 20 {
				if err := db.Calls().Save(t.Context(), slices.Repeat([]history.Record{newCall("Ann", time.Hour)}, 10)); err != nil {
					t.Error(err)
				}
			}
		})
		_, _, err := db.Erase(t.Context(), store.Person{Guests: []string{"Ann"}})
		writer.Wait()
		same(t, must(searchNames(t, db, ""), err)(t), "")
	})
}

func TestCallExpiry(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		records := []history.Record{newCall("running", 5*time.Hour), newCall("recent", time.Minute)}
		records[0].Until = time.Now()
		for range store.MaxExpiredCalls + 1 {
			records = append(records, newCall("old", 2*time.Hour))
		}
		for batch := range slices.Chunk(records, 100) {
			saveCalls(t, db, batch...)
		}
		expire := func(retention time.Duration) int64 { return must(db.ExpireCalls(t.Context(), retention))(t) }
		same(t, []int64{expire(3 * time.Hour), expire(0), expire(time.Hour), expire(0)}, []int64{0, 0, store.MaxExpiredCalls, 1})
		same(t, searchNames(t, db, ""), "recent|running")
	})
}

// Other writes wait for one transaction. TestLectureMove in e2e/cluster measures that wait.
func TestSQLiteSavesCallsInShortTransactions(t *testing.T) {
	db := open(t, "sqlite:"+t.TempDir()+"/db")
	records := make([]history.Record, 45)
	for i := range records {
		records[i] = newCall("Ann", 0)
	}
	before := db.CountCommits()
	saveCalls(t, db, records...)
	if commits, stored := db.CountCommits()-before, strings.Count(searchNames(t, db, "ann"), "Ann"); commits != 5 || stored != len(records) {
		t.Errorf("%d transactions have stored %d records, want 5 and %d", commits, stored, len(records))
	}
}
