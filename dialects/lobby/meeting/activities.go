package meeting

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
)

// activityFields are the parts of a request that concern polls and timers.
type activityFields struct {
	Activity bridge.MessageID   `json:"activity"` // the ID of the poll or the timer
	Choices  choiceList[string] `json:"choices"`
	Chosen   choiceList[int]    `json:"chosen"`
	Live     bool               `json:"live"`
	Multiple bool               `json:"multiple"`
	Break    bool               `json:"break"`
}

type choiceList[T any] []T

// UnmarshalJSON implements json.Unmarshaler. Decoding a list takes many times its size in memory.
func (l *choiceList[T]) UnmarshalJSON(data []byte) error {
	if len(data) > 2*bridge.MaxChoices*bridge.MaxPollText {
		return bridge.Errorf(bridge.BadRequest, "the list of choices is too long").WithReason("refusal.choiceCount")
	}
	return json.Unmarshal(data, (*[]T)(l))
}

func startPollCommand(q request) bridge.Command {
	return bridge.StartPoll{
		ID: bridge.NewMessageID(), Topic: q.Text, Choices: q.Choices, Live: q.Live, Multiple: q.Multiple,
		Duration: time.Duration(q.Seconds) * time.Second,
	}
}

func startTimerCommand(q request) bridge.Command {
	c := bridge.StartTimer{ID: bridge.NewMessageID(), Title: q.Text, Style: "normal", Duration: time.Duration(q.Seconds) * time.Second}
	if q.Break {
		c.Style = bridge.BreakStyle
	}
	return c
}

// Times are relative and in milliseconds, because the browser's clock may be wrong.
type (
	pollDoc struct {
		ID        bridge.MessageID `json:"id"`
		Topic     string           `json:"topic"`
		Choices   []string         `json:"choices"`
		Live      bool             `json:"live"`
		Multiple  bool             `json:"multiple"`
		Over      bool             `json:"over"`
		Counts    []int            `json:"counts"`
		Voters    int              `json:"voters"`
		Remaining int64            `json:"remaining"`
		Started   time.Time        `json:"started"` // orders the results
	}
	timerDoc struct {
		ID         bridge.MessageID `json:"id"`
		Title      string           `json:"title"`
		Break      bool             `json:"break"`
		Over       bool             `json:"over"`
		Stopwatch  bool             `json:"stopwatch"`
		Remaining  int64            `json:"remaining"` // negative for a stopwatch
		ReadyCheck bool             `json:"readyCheck"`
		Ready      bool             `json:"ready"`
	}
)

// sendActivities follows a snapshot. A poll that has ended is sent only to a page that may have seen it run, because the
// next guest of a room must not read the previous guest's result.
func (ms *membership) sendActivities(ctx context.Context, a bridge.Activities) (err error) {
	if a.Poll.IsRunning() || a.Poll != nil && a.Poll.ID == ms.shownPoll {
		err = ms.onPollChanged(ctx, bridge.PollChanged{Poll: a.Poll})
	}
	if a.Timer.IsRunning() {
		err = cmp.Or(err, ms.onTimerChanged(ctx, bridge.TimerChanged{Timer: a.Timer}))
	}
	ms.results.all, ms.results.sent = a.Results, nil
	return cmp.Or(err, ms.sendResults())
}

func (ms *membership) onPollChanged(_ context.Context, e bridge.PollChanged) error {
	p := e.Poll
	if p == nil || p.Over && p.ID != ms.shownPoll {
		return ms.send("poll", nil)
	}
	ms.shownPoll = p.ID
	ms.results.markSeen(p.ID)
	return ms.send("poll", pollOf(p))
}

func pollOf(p *bridge.Poll) pollDoc {
	return pollDoc{p.ID, p.Topic, p.Choices, p.Live, p.Multiple, p.Over, p.Counts, p.Voters, time.Until(p.Ends).Milliseconds(), p.Started}
}

func (ms *membership) onPollStatus(_ context.Context, e bridge.PollStatus) error {
	return ms.send("pollStatus", fields{"id": e.Poll, "voted": e.Voted, "voters": e.Voters, "unable": e.Unable})
}

func (ms *membership) onTimerChanged(_ context.Context, e bridge.TimerChanged) error {
	t := e.Timer
	if t == nil {
		return ms.send("timer", nil)
	}
	d := timerDoc{t.ID, t.Title, t.IsBreak(), t.Over, t.Ends.IsZero(), time.Until(t.Ends).Milliseconds(), t.ReadyCheck, t.Ready[ms.self.ID]}
	if d.Stopwatch {
		d.Remaining = time.Until(t.Started).Milliseconds()
	}
	return ms.send("timer", d)
}

func (ms *membership) onChangedElsewhere(_ context.Context, e bridge.ChangedElsewhere) error {
	return ms.sendMember("elsewhere", memberOf(e.P), false)
}
