package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
)

func TestPollCountsPersons(t *testing.T) {
	atSite(t, func(s *site) {
		ann, guest := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		s.connect(s.asCaller(s.invite("ben", "user")), "Caller")
		ann.read()
		started := ann.act("polls", "start", fields{"topic": "Day", "live": false, "choices": []string{"Mon", "Tue"}, "duration": 60})
		s.contains(started, "1 participant cannot vote")
		s.contains(guest.read(), "started", "!cannot vote")
		id := idAfter(`"id":"`, started)
		ann.act("polls", "vote", fields{"poll_id": id, "choice_id": 0})
		ann.hangUp()
		ann = s.admits(s.asUser("ann"), id) // without a resumption token
		ann.act("polls", "vote", fields{"poll_id": id, "choice_id": 1})
		<-time.After(bridge.PollInterval)
		s.contains(guest.read(), "!polls")
		s.contains(ann.act("polls", "finish", fields{"id": id}), `{"id":0,"count":0},{"id":1,"count":1}`)
	})
}

func TestMoveEndsThePollOfThePreviousRoom(t *testing.T) {
	inClass(t, func(c *class) {
		c.do(bridge.StartPoll{ID: bridge.NewMessageID(), Topic: "Day", Choices: []string{"Mon", "Tue"}, Duration: time.Minute})
		c.do(bridge.Transfer{Target: participantID(c.T, c.ann.id), Room: "other", Role: bridge.Speaker, Create: &bridge.Spec{}})
		if n := c.count(c.ann, func(m client.Message) bool { return m.Namespace == "polls" && m.Name == "done" }); n != 1 {
			c.Errorf("the client received polls/done %d times, want once", n)
		}
	})
}
