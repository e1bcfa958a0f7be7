//go:build !race

package days

import (
	"encoding/json"
	"testing"
)

func TestBoardMeetingThroughAReloadAndACrash(t *testing.T) {
	t.Parallel()
	const rooms = `rooms: [{name: board, max: %d, password: members, secrets: {moderator: chair}}]`
	s := install(t)
	s.configure(rooms, 20)
	member, stranger := s.start().browser("Member", "192.0.2.2"), s.browser("Stranger", "198.51.100.1")
	member.is(inside, member.join("board", "members"))

	// The chair uses OpenTalk, closes the meeting, and starts a vote.
	chair := s.joinRoomByK3k("Chair", "192.0.2.1", "board", "chair")
	chair.sees("control", "join_success")
	chair.act("polls", "start", fields{"topic": "The budget", "live": false, "choices": []string{"Yes", "No"}, "duration": 600})
	chair.sees("polls", "started")
	chair.act("timer", "start", fields{"kind": "countdown", "duration": 600, "title": "Time to vote"})
	chair.sees("timer", "started")
	chair.act("media", "moderator_enable_force_mute", fields{"allow_list": []string{}})
	chair.act("chat", "disable_chat", nil)
	chair.act("moderation", "disable_raise_hands", nil)
	chair.act("moderation", "enable_waiting_room", nil)
	chair.sees("moderation", "waiting_room_enabled")
	stranger.is(waiting, stranger.join("board", "members"))
	isStillClosed := func() {
		t.Helper()
		stranger.is(waiting, stranger.reload())
		member.is(inside, member.reload())
		member.is("not supported", member.try("say", fields{"text": "I object"}))
		s.prints(string(member.socket.take("snapshot", "")), `"waitingRoom":true`, `"hands":false`, `"microphones":{"own":true`)
	}

	// The operator raises the maximum.
	s.configure(rooms, 50)
	s.run("node", "reload")
	s.prints(s.run("room", "show", "board", "-o", "json"), `"max": 50`)
	isStillClosed()

	// After the crash, the rules apply before the chair is back.
	s.crash()
	s.start()
	member.is(inside, member.reconnect())
	isStillClosed()
	chair = s.joinRoomByK3k("Chair", "192.0.2.1", "board", "chair")
	joined, err := json.Marshal(chair.sees("control", "join_success"))
	must(t, err)
	s.prints(string(joined), "The budget", "Time to vote", "Stranger")
}
