package store_test

import (
	"testing"

	"dragoman/bridge"
)

func TestLowerChatLimitDeletesNothing(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		history := open(t, url).History()
		send := func(messages, keep int) (stored int) {
			for range messages {
				ok(t, history.Append(t.Context(), "r", bridge.Said{ID: bridge.NewMessageID()}, keep))
			}
			return len(must(history.Last(t.Context(), "r", 50))(t))
		}
		same(t, send(3, 5), 3)
		same(t, send(1, 1), 4)
		same(t, send(3, 1), 5)
		exec(t, url, `UPDATE chats SET capacity = 0`) // as after an upgrade
		same(t, send(1, 1), 5)
		ok(t, history.Clear(t.Context(), "r"))
		same(t, send(2, 1), 1)
	})
}
