package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	testnode "dragoman/e2e/node"
)

// startNodeWithCalls starts a node whose store has the records.
func startNodeWithCalls(t *testing.T, records []history.Record) {
	t.Helper()
	const key = "a key for tests, and for nothing else"
	dir := t.TempDir()
	db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + dir + "/dragoman.db", Key: key})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Calls().Save(t.Context(), records); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DRAGOMAN_DATA_DIR", dir)
	t.Setenv("DRAGOMAN_STORE_KEY", key)
	t.Setenv("DRAGOMAN_ADMIN_URL", serveProgram(t, testnode.FreePortFlags()...).Ports.Admin)
}

func TestHistoryCommand(t *testing.T) {
	start := time.Now().Add(-3 * time.Hour)
	records := make([]history.Record, history.MaxRecords+2)
	full := history.Series{Step: 10, Samples: slices.Repeat([]history.Sample{{UpKbps: 2500, DownKbps: 12000, Cause: history.CauseBlockedUDP}}, history.MaxSamples)}
	for i := range records {
		records[i] = history.Record{ID: bridge.NewUUID(), Participant: bridge.NewParticipantID(), Room: "large", Joined: start, Until: start.Add(time.Minute), Series: full}
	}
	r := &records[0]
	r.Room, r.Name, r.Client, r.Impaired = "a&b c", "Jürgen Groß", "\x1b[2J\n", map[history.Cause]int{history.CauseDownlink: 10}
	r.Series.Samples = []history.Sample{{UpKbps: 100}, {UpKbps: 300}, {DownLoss: 30, Cause: history.CauseDownlink}}
	startNodeWithCalls(t, records)

	contains(t, want(t, exitOK, "history", "--name", "JÜRG", "--room", "a&b c", "--from", "1d"), r.ID.String(), "unknown", "10s (17 %)")
	contains(t, want(t, exitOK, "history", "--name", "JÜRG", "--from", "1h"), "no session matches")
	shown := want(t, exitOK, "history", r.ID.String())
	t.Log(shown)
	contains(t, shown, "to the participant) for 10s", "200/0", "0/30/0 %", `\x1b[2J\x0a`, formatClock(start.Add(20*time.Second)))
	contains(t, want(t, exitOK, "history", records[1].ID.String()), "only a part") // the largest response

	first, after, _ := strings.Cut(want(t, exitOK, "history", "--limit=500"), "--after ")
	pages := first + want(t, exitOK, "history", "--after", strings.TrimSpace(after))
	for _, r := range records {
		if n := strings.Count(pages, r.ID.String()); n != 1 {
			t.Fatalf("the pages have record %s %d times", r.ID, n)
		}
	}

	want(t, exitUsage, "history", "--from", "14")
	want(t, exitUsage, "history", "--name", "ann", r.ID.String())
	want(t, exitUsage, "store", "erase-user", "--guest", " ")
	contains(t, want(t, exitOK, "store", "export-user", "--guest", "jürgen groß"), r.ID.String(), "down_loss_percent")
	contains(t, want(t, exitOK, "store", "erase-user", "--guest", "jürgen groß"), "erased jürgen groß")
	want(t, exitNotFound, "history", r.ID.String())
}

func TestParseHistoryTime(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"2d": "03-08 11:00", "90m": "03-10 09:30", "2026-03-02": "03-02 22:59", "2026-03-02 14:30": "03-02 13:30", "2026-03-02T14:30:00Z": "03-02 14:30",
	} {
		if got, err := parseHistoryTime("to", text, now); err != nil || got.UTC().Format("01-02 15:04") != want {
			t.Errorf("--to %s: %v, %v; want %s UTC", text, got, err, want)
		}
	}
}
