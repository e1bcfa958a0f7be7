package guards

import (
	"dragoman/bridge"
)

// redGroup is the id of the breakout room that openRedGroup opens.
const redGroup = "35b94009-38db-453f-8e38-fb2635236e59"

func openRedGroup(s *fixture) {
	var g bridge.GroupPlan
	if err := g.ID.UnmarshalText([]byte(redGroup)); err != nil {
		s.node.t.Error(err)
	}
	s.must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{g}})
}

var (
	opensGroups = &action{
		name: "opens breakout rooms", command: bridge.OpenBreakouts{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.snapshot().Room.Breakouts.IsOpen() },
	}
	closesGroups = &action{
		name: "closes breakout rooms", command: bridge.CloseBreakouts{}, needs: bridge.Managing, setup: openRedGroup,
		done: func(s *fixture) bool { return !s.snapshot().Room.Breakouts.IsOpen() },
	}
	messagesGroups = &action{
		name: "sends a message to all breakout rooms", command: bridge.MessageBreakouts{}, needs: bridge.Managing, setup: openRedGroup,
		done: func(s *fixture) bool { return s.actor.learned("to all rooms: hurry") },
	}
	entersGroup = &action{name: "enters a breakout room", setup: openRedGroup, done: func(s *fixture) bool {
		return len(s.snapshot().Elsewhere) > 0 || s.actor.learned(`"current":"`+redGroup)
	}}
)

func k3kBreakout() []route {
	return []route{
		{request: "breakout/start", does: []*action{opensGroups}, do: k3kDo("breakout", "start", `,"rooms":[{"name":"Red","assignments":[]}]`)},
		{request: "breakout/stop", does: []*action{closesGroups}, do: k3kDo("breakout", "stop", "")},
		{request: "breakout/broadcast", does: []*action{messagesGroups}, do: k3kDo("breakout", "broadcast", `,"text":"hurry"`)},
		{request: "POST /rooms/{room}/start  in a breakout room", does: []*action{entersGroup}, joins: true, do: func(p *person) {
			k3kEnterIn(p, `"`+redGroup+`"`)
		}},
	}
}
