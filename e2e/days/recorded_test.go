//go:build !race

package days

import (
	"fmt"
	"strings"
	"testing"
)

func TestRecordedMeetingAcrossRestarts(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.configure(`{recorder: {dir: %q, min_free: 0}, drain: {timeout: 100ms, spread: 10ms}}`, s.file("recordings"))
	s.start()
	s.run("room", "create", "board", "--consent", "ask", "--keep-chat", "50")
	host, guest := s.browser("Host", "192.0.2.1"), s.browser("Guest", "198.51.100.1")
	host.is(inside, host.join("board", s.link("board", "--moderator")))
	guest.is(inside, guest.join("board", s.link("board")))
	s.run("recorder", "start", "board")
	host.do("say", fields{"text": "The agenda is in the wiki."})
	guest.do("consent", fields{"on": true})

	for i, interrupt := range []func(){s.crash, s.stop, s.drain} {
		interrupt()
		s.start()
		guest.is(inside, guest.reconnect())
		host.is(inside, host.reconnect())
		now := guest.sees("snapshot", `"recording":true`)
		if now["self"].(fields)["consent"] != "yes" || !strings.Contains(fmt.Sprint(now["chat"]), "agenda") {
			t.Errorf("after restart %d: %v", i+1, now)
		}
		eventually(t, "the recording continues", func() bool { return strings.Count(s.log(), "recording continued") == i+1 })
	}

	// The next meeting has neither the chat nor the recording.
	host.do("end", nil)
	eventually(t, "the recording ends", func() bool { return strings.Contains(s.log(), "recording ending") })
	s.stop()
	s.start()
	s.run("room", "create", "board", "--keep-chat", "50")
	guest.is(inside, guest.join("board", s.link("board")))
	if now := guest.sees("snapshot", `"recording":false`); strings.Contains(fmt.Sprint(now["chat"]), "agenda") {
		t.Errorf("the next meeting: %v", now)
	}
}

func TestRecordedBreakoutRoomAcrossRestarts(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.configure(`{recorder: {dir: %q, min_free: 0}, drain: {timeout: 100ms, spread: 10ms}}`, s.file("recordings"))
	s.start().run("room", "create", "class", "--consent", "ask", "--keep-chat", "50")
	host := s.browser("Host", "192.0.2.1")
	host.is(inside, host.join("class", s.link("class", "--moderator")))
	host.do("openBreakouts", fields{"groups": []fields{{"name": "Red", "assignments": []string{host.id}}}})
	host.sees("moved", "")
	host.do("record", fields{"on": true})
	host.sees("room", `"recording":true`)
	host.do("say", fields{"text": "The agenda is in the wiki."})
	host.do("consent", fields{"on": true})
	for i, interrupt := range []func(){s.crash, s.drain} {
		interrupt()
		s.start()
		host.is(inside, host.reconnect())
		now := host.sees("snapshot", `"recording":true`)
		if now["self"].(fields)["consent"] != "yes" || !strings.Contains(fmt.Sprint(now["chat"]), "agenda") {
			t.Errorf("after restart %d: %v", i+1, now)
		}
		eventually(t, "the recording continues", func() bool { return strings.Count(s.log(), "recording continued") == i+1 })
	}
}
