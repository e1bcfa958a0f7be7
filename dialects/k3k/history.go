package k3k

import (
	"context"
	"strings"

	"dragoman/bridge"
)

// From 2.6, the web frontend loads the chat history in pages, and lets the server search it (PROTOCOL.md 13.8). Both
// cover the messages before the join. The page has all later ones, and searches them itself.

// historyPageSize is the number of messages in a page.
const historyPageSize = 100

type (
	// historyPage has the newest message first.
	historyPage struct {
		Messages []chatMessage `json:"messages"`
		Next     *int          `json:"next_index"` // the number of older messages; never 0, which the page would not request
	}
	chunkCommand struct {
		Scope scope `json:"scope"`
		Index *uint `json:"message_index"`
	}
	searchCommand struct {
		Scope scope  `json:"scope"`
		Term  string `json:"term"`
	}
	chunkDoc struct {
		History historyPage `json:"history"`
	}
	searchDoc struct {
		Matches historyPage `json:"matches"`
		Scope   scope       `json:"scope"`
	}
)

// The room stores only public messages, so no other history has a second page.
func (c chunkCommand) complete() bool  { return c.Scope == global && c.Index != nil }
func (c searchCommand) complete() bool { return c.Scope == global && c.Term != "" }

// historyDoc returns a history for join_success: its first page, or the whole list for an older client.
func (ms *membership) historyDoc(history []bridge.Said) any {
	if ms.handler.frontend.mayHave(sinceChatPages) {
		return newestPage(history)
	}
	return storedMessages(history)
}

func newestPage(history []bridge.Said) historyPage {
	older := max(0, len(history)-historyPageSize)
	page := historyPage{Messages: storedMessages(history[older:])}
	if older > 0 {
		page.Next = &older
	}
	return page
}

// storedMessages converts a history to its wire form, which has the newest message first.
func storedMessages(history []bridge.Said) []chatMessage {
	all := []chatMessage{}
	for i := len(history) - 1; i >= 0; i-- {
		if e := history[i]; e.Text != "" {
			d := saidDoc(e)
			d.Timestamp = stampOrNil(e.At)
			all = append(all, d)
		}
	}
	return all
}

// sendHistoryChunk handles get_history_chunk.
func (ms *membership) sendHistoryChunk(_ context.Context, q chunkCommand) error {
	older := ms.history[:min(*q.Index, uint(len(ms.history)))]
	return ms.handler.send(nsChat, "room_chat_history_chunk", chunkDoc{newestPage(older)})
}

// searchHistory handles search_history. It sends the newest page of matches; the frontend cannot request another.
func (ms *membership) searchHistory(_ context.Context, q searchCommand) error {
	term := strings.ToLower(q.Term)
	var matches []bridge.Said
	for _, e := range ms.history {
		if strings.Contains(strings.ToLower(e.Text), term) {
			matches = append(matches, e)
		}
	}
	return ms.handler.send(nsChat, "search_results", searchDoc{historyPage{Messages: newestPage(matches).Messages}, q.Scope})
}
