package bridge

import (
	"strings"
	"testing"
	"time"
)

// numbered returns messages of one origin, one second apart.
func numbered(origin uint64, count int, text string) (all []Said) {
	for i := range count {
		all = append(all, Said{ID: NewMessageID(), Text: text, At: time.Unix(int64(1000+i), 0), Origin: origin, Seq: uint64(i+1) * min(origin, 1)})
	}
	return all
}

func recentOf(limit CatchUpLimit, messages []Said) (c *RecentChat, s State) {
	c = &RecentChat{}
	for _, said := range messages {
		c.Add(said, limit)
	}
	c.CopyTo(&s)
	return c, s
}

// Messages are stored by time and bytes.
func TestRecentChatLimits(t *testing.T) {
	for name, x := range map[string]struct {
		limit     CatchUpLimit
		size, all int
	}{
		"default time": {CatchUpLimit{}, 10, 301},
		"time":         {CatchUpLimit{Time: 9 * time.Second}, 10, 10},
		"bytes":        {CatchUpLimit{Bytes: 50 * (4096 + saidOverhead)}, 4096, 50},
		"count":        {CatchUpLimit{Time: 24 * time.Hour, Bytes: MaxCatchUpBytes}, 1, maxCatchUpMessages},
	} {
		_, s := recentOf(x.limit, numbered(1, 9000, strings.Repeat("x", x.size)))
		if len(s.Earlier) > 0 || len(s.Recent) != x.all || s.Recent[len(s.Recent)-1].Seq != 9000 {
			t.Errorf("%s: %d earlier and %d recent messages", name, len(s.Earlier), len(s.Recent))
		}
	}
}

// A node of 0.11.0 sends the older messages in State.Earlier.
func TestRecentChatOfSplitState(t *testing.T) {
	all := numbered(1, 5, "x")
	var s State
	c := RecentChatOf(State{Earlier: all[:2], Recent: all[2:]})
	if c.CopyTo(&s); len(s.Recent) != 5 || s.Recent[0].Seq != 1 {
		t.Errorf("got %+v", s.Recent)
	}
}

func TestMissedChat(t *testing.T) {
	short, all, old := CatchUpLimit{Time: 9 * time.Second}, numbered(1, 50, "x"), numbered(0, 50, "x")
	for name, x := range map[string]struct {
		own, other, history []Said
		missed              int
		gap                 bool
	}{
		"behind":                       {own: all[:45], other: all, missed: 5},
		"just within the limit":        {own: all[:40], other: all, missed: 10},
		"beyond the limit":             {own: all[:39], other: all, missed: 10, gap: true},
		"the history fills the gap":    {own: all[:30], other: all, history: all[25:], missed: 20},
		"ahead, and evicted since":     {own: all, other: all[:20], history: all[:20]},
		"older node, behind":           {own: old[:45], other: old, missed: 5},
		"older node, evicted since":    {own: old, other: old[:20]},
		"the other node joined later":  {own: all[:40], other: all[45:], missed: 5, gap: true},
		"both nodes have joined later": {own: all[47:], other: all[45:]},
	} {
		own, _ := recentOf(short, x.own)
		_, other := recentOf(short, x.other)
		other.Chat = x.history
		got := own.Missed(nil, other)
		if len(got.Messages) != x.missed || got.HasGap(all[0].At) != x.gap || got.HasGap(all[49].At) {
			t.Errorf("%s: %d messages, lost until %v", name, len(got.Messages), got.lostUntil)
		}
	}
}

// A copy of the room that missed a moderator's ClearChat does not restore the messages.
func TestClearedChatStaysCleared(t *testing.T) {
	own, other := recentOf(CatchUpLimit{}, numbered(1, 5, "x"))
	own.Clear()
	if got := own.Missed(nil, other); len(got.Messages) > 0 || got.HasGap(time.Time{}) {
		t.Errorf("missed %+v", got)
	}
}
