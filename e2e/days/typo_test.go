//go:build !race

package days

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// An operator misspells a room's name, deploys an empty file, and finally moves the room to the admin API.
func TestTypo(t *testing.T) {
	t.Parallel()
	const rooms = `rooms: [{name: %s, password: pw, keep_chat: 50}]`
	s := install(t)
	s.configure(rooms, "board")
	s.start().leaveChatAndBan("board", "pw")

	s.configure(rooms, "baord")
	mistake := s.run("node", "reload")
	s.configure(rooms, "board")
	correction := s.run("node", "reload")
	s.hasChatAndBan("board", "pw")
	s.prints(mistake, "room added baord", "room removed board: its data is kept (chat messages: 1")
	s.prints(correction, "room added board: with its stored data")

	s.stop()
	s.configure(`rooms: []`)
	s.start().prints(s.run("room", "removed"), "board chat messages: 1")
	s.prints(s.run("room", "bans", "board"), "Eve", "admin")
	_, err := s.try("room", "unban", "board", "Eve")
	s.prints(fmt.Sprint(err), "has left the configuration")
	s.stop()
	s.configure(rooms, "board")
	s.start().hasChatAndBan("board", "pw")

	s.configure(`rooms: []`)
	s.run("node", "reload")
	must(t, os.WriteFile(s.file("password"), []byte("new"), 0o600))
	s.prints(s.run("room", "create", "board", "--keep", "--keep-chat", "50", "--password-file", "password"), "restored chat messages: 1")
	s.hasChatAndBan("board", "new")

	s.configure(rooms, "project")
	s.run("node", "reload")
	s.leaveChatAndBan("project", "pw")
	s.configure(`rooms: []`)
	s.run("node", "reload")
	s.run("room", "purge", "project")
	s.prints(s.run("room", "removed", "-o", "json"), "[]")
}

// heckler returns the same guest on every node.
func (s *site) heckler() *browser {
	eve := s.browser("Eve", "203.0.113.66")
	eve.key = "THESECRETOFTHESAMEBROWSER2"
	return eve
}

func (s *site) leaveChatAndBan(room, password string) {
	s.t.Helper()
	eve := s.heckler()
	eve.is(inside, eve.join(room, password))
	eve.do("say", fields{"text": "the minutes"})
	s.run("room", "ban", room, eve.id)
}

func (s *site) hasChatAndBan(room, password string) {
	s.t.Helper()
	eve, ann := s.heckler(), s.browser("Ann", "198.51.100.1")
	eve.is("banned", eve.join(room, password))
	ann.is(inside, ann.join(room, password))
	ann.sees("snapshot", "the minutes")
	ann.leave()
}

// prints checks that a command's output has the texts, whatever the width of its columns.
func (s *site) prints(output string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
			s.t.Errorf("the output lacks %q:\n%s", text, output)
		}
	}
}
