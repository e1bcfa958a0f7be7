package meeting

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

func (p *page) startPoll(topic string, choices ...string) bridge.MessageID {
	p.T.Helper()
	var poll pollDoc
	p.expect("", "startPoll", fields{"text": topic, "choices": append(choices, "yes", "no"), "seconds": 5})
	p.take("poll", &poll)
	return poll.ID
}

func (p *page) holdPoll(topic string, choices ...string) bridge.MessageID {
	p.T.Helper()
	id := p.startPoll(topic, choices...)
	p.expect("", "stopPoll", fields{"activity": id})
	return id
}

func (p *page) receivesResults(topics ...string) {
	p.T.Helper()
	var list []pollDoc
	p.take("pollResults", &list)
	if got := convert(list, func(d pollDoc) string { return d.Topic }); !slices.Equal(got, topics) {
		p.T.Errorf("results of %q, want %q", got, topics)
	}
}

func (p *page) reload(polls ...bridge.MessageID) *page {
	return p.join(fields{"key": p.credentials["key"], "name": p.credentials["name"], "polls": polls})
}

func TestResultsFollowTheChat(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		w.server.Policy.Create.KeepChat = 10
		host := w.join()
		host.expect("", "waitingRoom", fields{"on": true})
		first := host.holdPoll("stopped")
		host.startPoll("expired")
		guest := host.admitGuest()
		guest.receivesResults()
		time.Sleep(5 * time.Second) // virtual time
		guest.reload(first).receivesResults("expired")
		host.reload().receivesResults("stopped", "expired")
		host.expect("", "shareChat", fields{"on": true})
		guest.receivesResults("stopped", "expired")

		host.openGroupWith(guest)
		host.holdPoll("in the group")
		guest.receivesResults("in the group")
		host.expect("", "closeBreakouts", nil)
		guest.receivesResults("stopped", "expired")
		host.expect("", "clearChat", nil)
		host.reload().receivesResults()
	})
}

func TestResultsWithoutStoredChat(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host := w.join()
		host.holdPoll("before")
		guest := w.join()
		seen := host.holdPoll("after")
		guest.receivesResults("after")
		guest.reload(seen).receivesResults("after")
		host.reload().receivesResults("before", "after")
		w.join().receivesResults()
	})
}

func TestResultsAreBounded(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host := w.join()
		for range bridge.MaxPollResults + 1 {
			host.holdPoll("small")
		}
		host.receivesResults(slices.Repeat([]string{"small"}, bridge.MaxPollResults)...)
		for _, topic := range []string{"large", "last"} {
			host.holdPoll(topic, slices.Repeat([]string{strings.Repeat("x", bridge.MaxPollText)}, bridge.MaxChoices-2)...)
		}
		host.receivesResults("last")
	})
}
