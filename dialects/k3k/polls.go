package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// pollActions maps the actions of the polls namespace to their handlers (PROTOCOL.md 11.3).
var pollActions = map[string]handler{
	"start":  decoded((*membership).startPoll),
	"vote":   decoded((*membership).vote),
	"finish": decoded((*membership).finishPoll),
}

type (
	startPoll struct {
		Topic    *string   `json:"topic"`
		Live     *bool     `json:"live"`
		Choices  *[]string `json:"choices"`
		Duration *uint64   `json:"duration"`
		Multiple bool      `json:"multiple_choice"`
	}
	votePoll struct {
		ID      bridge.MessageID `json:"poll_id"`
		Choice  *int             `json:"choice_id"`
		Choices []int            `json:"choice_ids"`
	}
	finishPoll struct {
		ID bridge.MessageID `json:"id"`
	}
)

func (c startPoll) complete() bool {
	return c.Topic != nil && c.Live != nil && c.Choices != nil && c.Duration != nil
}
func (c votePoll) complete() bool   { return !c.ID.IsZero() }
func (c finishPoll) complete() bool { return !c.ID.IsZero() }

// pollDoc is the wire object of a poll.
type pollDoc struct {
	ID       bridge.MessageID `json:"id"`
	Topic    string           `json:"topic"`
	Live     bool             `json:"live"`
	Multiple bool             `json:"multiple_choice,omitempty"`
	Choices  []choice         `json:"choices"`
	Duration uint64           `json:"duration"`
	Started  *stamp           `json:"started,omitempty"`
	Results  []result         `json:"results,omitempty"` // of a live poll that has votes
}

type choice struct {
	ID      int    `json:"id"`
	Content string `json:"content"`
}

type pollResults struct {
	ID      bridge.MessageID `json:"id"`
	Results []result         `json:"results"`
}

type result struct {
	ID    int `json:"id"`
	Count int `json:"count"`
}

// Bounds of polls (PROTOCOL.md 11.3), in bytes and seconds.
const (
	shortestTopic, longestTopic = 2, 100
	fewestChoices, mostChoices  = 2, 64
	longestChoice               = 100
	shortestPoll, longestPoll   = 2, 3600
)

// check validates a new poll.
func (c startPoll) check() error {
	badChoice := func(s string) bool { return s == "" || len(s) > longestChoice }
	switch topic, n := len(*c.Topic), len(*c.Choices); {
	case topic < shortestTopic || topic > longestTopic:
		return refuse("invalid_topic_length")
	case n < fewestChoices || n > mostChoices:
		return refuse("invalid_choice_count")
	case slices.ContainsFunc(*c.Choices, badChoice):
		return refuse("invalid_choice_description")
	case *c.Duration < shortestPoll || *c.Duration > longestPoll:
		return refuse("invalid_duration")
	}
	return nil
}

// pollDocOf returns the object for join_success, or nil if no poll is running.
func pollDocOf(p *bridge.Poll) *pollDoc {
	if !p.IsRunning() {
		return nil
	}
	d := &pollDoc{ID: p.ID, Topic: p.Topic, Live: p.Live, Multiple: p.Multiple, Duration: toSeconds(p.Ends.Sub(p.Started)), Started: stampOrNil(p.Started)}
	for i, text := range p.Choices {
		d.Choices = append(d.Choices, choice{i, text})
	}
	if p.Live && p.Voters > 0 {
		d.Results = resultsOf(p).Results
	}
	return d
}

func toSeconds(d time.Duration) uint64 { return uint64(d.Round(time.Second).Seconds()) }

func resultsOf(p *bridge.Poll) pollResults {
	r := pollResults{ID: p.ID}
	for i, count := range p.Counts {
		r.Results = append(r.Results, result{i, count})
	}
	return r
}

// refuseAs replaces an error of the room by the code that a namespace has for it.
func refuseAs(err error, codes map[bridge.Code]string) error {
	if code := codes[bridge.CodeOf(err)]; code != "" {
		return refuse(code)
	}
	return err
}

func (ms *membership) startPoll(ctx context.Context, q startPoll) error {
	if !ms.me.isModerator() {
		return refuse(insufficient)
	}
	if err := q.check(); err != nil {
		return err
	}
	err := ms.session.Do(ctx, bridge.StartPoll{
		ID: bridge.NewMessageID(), Topic: *q.Topic, Choices: *q.Choices, Live: *q.Live, Multiple: q.Multiple,
		Duration: time.Duration(*q.Duration) * time.Second,
	})
	return refuseAs(err, map[bridge.Code]string{bridge.Exists: "still_running"})
}

// vote handles the vote action. Clients that use newProtocol may change or withdraw their vote.
func (ms *membership) vote(ctx context.Context, q votePoll) error {
	if q.Choice != nil {
		q.Choices = []int{*q.Choice}
	} else if !ms.handler.modern {
		return errBadPayload
	}
	slices.Sort(q.Choices)
	err := ms.session.Do(ctx, bridge.Vote{Poll: q.ID, Choices: slices.Compact(q.Choices), Once: !ms.handler.modern})
	return refuseAs(err, map[bridge.Code]string{bridge.NotFound: "invalid_poll_id", bridge.BadRequest: "invalid_choice_id", bridge.Exists: "voted_already"})
}

func (ms *membership) finishPoll(ctx context.Context, q finishPoll) error {
	if !ms.me.isModerator() {
		return refuse(insufficient)
	}
	return refuseAs(ms.session.Do(ctx, bridge.StopPoll{Poll: q.ID}), map[bridge.Code]string{bridge.NotFound: "invalid_poll_id"})
}

func (ms *membership) onPollChanged(_ context.Context, e bridge.PollChanged) error {
	was, p := ms.activities.Poll, e.Poll
	ms.activities.Poll = p
	known := p.Continues(was)
	if was.IsRunning() && !known { // the client has moved to another room
		if err := ms.handler.send(nsPolls, "done", resultsOf(was)); err != nil {
			return err
		}
	}
	switch {
	case known && p.Over:
		return ms.handler.send(nsPolls, "done", resultsOf(p))
	case known && p.Live:
		return ms.handler.send(nsPolls, "live_update", resultsOf(p))
	case !known && p.IsRunning():
		d := pollDocOf(p)
		d.Started = nil // the envelope carries the time
		hasVotes := d.Results != nil
		d.Results = nil // the page ignores them in this message
		if err := ms.handler.send(nsPolls, "started", d); err != nil || !hasVotes {
			return err
		}
		return ms.handler.send(nsPolls, "live_update", resultsOf(p))
	}
	return nil
}
