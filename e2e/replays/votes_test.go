//go:build !race || long

package replays

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
)

// TestVoteRacesStop swaps a vote and its poll's stop, as a tap does if the server executes them in the other order.
func TestVoteRacesStop(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	for _, dialect := range []string{"lobby", "k3k", "ahoy", "livekit"} {
		for _, late := range []bool{false, true} {
			s.room = fmt.Sprint(dialect, "-", late)
			text := s.tapVote(dialect, late)
			script := s.parse(text)
			vote, stop := findRequest(script, "Ben", "vote"), findRequest(script, "Anna", "stopPoll")
			first, second := min(vote, stop), max(vote, stop)
			if first < 0 {
				t.Fatalf("the vote or the stop is missing:\n%s", text)
			}
			moveStep(script, second, first)
			s.expectScriptMatch(script)
		}
	}
}

// tapVote returns a meeting in which Ben votes just before or after Anna stops the poll.
func (s *site) tapVote(dialect string, late bool) string {
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join(dialect, "Ben", "")
	defer anna.Close()
	defer ben.Close()
	exchange := func(from, to driver.Driver, text string) {
		s.must(from.Say(s.ctx, "", text))
		s.await(driver.Sight{What: driver.Said, Text: text}, to)
	}
	host := anna.(driver.Poller)
	exchange(ben, anna, "hello")
	s.must(host.StartPoll(s.ctx, "Lunch", "soup", "salad"))
	exchange(anna, ben, "please choose")
	// Responses overtake events, and a stop cannot be moved before the event with the poll's ID.
	exchange(ben, anna, "one moment")
	if late {
		s.must(host.StopPoll(s.ctx, "Lunch"))
	}
	if voter, ok := ben.(driver.Poller); ok {
		_ = voter.Vote(s.ctx, "Lunch", 0) // the result is checked below
	} else {
		s.must(ben.Say(s.ctx, "", "/vote 1"))
		_, err := ben.(driver.Reader).Read(s.ctx, "Your vote") // LiveKit's SDK may reorder two messages
		s.must(err)
	}
	exchange(ben, anna, "done")
	if !late {
		s.must(host.StopPoll(s.ctx, "Lunch"))
	}
	counts, err := host.Result(s.ctx, "Lunch")
	if err != nil || (counts[0] == 0) != late {
		s.Fatalf("%s: %v, %v", s.room, counts, err)
	}
	exchange(anna, ben, "thanks")
	return s.stopTap()
}

func findRequest(script *transcript.Script, who, part string) int {
	return slices.IndexFunc(script.Steps, func(step transcript.Step) bool {
		text, _ := step.Msg.MarshalJSON()
		return step.Who == who && step.Dir == ">" && strings.Contains(string(text), part)
	})
}
