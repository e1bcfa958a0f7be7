//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/e2e/node"
)

func (g *guest) reloadsDashboard() {
	g.Helper()
	g.run(`(window.beforeReload = true, setTimeout(() => location.reload(), 100))`)
	g.waitFor(`!window.beforeReload && document.body?.dataset.state === "open"`)
}

// findsCalls waits until the search has a number of results.
func (g *guest) findsCalls(n int) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`document.querySelectorAll("#history-list a").length === %d && %s`, n, visibleWith("#history-state", "14 days")))
}

// TestDashboardExplainsABadCall shows the loss on one browser's downlink during the call, and after a restart.
func TestDashboardExplainsABadCall(t *testing.T) {
	data := t.TempDir()
	options := node.Options{Config: func(c *config.Config) { c.DataDir, c.Rooms = data, []config.Room{{Name: "standup"}} }}
	n := node.Start(t, options)
	enter(t, n, "standup", "Ann Lee", "ahoy").stopDrawing()
	ben := open(t, n, "Ben Okafor", "lobby", url.Values{"room": {"standup"}, "audio": {"0"}, "video": {"0"}})
	ben.useLossyDownlink(n)
	ben.join().stopDrawing()
	op := openDashboard(t, n.Admin()+"/#room/standup")
	op.shows("#participants tr:last-child .loss .bad", "down")
	impaired := time.After(20 * time.Second) // a shorter period has no likely cause
	op.shows("#participants tr:first-child .loss", "up 0.0 %")
	<-impaired
	op.checkTables("live")

	check(t, n.Close())
	check(t, op.Open(t.Context(), node.Start(t, options).Admin()))
	op.presses("nav a", "History")
	op.findsCalls(2)
	op.presses("#history-list a", "Ben")
	op.reloadsDashboard()
	op.shows("#meeting-summary", "1 of 2 (downlink)")
	op.presses("#meeting summary", "")
	op.shows("#meeting article:has(.impaired):has(.chart)", "Ben Okafor")
	op.shows("#meeting article:last-child", "no problem found")
	op.checkTables("meeting")
}

// exampleRecord returns a session of 40 minutes whose second quarter has a cause.
func exampleRecord(room, name string, joined time.Time, cause history.Cause) history.Record {
	r := history.Record{
		ID: bridge.NewUUID(), Participant: bridge.NewParticipantID(), Room: bridge.RoomID(room), Name: name, Dialect: "lobby", Node: "node-1",
		Client: "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
		Joined: joined, Until: joined.Add(40 * time.Minute), End: history.EndLeft, Transport: history.TransportUDP, Cause: cause, Series: history.Series{Step: 10},
	}
	for i := range uint32(240) {
		s := history.Sample{UpKbps: 900 + i*i%97, DownKbps: 2000 + i*i%211, RoundTrip: 30, Load: 20}
		if i/60 == 1 && cause != history.CauseNone {
			s.Cause, s.UpLoss, s.UpKbps, r.Impaired = cause, 10+i%9, 200, map[history.Cause]int{cause: 600}
		}
		r.Series.Samples = append(r.Series.Samples, s)
	}
	return r
}

func TestDashboardSearchesHistory(t *testing.T) {
	t.Parallel()
	stored := store.Config{URL: "sqlite:" + filepath.Join(t.TempDir(), "db"), Key: "the key of the test's database, 32 bytes"}
	start, room := time.Now().Add(-5*time.Hour).Truncate(time.Hour), "r&d-"+strings.Repeat("w", 200)
	records := []history.Record{
		exampleRecord(room, "<b>Mona</b> Weber", start, history.CauseUplink),
		exampleRecord(room, "<b>Mona</b> Weber", start.Add(42*time.Minute), history.CauseNone),
		exampleRecord(room, strings.Repeat("W", 250), start.Add(20*time.Minute), history.CauseNone),
		exampleRecord(room, "", start.Add(time.Minute), history.CauseBlockedUDP),
	}
	records[3].Series, records[3].Transport = history.Series{}, history.TransportFailed
	for i := range 55 {
		records = append(records, exampleRecord("lecture", fmt.Sprint("Student ", i), start.Add(-3*time.Hour), history.CauseNone))
	}
	db, err := store.Open(t.Context(), stored)
	check(t, err)
	check(t, db.Calls().Save(t.Context(), records), db.Close())
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Store.URL, c.Store.Key = bridge.Secret(stored.URL), stored.Key }})

	op := openDashboard(t, n.Admin()+"/#history")
	_, err = chromedp.Call(op.driver.(*chromiumTab).ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	check(t, err)
	op.findsCalls(50)
	op.checkTables("search")
	op.presses("#history-older", "")
	op.findsCalls(9)
	before := start.Add(-time.Hour).In(time.FixedZone("", 9*3600)).Format("2006-01-02T15:04")
	for _, step := range []struct {
		field, value string
		results      int
	}{{"from", before, 4}, {"room", "lecture", 0}, {"room", room, 4}, {"to", before, 0}, {"to", "", 4}, {"name", "weber", 2}} {
		op.types("history-"+step.field, step.value)
		op.presses("#history-search button", "")
		op.findsCalls(step.results)
	}
	op.reloadsDashboard()
	op.waitFor(fmt.Sprintf(`document.getElementById("history-from").value === %q`, before))
	op.shows("#history-list td", " %)")
	op.presses("#history-list a", "<b>Mona</b>")
	op.shows("#meeting-summary", "2 of 3 (uplink, blocked UDP)")
	op.checkTables("timelines")
	op.presses("#meeting summary", "")
	op.shows("#meeting .chart", "up 18 %")
	op.shows("#meeting article", "reconnects: 1")
	op.presses("#meeting details:not([open]) summary", "")
	op.shows("#meeting td", "never connected")
	op.checkTables("meeting")
	op.presses("#meeting-back", "")
	op.findsCalls(2)

	op.run(fmt.Sprintf(`location.hash = "history/%s"`, bridge.NewUUID()))
	op.shows("#history-problem", "not in the history")
	n.Reconfigure(t, func(c *config.Config) { c.History.Retention = 0 })
	op.presses("nav a", "History")
	op.shows("#history-off", "retention: 14d")
	op.checkTables("off")
}
