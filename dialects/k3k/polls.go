package k3k

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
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

// poll is the state of a poll, stored as a room document.
type poll struct {
	pollDoc
	Ends     stamp          `json:"ends"`
	Votes    map[string]int `json:"votes,omitempty"` // by participant ID; further choices have the suffixes /1, /2, …
	Finished bool           `json:"finished,omitempty"`

	version uint64
	cancel  func() // cancels the timer for the poll's end; may be nil
}

// pollDoc is the wire object of a poll.
type pollDoc struct {
	ID       bridge.MessageID `json:"id"`
	Topic    string           `json:"topic"`
	Live     bool             `json:"live"`
	Multiple bool             `json:"multiple_choice,omitempty"`
	Choices  []choice         `json:"choices"`
	Duration uint64           `json:"duration"`
	Started  *stamp           `json:"started,omitempty"`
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

// readPoll decodes a room document. It returns nil if the document is empty or invalid.
func readPoll(d bridge.Doc) *poll {
	p := &poll{version: d.Version}
	if len(d.Value) == 0 || json.Unmarshal(d.Value, p) != nil {
		return nil
	}
	return p
}

// over reports whether voting has ended or there is no poll.
func (p *poll) over() bool {
	return p == nil || p.Finished || !time.Now().Before(time.Time(p.Ends))
}

// doc returns the poll's object for join_success, or nil if no poll is running.
func (p *poll) doc() *pollDoc {
	if p.over() {
		return nil
	}
	return &p.pollDoc
}

// results counts the votes.
func (p *poll) results() pollResults {
	r := pollResults{ID: p.ID, Results: make([]result, len(p.Choices))}
	for i := range r.Results {
		r.Results[i].ID = i
	}
	for _, c := range p.Votes {
		if c >= 0 && c < len(r.Results) {
			r.Results[c].Count++
		}
	}
	return r
}

// scheduleEnd sets a timer for the poll's end. Each connection has its own timer, so no room event is needed.
func (p *poll) scheduleEnd(ms *membership) {
	if p.over() {
		return
	}
	p.cancel = ms.handler.conn.After(time.Until(time.Time(p.Ends)), func(context.Context) error {
		p.cancel = nil
		return ms.handler.send(nsPolls, "done", p.results())
	})
}

// stop cancels the timer of scheduleEnd.
func (p *poll) stop() {
	if p != nil && p.cancel != nil {
		p.cancel()
		p.cancel = nil
	}
}

func (ms *membership) startPoll(ctx context.Context, q startPoll) error {
	if !ms.me.isModerator() {
		return refuse(insufficient)
	}
	if err := q.check(); err != nil {
		return err
	}
	if !ms.poll.over() {
		return refuse("still_running")
	}
	now := time.Now()
	p := poll{
		pollDoc: pollDoc{ID: bridge.NewMessageID(), Topic: *q.Topic, Live: *q.Live, Multiple: q.Multiple, Duration: *q.Duration, Started: stampOrNil(now)},
		Ends:    stamp(now.Add(time.Duration(*q.Duration) * time.Second)),
	}
	for i, text := range *q.Choices {
		p.Choices = append(p.Choices, choice{i, text})
	}
	version := uint64(0)
	if ms.poll != nil {
		version = ms.poll.version
	}
	err := ms.putDoc(ctx, docPoll, p, version)
	if bridge.CodeOf(err) == bridge.Exists {
		return refuse("still_running")
	}
	return err
}

// vote handles the vote action. Clients that use newProtocol may change or withdraw their vote.
func (ms *membership) vote(ctx context.Context, q votePoll) error {
	if q.Choice != nil {
		q.Choices = []int{*q.Choice}
	}
	slices.Sort(q.Choices)
	choices := slices.Compact(q.Choices)
	return ms.retry(ctx, nsPolls, attempts, func(ctx context.Context) error {
		if ms.poll.over() || ms.poll.ID != q.ID {
			return refuse("invalid_poll_id")
		}
		p := *ms.poll
		me := ms.me.info().ID.String()
		_, voted := p.Votes[me]
		switch {
		case q.Choice == nil && !ms.handler.modern:
			return errBadPayload
		case !p.accepts(choices):
			return refuse("invalid_choice_id")
		case voted && !ms.handler.modern:
			return refuse("voted_already")
		}
		p.Votes = p.votesWith(me, choices)
		return ms.putDoc(ctx, docPoll, p, p.version)
	})
}

// accepts reports whether the choices are a valid vote.
func (p *poll) accepts(choices []int) bool {
	unknown := func(c int) bool { return c < 0 || c >= len(p.Choices) }
	return (p.Multiple || len(choices) <= 1) && !slices.ContainsFunc(choices, unknown)
}

// votesWith returns a copy of the votes in which a voter has the given choices.
func (p *poll) votesWith(voter string, choices []int) map[string]int {
	votes := make(map[string]int, len(p.Votes)+1)
	for key, c := range p.Votes {
		if !strings.HasPrefix(key, voter) {
			votes[key] = c
		}
	}
	key := voter
	for i, c := range choices {
		votes[key] = c
		key = voter + "/" + strconv.Itoa(i+1)
	}
	return votes
}

func (ms *membership) finishPoll(ctx context.Context, q finishPoll) error {
	if !ms.me.isModerator() {
		return refuse(insufficient)
	}
	return ms.retry(ctx, nsPolls, attempts, func(ctx context.Context) error {
		if ms.poll.over() || ms.poll.ID != q.ID {
			return refuse("invalid_poll_id")
		}
		p := *ms.poll
		p.Finished = true
		return ms.putDoc(ctx, docPoll, p, p.version)
	})
}

// pollChanged stores the new state of the poll and notifies the client of the change.
func (ms *membership) pollChanged(now *poll) error {
	was := ms.poll
	was.stop()
	ms.poll = now
	now.scheduleEnd(ms)
	switch {
	case now == nil:
		return nil
	case was == nil || was.ID != now.ID:
		if now.over() {
			return nil
		}
		told := now.pollDoc
		told.Started = nil // the envelope carries the time
		return ms.handler.send(nsPolls, "started", told)
	case now.Finished && !was.Finished:
		return ms.handler.send(nsPolls, "done", now.results())
	case now.Live && !now.Finished:
		return ms.handler.send(nsPolls, "live_update", now.results())
	}
	return nil
}
