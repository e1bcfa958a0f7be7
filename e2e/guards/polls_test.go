package guards

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// activityID identifies the poll and the timer that another participant has started, as JSON.
const activityID = `"35b94009-38db-453f-8e38-fb2635236e59"`

func parseActivityID() (id bridge.MessageID) {
	_ = id.UnmarshalText([]byte(activityID[1:37]))
	return id
}

func startPoll(s *fixture) {
	s.must(bridge.StartPoll{ID: parseActivityID(), Topic: "Cake?", Choices: []string{"yes", "no"}, Live: true, Duration: time.Hour})
}

func startTimer(s *fixture) { s.must(bridge.StartTimer{ID: parseActivityID(), ReadyCheck: true}) }

var (
	startsPoll = &action{
		name: "starts a poll", command: bridge.StartPoll{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.snapshot().Activities.Poll.IsRunning() },
	}
	votes = &action{
		name: "votes", command: bridge.Vote{}, setup: startPoll,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.PollChanged) bool { return e.Poll.Voters > 0 })
		},
	}
	stopsPoll = &action{
		name: "ends a poll", command: bridge.StopPoll{}, needs: bridge.Managing, setup: startPoll,
		done: func(s *fixture) bool { return !s.snapshot().Activities.Poll.IsRunning() },
	}
	startsTimer = &action{
		name: "starts a timer", command: bridge.StartTimer{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.snapshot().Activities.Timer.IsRunning() },
	}
	stopsTimer = &action{
		name: "stops a timer", command: bridge.StopTimer{}, needs: bridge.Managing, setup: startTimer,
		done: func(s *fixture) bool { return !s.snapshot().Activities.Timer.IsRunning() },
	}
	getsReady = &action{
		name: "reports that it is ready", command: bridge.SetReady{}, setup: startTimer,
		done: func(s *fixture) bool {
			return gotEvent(s.winnie, func(e bridge.TimerChanged) bool { return len(e.Timer.Ready) > 0 })
		},
	}
)

func TestNoticesOfPollAndTimer(t *testing.T) {
	inEachDialect(t, func(dialect string, s *fixture) {
		want := s.table.name != "k3k"
		s.must(bridge.StartTimer{Style: "coffee-break", Duration: 20 * time.Second})
		s.expectNotice("The break has started. It ends in 20 seconds.", want)
		s.must(bridge.StartPoll{Topic: "Cake?", Choices: []string{"yes", "no"}, Duration: 20 * time.Second})
		s.expectNotice("Your client cannot vote", dialect == "asn")
		s.expectNotice("To vote, send /vote", want && dialect != "asn")
		s.expectNotice("has ended", false)
		<-time.After(20 * time.Second)
		s.expectNotice("The break has ended", want)
		s.expectNotice(`" has ended`, want)
		startTimer(s)
		s.expectNotice("The timer is running", want)
	})
}
