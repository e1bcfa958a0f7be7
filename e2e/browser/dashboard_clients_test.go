//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	"dragoman/bridge/usage"
	"dragoman/config"
	"dragoman/e2e/node"
)

// listExampleUse returns one day of a site whose users move from Spreed to the lobby.
func listExampleUse(age int) (rows []usage.Row) {
	at := time.Now().Add(-time.Hour).AddDate(0, 0, -age)
	add := func(dialect, name, version, request string, c usage.Counts) {
		if c.Sessions+c.APICalls > 0 {
			c.LastUse = at
		}
		key := usage.Key{Client: usage.Client{Name: name, Version: version}, Request: request}
		rows = append(rows, usage.Row{Day: usage.DayOf(at), Dialect: dialect, Key: key, Counts: c, Rank: 1})
	}
	if age == 45 {
		add("ahoy", "AhoyKit", "1.4", "", usage.Counts{Sessions: 3})
	}
	add("k3k", "okhttp", "4.12", "", usage.Counts{APICalls: 40})
	if day := at.Weekday(); day == time.Saturday || day == time.Sunday {
		return rows
	}
	for i := range 12 {
		add("lobby", "Chrome", fmt.Sprint(150-i), "", usage.Counts{Sessions: int64(max(0, 200-5*age+age*age%23) / (1 + 4*i))})
	}
	add("k3k", "Firefox", "140", "", usage.Counts{Sessions: int64(9 + age%5), APICalls: 120})
	add("spreed", "Chrome", "149", "", usage.Counts{Sessions: int64(3 * max(age-6, 0))})
	add("spreed", "Firefox", "115", "", usage.Counts{Sessions: 2, Unsupported: 1})
	add("spreed", "Firefox", "115", "POST /api/v1/pipelines/*", usage.Counts{Unsupported: 1})
	return rows
}

func storeExampleUse(t *testing.T) store.Config {
	stored := store.Config{URL: "sqlite:" + filepath.Join(t.TempDir(), "db"), Key: "the key of the test's database, 32 bytes"}
	db, err := store.Open(t.Context(), stored)
	check(t, err)
	for age := range 60 {
		for _, r := range listExampleUse(age) {
			check(t, db.ClientCounts().Add(t.Context(), []usage.Row{r}))
		}
	}
	check(t, db.ClientCounts().UpdateCoverage(t.Context(), []string{"ahoy", "k3k", "lobby", "spreed"}, func(usage.Coverage) usage.Coverage {
		return usage.Coverage{Since: time.Now().AddDate(0, 0, -60), Until: time.Now()}
	}))
	start := time.Now().Add(-2 * time.Hour)
	old, current := exampleRecord("team", "Olga", start, history.CauseNone), exampleRecord("team", "Nina", start, history.CauseNone)
	old.Dialect, old.Client, current.Dialect = "spreed", "Mozilla/5.0 (X11; rv:115.0) Gecko/20100101 Firefox/115.0", "spreed"
	check(t, db.Calls().Save(t.Context(), []history.Record{old, current}), db.Close())
	return stored
}

func TestDashboardReportsClients(t *testing.T) {
	t.Parallel()
	stored := storeExampleUse(t)
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Store.URL, c.Store.Key, c.SIP.Listen, c.Dialects = bridge.Secret(stored.URL), stored.Key, "", nil
		for _, name := range []string{"ahoy", "k3k", "spreed"} {
			c.Dialects = append(c.Dialects, config.Dialect{Name: name, Enabled: true})
		}
	}})
	op := openDashboard(t, n.Admin())
	op.presses("nav a", "Clients")
	op.shows("#clients-state", "Used in this period: k3k, lobby, spreed.")
	op.shows("#clients-of-ahoy", "(45 days)")
	op.shows("#clients-of-spreed li", "POST /api/v1/pipelines/*")
	op.waitFor(`document.querySelectorAll("#clients-of-spreed figure .day").length === 30`)
	op.checkTables("clients")
	op.presses("#clients-of-lobby button", "Show all 12")
	op.shows("#clients-of-lobby td", "Chrome 139")

	op.run(`location.hash = "clients?days=90"`)
	op.shows("#clients-of-ahoy td", "AhoyKit 1.4")
	op.shows("#clients-of-ahoy figcaption", "Not fully counted")
	op.checkTables("quarter")
	op.presses("#clients-of-spreed a", "Firefox 115")
	op.findsCalls(1)
	op.shows("#history-list", "Olga")
	op.checkTables("sessions")

	n.Reconfigure(t, func(c *config.Config) { c.History.Retention = 0 })
	op.presses("nav a", "Clients")
	op.shows("#clients-of-spreed td", "Firefox 115")
	op.waitFor(`!document.querySelector("#clients-list a")`)
	op.run(`location.hash = "clients?days=0"`)
	op.shows("#clients-problem", "1 to 366")
}

// The lobby's own clients of the dialects would keep a dialect in use that no real client needs.
func TestLobbyTestClientsAreNotCounted(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "team"}} }})
	for _, dialect := range []string{"ahoy", "asn", "k3k", "livekit", "nkmedia", "spreed", "lobby"} {
		open(t, n, "Ann", dialect, url.Values{"room": {"team"}, "audio": {"0"}, "video": {"0"}}).join().stopDrawing()
	}
	report, err := n.Operator().Clients(t.Context(), 1, "")
	check(t, err)
	for _, d := range report.Dialects {
		clients := slices.DeleteFunc(d.Clients, func(c usage.ClientSummary) bool { return c.Name == usage.Lobby })
		if isLobby := d.Dialect == "lobby"; isLobby != (d.Sessions == 1) || isLobby != (len(clients) > 0) {
			t.Errorf("%+v", d)
		}
	}
}

// A visitor of the meeting view gets a dialect's client if the link names one, or if that dialect must check a credential.
func TestLobbyVisitorsWithADialectsClientAreCounted(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "team"}} }})
	for _, dialect := range []string{"k3k", "livekit", "spreed"} {
		open(t, n, "Ann of "+dialect, dialect, url.Values{"view": {"meeting"}, "room": {"team"}, "audio": {"0"}, "video": {"0"}}).join().stopDrawing()
		report, err := n.Operator().Clients(t.Context(), 1, dialect)
		check(t, err)
		if d := report.Dialects[0]; d.Sessions != 1 {
			t.Errorf("%+v", d)
		}
	}
}
