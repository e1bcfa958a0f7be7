package bridge

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"
)

// Limits of a poll.
const (
	MaxChoices      = 64  // the bits of Ballot.Choices
	MaxPollText     = 400 // bytes of the topic and of each choice
	MaxPollDuration = time.Hour
)

// Poll is the state of a poll that all participants may know. It is shared and must not be modified. The JSON form is the
// stored form.
type Poll struct {
	ID       MessageID `json:"id"`
	Topic    string    `json:"topic"`
	Choices  []string  `json:"choices"`
	Live     bool      `json:"live,omitempty"`     // the result is shown while the poll runs
	Multiple bool      `json:"multiple,omitempty"` // a vote may have several choices
	Started  time.Time `json:"started"`
	Ends     time.Time `json:"ends"`

	Over    bool  `json:"over,omitempty"`
	Stopped bool  `json:"stopped,omitempty"` // with Over: by a moderator
	Counts  []int `json:"counts"`            // the votes for each choice; all 0 unless the poll is Live or Over
	Voters  int   `json:"voters,omitempty"`  // the persons whose votes are in Counts
}

// IsRunning reports whether participants can vote. It accepts nil.
func (p *Poll) IsRunning() bool { return p != nil && !p.Over }

// Continues reports whether p is a later state of a running poll. It accepts nil for both.
func (p *Poll) Continues(was *Poll) bool { return p != nil && was.IsRunning() && p.ID == was.ID }

func (p *Poll) equal(other *Poll) bool {
	if p == nil || other == nil {
		return p == other
	}
	return p.ID == other.ID && p.Over == other.Over && p.Voters == other.Voters && slices.Equal(p.Counts, other.Counts)
}

func (p *Poll) checkRunning(id MessageID) error {
	if !p.IsRunning() || p.ID != id {
		return Errorf(NotFound, "the poll has ended").WithReason("refusal.pollEnded")
	}
	return nil
}

// Commands for the poll of the sender's room, which may be a breakout group.
type (
	// StartPoll requires Managing, and returns Exists while another poll runs. The fields are those of Poll.
	StartPoll struct {
		ID             MessageID
		Topic          string
		Choices        []string
		Live, Multiple bool
		Duration       time.Duration
	}
	// Vote replaces the vote of the sender's person. It requires no permission, and returns NotFound if the poll has ended.
	Vote struct {
		Poll    MessageID
		Choices []int // indexes of Poll.Choices; none withdraws the vote
		Once    bool  // return Exists instead of replacing a vote
	}
	// StopPoll ends a poll early. It requires Managing, and returns NotFound if the poll has ended.
	StopPoll struct{ Poll MessageID }
)

func (c StartPoll) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	p, err := c.start(r.current.Poll.Value)
	if err != nil || p == r.current.Poll.Value {
		return err
	}
	r.current.Poll = decide(r, p)
	r.announceActivities()
	r.sendPollStatus()
	return nil
}

// start returns the new poll, or was if the command is repeated.
func (c StartPoll) start(was *Poll) (*Poll, error) {
	isInvalid := func(text string) bool { return text == "" || len(text) > MaxPollText || !utf8.ValidString(text) }
	switch {
	case isInvalid(c.Topic) || slices.ContainsFunc(c.Choices, isInvalid):
		return nil, Errorf(BadRequest, "the topic and each choice must have 1 to %d bytes of UTF-8", MaxPollText).WithReason("refusal.pollText")
	case len(c.Choices) < 2 || len(c.Choices) > MaxChoices:
		return nil, Errorf(BadRequest, "a poll must have 2 to %d choices", MaxChoices).WithReason("refusal.choiceCount")
	case c.Duration < time.Second || c.Duration > MaxPollDuration:
		return nil, Errorf(BadRequest, "a poll must last between a second and an hour").WithReason("refusal.pollDuration")
	case was != nil && was.ID == c.ID:
		return was, nil
	case was.IsRunning():
		return nil, Errorf(Exists, "another poll is running").WithReason("refusal.pollRunning")
	}
	now := time.Now()
	return &Poll{
		ID: cmp.Or(c.ID, NewMessageID()), Topic: c.Topic, Choices: slices.Clone(c.Choices), Live: c.Live, Multiple: c.Multiple,
		Started: now, Ends: now.Add(c.Duration), Counts: make([]int, len(c.Choices)),
	}, nil
}

func (c StopPoll) apply(r *room, m *member) error {
	p := r.current.Poll.Value
	if err := cmp.Or(m.checkPermission(Managing), p.checkRunning(c.Poll)); err != nil {
		return err
	}
	r.current.Poll = decide(r, r.ballots.close(p, true))
	r.announceActivities()
	return nil
}

func (c Vote) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if !m.isElector() {
		return Errorf(Forbidden, "only the persons in the meeting can vote").WithReason("refusal.notVoter")
	}
	p, voter := r.current.Poll.Value, m.attendance.voter()
	was, known := r.ballots.byVoter[voter]
	choices, err := c.check(p, was)
	if err != nil {
		return err
	}
	if !known && len(r.ballots.byVoter) >= max(r.spec.Max, DefaultMax)+maxAbsent {
		return Errorf(TooMany, "the poll has too many votes")
	}
	r.castBallot(Ballot{Poll: p.ID, Voter: voter, Choices: choices, At: max(was.At+1, stampOf(time.Now()))})
	return nil
}

// check returns Ballot.Choices. Its errors do not name a choice, because they are logged.
func (c Vote) check(p *Poll, was Ballot) (choices uint64, err error) {
	if err := p.checkRunning(c.Poll); err != nil {
		return 0, err
	}
	for _, i := range c.Choices {
		switch {
		case i < 0 || i >= len(p.Choices):
			return 0, Errorf(BadRequest, "the poll has no such choice").WithReason("refusal.noChoice")
		case i != c.Choices[0] && !p.Multiple:
			return 0, Errorf(BadRequest, "the poll allows only one choice").WithReason("refusal.oneChoice")
		}
		choices |= 1 << i
	}
	if c.Once && was.Choices != 0 {
		return 0, Errorf(Exists, "you have already voted").WithReason("refusal.voted")
	}
	return choices, nil
}
