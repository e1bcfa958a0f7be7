package meeting

import (
	"slices"

	"dragoman/bridge"
)

// resultList holds the results of the polls in the client's room.
type resultList struct {
	all  *bridge.PollResults
	sent []bridge.PollResult
	seen []bridge.MessageID // the latest polls that the page has seen running, also before a reload
}

func (l *resultList) markSeen(polls ...bridge.MessageID) {
	for _, id := range polls {
		if !slices.Contains(l.seen, id) {
			l.seen = append(l.seen[max(0, len(l.seen)-bridge.MaxPollResults):], id)
		}
	}
}

// trackResults follows each event that can change the results or the client's right to read them.
func (ms *membership) trackResults(e bridge.Event) error {
	switch e := e.(type) {
	case bridge.PollChanged:
		ms.results.all = e.Results
	case bridge.RoomChanged, bridge.SessionMoved:
	case bridge.Changed:
		if e.P.ID != ms.self.ID {
			return nil
		}
	default:
		return nil
	}
	return ms.sendResults()
}

// sendResults sends the results that the client may read, if they have changed. In a room that stores no chat, a guest
// reads only those of the polls that it has seen.
func (ms *membership) sendResults() error {
	list := ms.session.ReadableResults(ms.results.all)
	if ms.room.KeepChat == 0 && !ms.self.Can.Has(bridge.Managing) {
		list = slices.DeleteFunc(list, func(r bridge.PollResult) bool { return !slices.Contains(ms.results.seen, r.Poll.ID) })
	}
	isSame := func(a, b bridge.PollResult) bool {
		return a.Poll.ID == b.Poll.ID && slices.Equal(a.Poll.Counts, b.Poll.Counts)
	}
	if ms.waiting || slices.EqualFunc(list, ms.results.sent, isSame) {
		return nil
	}
	ms.results.sent = list
	return ms.send("pollResults", convert(list, func(r bridge.PollResult) pollDoc { return pollOf(r.Poll) }))
}
