package notice

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
)

// Keys of the room documents that hold the poll and the timer. The k3k dialect writes them.
const (
	PollDoc  = "k3k/poll"
	TimerDoc = "k3k/timer"
)

// An activity is a poll or a timer. The zero value stands for none.
type activity struct {
	id         string
	start, end string    // the texts
	ends       time.Time // zero: when a moderator stops it
	stopped    bool
	cancel     func() // cancels the notice of its expiry
}

var activityReaders = map[string]func([]byte) activity{PollDoc: readPoll, TimerDoc: readTimer}

func readPoll(doc []byte) activity {
	var p struct {
		ID, Topic string
		Choices   []struct{ Content string }
		Ends      time.Time
		Votes     map[string]int
		Finished  bool
	}
	if json.Unmarshal(doc, &p) != nil {
		return activity{}
	}
	counts := map[int]int{}
	for _, choice := range p.Votes {
		counts[choice]++
	}
	results := make([]string, len(p.Choices))
	for i, c := range p.Choices {
		results[i] = fmt.Sprintf("%q: %d", c.Content, counts[i])
	}
	return activity{
		id: p.ID, ends: p.Ends, stopped: p.Finished,
		start: fmt.Sprintf("The poll %q is running. Your client cannot vote.", p.Topic),
		end:   fmt.Sprintf("The poll %q has ended. %s.", p.Topic, strings.Join(results, ", ")),
	}
}

func readTimer(doc []byte) activity {
	var t struct {
		ID        string    `json:"timer_id"`
		Title     string    `json:"title"`
		Ends      time.Time `json:"ends_at"`
		StoppedBy string    `json:"stopped_by"`
	}
	if json.Unmarshal(doc, &t) != nil {
		return activity{}
	}
	name := "The timer"
	if t.Title != "" {
		name += fmt.Sprintf(" %q", t.Title)
	}
	a := activity{id: t.ID, ends: t.Ends, stopped: t.StoppedBy != "", start: name + " is running.", end: name + " has ended."}
	if !t.Ends.IsZero() {
		a.start += " It ends " + relativeTime(time.Until(t.Ends)) + "."
	}
	return a
}

// loadActivities announces the activities of a snapshot that the user does not know yet.
func (f *Feed) loadActivities(docs []bridge.Doc) {
	known := f.activities
	f.activities = nil
	for _, d := range docs {
		if text := f.trackActivity(d, known[d.Key].id); text != "" {
			f.after(0, func(ctx context.Context) error { return f.show(ctx, brief(Activity, text)) })
		}
	}
}

func (f *Feed) observeDoc(ctx context.Context, d bridge.Doc) error {
	known, running := f.activities[d.Key]
	if running {
		known.cancel()
		delete(f.activities, d.Key)
	}
	if text := f.trackActivity(d, known.id); text != "" {
		return f.show(ctx, brief(Activity, text))
	}
	return nil
}

// trackActivity stores a document's activity if it is running. It returns the text, if any, for a user who was last
// notified of the activity knownID.
func (f *Feed) trackActivity(d bridge.Doc, knownID string) string {
	read := activityReaders[d.Key]
	if read == nil || f.self.Kind.Hidden() {
		return ""
	}
	a := read(d.Value)
	if a.id == "" || a.stopped || !a.ends.IsZero() && time.Until(a.ends) <= 0 {
		if a.id != knownID {
			return ""
		}
		return a.end
	}
	a.cancel = func() {}
	if !a.ends.IsZero() { // the room sends no event at that time
		a.cancel = f.after(time.Until(a.ends), func(ctx context.Context) error {
			delete(f.activities, d.Key)
			if f.waiting {
				return nil
			}
			return f.show(ctx, brief(Activity, a.end))
		})
	}
	if f.activities == nil {
		f.activities = map[string]activity{}
	}
	if f.activities[d.Key] = a; a.id == knownID {
		return ""
	}
	return a.start
}
