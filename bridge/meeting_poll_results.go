package bridge

import (
	"slices"
	"time"
)

// A meeting evicts its oldest results beyond these limits. The largest poll fits.
const (
	MaxPollResults = 50
	maxResultBytes = 32 << 10
)

// PollResults holds the polls of a meeting that have ended since the chat was last cleared. It is shared and must not be
// modified. The JSON form is the stored form.
type PollResults struct {
	List []PollResult `json:"list"` // oldest first
}

// A PollResult is a poll that has ended.
type PollResult struct {
	Poll  *Poll     `json:"poll"`
	Ended time.Time `json:"ended"`
}

// ReadableResults returns a new list of the results that the participant's ChatLimit allows. It accepts nil.
func (s *Session) ReadableResults(all *PollResults) []PollResult {
	return slices.DeleteFunc(slices.Clone(all.list()), func(p PollResult) bool { return s.state.chat.hidesTime(p.Ended) })
}

func (all *PollResults) list() []PollResult {
	if all == nil {
		return nil
	}
	return all.List
}

func (all *PollResults) equal(other *PollResults) bool {
	return all == other || slices.EqualFunc(all.list(), other.list(), func(a, b PollResult) bool { return a.Poll.equal(b.Poll) })
}

// size returns the approximate size in bytes.
func (all *PollResults) size() (n int) {
	const choiceBytes = 24 // a string header and a count
	for _, p := range all.list() {
		n += entryBytes + len(p.Poll.Topic)
		for _, choice := range p.Poll.Choices {
			n += choiceBytes + len(choice)
		}
	}
	return n
}

// updateResults adds the latest poll if it is over, and deletes the results from before the chat was cleared. The list
// takes the poll's stamp, so that a merge selects both from the same copy of the room.
func (r *room) updateResults() {
	latest, was := r.current.Poll, r.current.Results
	p := latest.Value
	if p == nil {
		return
	}
	list := slices.DeleteFunc(slices.Clone(was.Value.list()), func(o PollResult) bool { return o.Poll.ID == p.ID })
	switch {
	case p.Stopped:
		list = append(list, PollResult{p, time.Unix(0, int64(latest.At))})
	case p.Over:
		list = append(list, PollResult{p, p.Ends})
	}
	next := &PollResults{slices.DeleteFunc(list, func(o PollResult) bool { return r.isCleared(Said{At: o.Ended}) })}
	if next.equal(was.Value) {
		return
	}
	for len(next.List) > MaxPollResults || next.size() > maxResultBytes {
		next.List = slices.Delete(next.List, 0, 1)
	}
	r.current.Results = Decision[*PollResults]{next, max(latest.At, was.At)}
}
