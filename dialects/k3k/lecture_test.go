package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

func TestLongerTimeAppliesOnlyToAMove(t *testing.T) {
	// Each function returns the room to which Gus goes after he has closed his connection.
	for name, tt := range map[string]struct {
		prepare   func(c *class, gus *pupil, students []*bridge.Session) string
		lockFirst bool
		enters    bool
	}{
		"assigned":                     {assignGus, true, true},
		"locked on his way":            {assignGus, false, true},
		"hangs up in a room":           {moveGus, false, false},
		"hangs up in a locked lecture": {moveGus, true, false},
		"hangs up unassigned":          {func(c *class, _ *pupil, _ []*bridge.Session) string { return c.open() }, false, false},
		"reconnects unassigned": {func(c *class, _ *pupil, students []*bridge.Session) string {
			c.open(students[0].At.Self.ID.String())
			return ""
		}, true, true},
		"hangs up after that reconnection": {func(c *class, gus *pupil, _ []*bridge.Session) string {
			c.open()
			pass, err := c.w.rest("").StartInvited(c.Context(), c.at.Invite, "", gus.resumption)
			must(c.T, err)
			*gus = *c.join("Gus", client.LaterProtocol, pass)
			return ""
		}, true, false},
		"hangs up without having reconnected": {func(c *class, _ *pupil, _ []*bridge.Session) string {
			c.open()
			time.Sleep(3 * time.Minute) // virtual time
			return ""
		}, true, false},
		"returns to the main room": {func(c *class, gus *pupil, _ []*bridge.Session) string {
			moveGus(c, gus, nil)
			c.do(bridge.CloseBreakouts{})
			return ""
		}, true, true},
		"chooses a room while the others move": {func(c *class, _ *pupil, students []*bridge.Session) string {
			var ids []string
			for _, s := range students {
				ids = append(ids, s.At.Self.ID.String())
				s.Detach(c.Context(), time.Minute)
			}
			return c.open(ids...)
		}, true, true},
		"reconnects unassigned, just before the others": {func(c *class, _ *pupil, students []*bridge.Session) string {
			var ids []string
			for _, s := range students {
				ids = append(ids, s.At.Self.ID.String())
			}
			c.open(ids...)
			return ""
		}, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			inClass(t, func(c *class) {
				students := c.addStudents(130)
				gus := c.guest("Gus", client.LaterProtocol, "")
				c.do(bridge.SetWaitingRoom{On: true})
				c.do(bridge.Lock{On: tt.lockFirst})
				group := tt.prepare(c, gus, students)
				time.Sleep(time.Second) // virtual time
				must(c.T, gus.Leave(c.Context()))
				time.Sleep(23 * time.Second) // virtual time
				if !tt.lockFirst {
					c.do(bridge.Lock{On: true})
				}
				if err := c.tryRoom(gus, group); (err == nil) != tt.enters {
					c.Errorf("the join returns %v; want to enter: %t", err, tt.enters)
				}
			})
		})
	}
}

func assignGus(c *class, gus *pupil, _ []*bridge.Session) string { return c.open(gus.id) }

func moveGus(c *class, gus *pupil, _ []*bridge.Session) string {
	group := c.open(gus.id)
	pass, err := c.w.rest("").StartInvitedIn(c.Context(), c.at, "", group, gus.resumption)
	must(c.T, err)
	*gus = *c.join("Gus", client.LaterProtocol, pass)
	return group
}

func (c *class) addStudents(n int) (all []*bridge.Session) {
	req := bridge.JoinRequest{
		Room: bridge.RoomID(c.at.Room), Name: "Student", Shows: bridge.ShowsBreakouts, Grant: bridge.Grant{Kind: bridge.GrantServer, Role: bridge.Speaker},
	}
	for range n {
		s, err := c.w.Rooms.Join(c.Context(), req)
		must(c.T, err)
		all = append(all, s)
	}
	return all
}

// tryRoom returns an error unless a client enters a room with its resumption token.
func (c *class) tryRoom(p *pupil, group string) error {
	var pass client.Pass
	var err error
	if group == "" {
		pass, err = c.w.rest("").StartInvited(c.Context(), c.at.Invite, "", p.resumption)
	} else {
		pass, err = c.w.rest("").StartInvitedIn(c.Context(), c.at, "", group, p.resumption)
	}
	if err != nil {
		return err
	}
	cfg := client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(c.w), Protocol: client.LaterProtocol, Name: "Gus"}
	x, err := client.Join(c.Context(), cfg, pass)
	if err != nil {
		return err
	}
	defer x.Close()
	_, err = x.Self(c.Context())
	return err
}
