package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

func (r *attendedRoom) expectScreen(who string, s *bridge.Session, want bool) {
	r.Helper()
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Screen, Video: bridge.Live}
	equal(r.T, who+" can share", s.Do(r.Context(), bridge.Publish{Publication: pub}) == nil, want)
}

func TestLimitedScreens(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		presenter, pupil := alex("presenter", ""), alex("pupil", "")
		expectCode(r.T, r.admit(pupil).Do(r.Context(), bridge.LimitScreens{On: true}), bridge.Forbidden)
		r.do(r.host, bridge.LimitScreens{On: true}, bridge.Permit{Target: r.admit(presenter).At.Self.ID, Add: bridge.PublishScreen})
		interrupt()
		r.expectScreen("the pupil", r.join(pupil), false)
		r.expectScreen("the presenter", r.join(presenter), true)
		r.expectScreen("the host", r.host, true)
		r.nextMeeting()
		r.expectScreen("the pupil in the next meeting", r.admit(pupil), true)
	})
}

func TestEndOfScreenLimit(t *testing.T) {
	const screen = bridge.PublishScreen
	id := bridge.NewParticipantID()
	limit, give, take := bridge.LimitScreens{On: true}, bridge.Permit{Target: id, Add: screen}, bridge.Permit{Target: id, Remove: screen}
	role := func(r bridge.Role) bridge.Command { return bridge.SetRole{Target: id, Role: r} }
	type commands = []bridge.Command
	for name, c := range map[string]struct {
		without         bridge.Permissions
		host, service   commands
		sharesAfterward bool
	}{
		"a former presenter":      {host: commands{limit, give, take}, sharesAfterward: true},
		"a former moderator":      {host: commands{limit, role(bridge.Moderator), role(bridge.Speaker)}, sharesAfterward: true},
		"another permission":      {host: commands{limit, bridge.Permit{Target: id, Remove: bridge.Chatting}}, sharesAfterward: true},
		"granted by a service":    {without: screen, host: commands{limit}, service: commands{give}, sharesAfterward: true},
		"removed by a service":    {host: commands{limit}, service: commands{take}},
		"removed before":          {host: commands{take, limit}},
		"a listener":              {host: commands{limit, role(bridge.Listener)}},
		"a credential without it": {without: screen, host: commands{limit, give, take}},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			req := alex("key", "")
			req.ID, req.Grant.Without = id, c.without
			s := r.admit(req)
			r.do(r.host, c.host...)
			expectCode(r.T, bridge.RunCommands(r.Context(), r.rooms, "room", "test", c.service...), 0)
			r.expectScreen("under the limit, the guest", s, false)
			r.do(r.host, bridge.LimitScreens{})
			r.expectScreen("afterward, the guest", s, c.sharesAfterward)
		})
	}
}

func TestStopCameraNeedsAWayBack(t *testing.T) {
	inAttendedRoom(t, "an encoder", func(r *attendedRoom) {
		req := alex("key", "")
		req.Shows = bridge.NoUnmuteSignal
		s := r.admit(req)
		r.do(s, camera(bridge.NewPublicationID(), bridge.Live, bridge.Live))
		expectCode(r.T, r.host.Do(r.Context(), bridge.StopCamera{Target: s.At.Self.ID}), bridge.NotSupported)
	})
}
