//go:build long

package hosts

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/config"
	"dragoman/e2e/node"
)

var (
	calendarSeeds     = flag.Uint64("calendars.seeds", 12, "the number of runs of TestCalendarsFollowRandomEdits")
	calendarFirstSeed = flag.Uint64("calendars.first", 1, "the seed of its first run")
)

// listedDate is an item of the list of a series' dates.
type listedDate struct {
	Date, Starts time.Time
	Cancelled    bool
}

// seriesWalk edits one series at random. Its dates surround the change to summer time in Berlin, on 28 March 2049.
type seriesWalk struct {
	*mailServer
	random     *rand.Rand
	nodes      []*node.Node
	clients    []client // of the host, by node
	id         string
	room       doc
	candidates []string
	invited    []string
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func liftBudgets(c *config.Config) { c.Budget.MailsPerHour, c.Budget.ChangesPerHour = 1e6, 1e6 }

func (w *seriesWalk) useNodes(nodes ...*node.Node) {
	w.nodes, w.clients = nodes, nil
	for _, n := range nodes {
		w.clients = append(w.clients, w.signIn(n, "jane"))
	}
}

func (w *seriesWalk) host() client { return pick(w.random, w.clients...) }

func (w *seriesWalk) chooseSchedule() object {
	start := time.Date(2049, time.March, 15+w.random.IntN(3), 8+w.random.IntN(3), 0, 0, 0, time.UTC)
	return object{
		"starts": start, "ends": start.Add(time.Hour), "zone": "Europe/Berlin", "until": pick(w.random, "2049-04-01", "2049-04-20"),
		"repeat": pick(w.random, "weekly", "weekly", "weekly", "biweekly", "weekdays", "monthly"),
	}
}

// toggleInvitee invites or removes one candidate, and returns the addresses of all invitees.
func (w *seriesWalk) toggleInvitee() []string {
	name := pick(w.random, w.candidates...)
	if i := slices.Index(w.invited, name); i >= 0 {
		w.invited = slices.Delete(w.invited, i, i+1)
	} else {
		w.invited = append(w.invited, name)
	}
	addresses := []string{}
	for _, name := range w.invited {
		addresses = append(addresses, name+"@example.org")
	}
	return addresses
}

func (w *seriesWalk) listDates() (all []listedDate) {
	for after := ""; ; {
		response := w.host().do(200, "GET", "meetings/"+w.id+"/dates?after="+after, nil)
		var page struct{ Items []listedDate }
		w.check(json.Unmarshal([]byte(response.text), &page))
		if all, after = append(all, page.Items...), response.Next; after == "" {
			return all
		}
	}
}

func (w *seriesWalk) editOnce() {
	dates := w.listDates()
	date := pick(w.random, dates[:min(len(dates), 4)]...) // so that edits meet
	path := "meetings/" + w.id + "/dates/" + date.Date.Format(time.RFC3339)
	moveTo := func(start time.Time) {
		w.host().do(200, "PUT", path, object{"starts": start, "ends": start.Add(time.Hour)})
	}
	edit := func(changes object) { w.host().edit(200, w.id, changes) }
	edits := map[string]func(){
		"cancel date":  func() { w.host().do(200, "DELETE", path, nil) },
		"move date":    func() { moveTo(date.Date.Add(time.Duration(1+w.random.IntN(50)) * time.Hour)) },
		"restore date": func() { moveTo(date.Date) },
		"reschedule":   func() { edit(w.chooseSchedule()) },
		"rename":       func() { edit(object{"title": fmt.Sprint("Review ", w.random.IntN(100))}) },
		"invitees":     func() { edit(object{"invitees": w.toggleInvitee()}) },
		"replace":      func() { w.host().address("PUT", w.room, object{"knocking": true, "replace": true}) },
		"restart":      w.restartNode,
	}
	name := pick(w.random, "cancel date", "cancel date", "move date", "move date", "restore date", "restore date",
		"reschedule", "rename", "invitees", "invitees", "replace", "restart")
	w.Logf("%s: %s (%s), modes %v", time.Now().Format(time.TimeOnly), name, date.Date.Format(time.DateTime), w.modes)
	edits[name]()
}

// restartNode stops or crashes a single node, and starts it again. A cluster keeps its nodes until the last edit.
func (w *seriesWalk) restartNode() {
	if len(w.nodes) > 1 {
		return
	}
	if w.random.IntN(2) == 0 {
		w.virtual.Crash(w.nodes[0])
	} else {
		w.check(w.nodes[0].Close())
	}
	w.useNodes(w.start(liftBudgets))
}

// run returns the dates that are not cancelled, after all mails have been delivered.
func (w *seriesWalk) run() (want []string) {
	recipients := append([]string{"jane"}, w.candidates...)
	for step := range 25 {
		for _, to := range recipients {
			if step == 0 || w.random.IntN(3) == 0 {
				w.setMode(mailMode{delay: pick(w.random, 0, 0, 0, 20*time.Second), defers: w.random.IntN(2) == 0}, to)
			}
		}
		if step == 0 {
			form := w.chooseSchedule()
			w.invited = slices.Clone(w.candidates[1:])
			form["title"], form["invitees"] = "Review", w.toggleInvitee()
			w.room = w.host().do(200, "POST", "meetings", form)
			w.id = w.host().only("meetings?from=2049-01-01T00:00:00Z").ID
		} else {
			w.editOnce()
		}
		w.receiveFor(pick(w.random, 0, 0, 5*time.Second, 30*time.Second))
	}
	for _, date := range w.listDates() {
		if !date.Cancelled {
			want = append(want, date.Starts.Format("2006-01-02T15:04"))
		}
	}
	if len(w.nodes) > 1 {
		w.virtual.Crash(w.nodes[1])
	}
	w.setMode(mailMode{}, recipients...)
	w.receiveFor(40 * time.Minute) // the longest retry delay that a run reaches
	return slices.Sorted(slices.Values(want))
}

// expandCalendar returns the dates that ical.js derives from a recipient's mails. It fails if one arrives out of order.
func expandCalendar(t *testing.T, mails []delivery) []string {
	entries := []string{}
	for _, m := range mails {
		entries = append(entries, m.calendar)
	}
	data, _ := json.Marshal(entries)
	calendar := exec.CommandContext(t.Context(), "node", "../browser/calendar/calendar.mjs")
	calendar.Stdin = bytes.NewReader(data)
	out, err := calendar.CombinedOutput()
	if err != nil {
		t.Errorf("the calendar has failed: %v\n%s", err, out)
	}
	return slices.Sorted(slices.Values(strings.Fields(string(out))))
}

func (w *seriesWalk) checkCalendars(t *testing.T, want []string) {
	for _, to := range append([]string{"jane"}, w.candidates...) {
		mails, dates := w.got[to], want
		if to != "jane" && !slices.Contains(w.invited, to) {
			dates = nil
		}
		if got := expandCalendar(t, mails); !slices.Equal(got, dates) {
			t.Errorf("the calendar of %s has %v, want %v", to, got, dates)
		}
		isInvited := false
		for i, m := range mails {
			isWithdrawal := strings.HasPrefix(m.subject, "Invitation withdrawn")
			if isInvited = !isWithdrawal && (isInvited || strings.HasPrefix(m.subject, "Invitation:")); !isInvited && !isWithdrawal {
				t.Errorf("mail %d to %s precedes the invitation: %s", i, to, m.subject)
			}
		}
		t.Logf("%s has received %d mails, and has %d dates", to, len(mails), len(dates))
	}
}

// TestCalendarsFollowRandomEdits uses a cluster for even seeds, and restarts a single node for odd ones.
func TestCalendarsFollowRandomEdits(t *testing.T) {
	for i := range *calendarSeeds {
		seed := *calendarFirstSeed + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			w := &seriesWalk{random: rand.New(rand.NewPCG(seed, 0)), candidates: []string{"gus", "ida", "max", "uwe"}}
			var want []string
			synctest.Test(t, func(t *testing.T) {
				s := newVirtualSite(t)
				w.mailServer = s.useMailServer()
				if seed%2 == 0 {
					w.useNodes(s.startPair(liftBudgets)...)
				} else {
					w.useNodes(s.start(liftBudgets))
				}
				want = w.run()
			})
			w.checkCalendars(t, want)
		})
	}
}
