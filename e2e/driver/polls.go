package driver

import (
	"context"
	"encoding/json"
	"fmt"

	"dragoman/dialects/k3k/client"
)

// Poller is a Driver whose clients have dialogs for polls. Other clients vote in the chat.
type Poller interface {
	// StartPoll starts a poll without live results.
	StartPoll(ctx context.Context, topic string, choices ...string) error
	// Vote waits for the poll with a topic, and votes for a choice, counted from 0.
	Vote(ctx context.Context, topic string, choice int) error
	// StopPoll waits for the poll with a topic, and ends it.
	StopPoll(ctx context.Context, topic string) error
	// Result waits for the end of the poll with a topic, and returns the votes for each choice.
	Result(ctx context.Context, topic string) ([]int, error)
}

// Turnout is a Sight of the meeting view's moderator. Its Text is "2 voted, 1 cannot".
const Turnout What = "turnout"

const pollSeconds = 600

// polled has the fields of a poll in the messages of k3k and of the meeting view.
type polled struct {
	ID, Topic string
	Over      bool
	Counts    []int
	Results   []struct{ Count int }
}

func pageTurnout(_ *pageView, m PageMessage) []Sight {
	s := pageData[struct{ Voters, Unable int }](m)
	return []Sight{{What: Turnout, Text: fmt.Sprintf("%d voted, %d cannot", s.Voters, s.Unable)}}
}

func (p *page) awaitPoll(ctx context.Context, topic string, over bool) (found polled, err error) {
	err = p.with(func(c *PageClient) error {
		_, err := c.Wait(ctx, func(m PageMessage) bool {
			found = pageData[polled](m)
			return m.Type == "poll" && found.Topic == topic && found.Over == over
		})
		return err
	})
	return found, err
}

func (p *page) StartPoll(ctx context.Context, topic string, choices ...string) error {
	return p.Request(ctx, "startPoll", pageFields{"text": topic, "choices": choices, "seconds": pollSeconds})
}

func (p *page) Vote(ctx context.Context, topic string, choice int) error {
	poll, err := p.awaitPoll(ctx, topic, false)
	if err != nil {
		return err
	}
	return p.Request(ctx, "vote", pageFields{"activity": poll.ID, "chosen": []int{choice}})
}

func (p *page) StopPoll(ctx context.Context, topic string) error {
	poll, err := p.awaitPoll(ctx, topic, false)
	if err != nil {
		return err
	}
	return p.Request(ctx, "stopPoll", pageFields{"activity": poll.ID})
}

func (p *page) Result(ctx context.Context, topic string) ([]int, error) {
	poll, err := p.awaitPoll(ctx, topic, true)
	return poll.Counts, err
}

// withPoll waits for the start of a poll, and calls f with its ID.
func (k *k3k) withPoll(ctx context.Context, topic string, f func(c *client.Client, id string) error) error {
	return k.with(func(c *client.Client) error {
		m, err := c.Wait(ctx, func(m client.Message) bool {
			var poll polled
			return m.Namespace == "polls" && json.Unmarshal(m.Raw, &poll) == nil && poll.Topic == topic
		})
		if err != nil {
			return err
		}
		return f(c, m.ID)
	})
}

func (k *k3k) StartPoll(ctx context.Context, topic string, choices ...string) error {
	return k.with(func(c *client.Client) error {
		return c.Act(ctx, "polls", "start", map[string]any{"topic": topic, "choices": choices, "live": false, "duration": pollSeconds})
	})
}

func (k *k3k) Vote(ctx context.Context, topic string, choice int) error {
	return k.withPoll(ctx, topic, func(c *client.Client, id string) error {
		return c.Act(ctx, "polls", "vote", map[string]any{"poll_id": id, "choice_id": choice})
	})
}

func (k *k3k) StopPoll(ctx context.Context, topic string) error {
	return k.withPoll(ctx, topic, func(c *client.Client, id string) error {
		return c.Act(ctx, "polls", "finish", map[string]any{"id": id})
	})
}

func (k *k3k) Result(ctx context.Context, topic string) (counts []int, err error) {
	var poll polled
	err = k.withPoll(ctx, topic, func(c *client.Client, id string) error {
		m, err := c.Wait(ctx, func(m client.Message) bool { return m.Name == "done" && m.ID == id })
		if err != nil {
			return err
		}
		return json.Unmarshal(m.Raw, &poll)
	})
	for _, r := range poll.Results {
		counts = append(counts, r.Count)
	}
	return counts, err
}
