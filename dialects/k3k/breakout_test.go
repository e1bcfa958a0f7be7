package k3k_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

// class is a meeting whose moderator Ann uses the web client.
type class struct {
	*testing.T
	w   *world
	at  client.Place
	ann *pupil
}

// pupil is a connected client.
type pupil struct {
	*client.Client
	id, resumption string
}

func inClass(t *testing.T, f func(c *class)) {
	t.Helper()
	inWorld(t, func(*k3k.Config) {}, func(t *testing.T, w *world) { f(startClass(t, w)) })
}

func startClass(t *testing.T, w *world) *class {
	t.Helper()
	c, rest := &class{T: t, w: w}, w.rest("wes")
	var room struct{ ID string }
	must(t, rest.Do(t.Context(), "POST", "/rooms", struct{}{}, &room))
	must(t, rest.Do(t.Context(), "POST", "/rooms/"+room.ID+"/invites", struct{}{}, &c.at))
	pass, err := rest.Start(t.Context(), room.ID, "")
	must(t, err)
	c.ann = c.join("Ann", client.LaterProtocol, pass)
	return c
}

func (c *class) join(name, protocol string, pass client.Pass) *pupil {
	c.Helper()
	x, err := client.Join(c.Context(), client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(c.w), Protocol: protocol, Name: name}, pass)
	must(c.T, err)
	c.Cleanup(x.Close)
	synctest.Wait()
	self, err := x.Self(c.Context())
	must(c.T, err)
	return &pupil{x, self.ID, pass.Resumption}
}

func (c *class) guest(name, protocol, resumption string) *pupil {
	c.Helper()
	pass, err := c.w.rest("").StartInvited(c.Context(), c.at.Invite, "", resumption)
	must(c.T, err)
	return c.join(name, protocol, pass)
}

// open opens one group with the given members, and returns its ID.
func (c *class) open(members ...string) string {
	c.Helper()
	must(c.T, c.ann.StartBreakouts(c.Context(), []client.Group{{Name: "Red", Assignments: members}}, 0))
	b, err := c.ann.WaitBreakouts(c.Context())
	must(c.T, err)
	synctest.Wait()
	return b.Rooms[0].ID
}

// do sends a command as an internal service.
func (c *class) do(command bridge.Command) {
	c.Helper()
	s, err := c.w.Rooms.Join(c.Context(), bridge.JoinRequest{Room: bridge.RoomID(c.at.Room), Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
	must(c.T, err)
	must(c.T, s.Do(c.Context(), command))
	must(c.T, s.Leave(c.Context(), bridge.ByWish))
	synctest.Wait()
}

// expect checks the joins and leaves of one participant that a client has received.
func (c *class) expect(p, about *pupil, want string) {
	c.Helper()
	synctest.Wait()
	log, err := p.Log(c.Context())
	must(c.T, err)
	var got []string
	for _, m := range log {
		if m.ID == about.id && (m.Name == "joined" || m.Name == "left") {
			got = append(got, m.Namespace+"/"+m.Name)
		}
	}
	if strings.Join(got, " ") != want {
		c.Errorf("got %q, want %q", got, want)
	}
}

func (c *class) count(p *pupil, match func(client.Message) bool) int {
	c.Helper()
	log, err := p.Log(c.Context())
	must(c.T, err)
	return len(slices.DeleteFunc(log, func(m client.Message) bool { return !match(m) }))
}

func participantID(t *testing.T, text string) (id bridge.ParticipantID) {
	t.Helper()
	must(t, id.UnmarshalText([]byte(text)))
	return id
}

const (
	inMain  = "control/joined"
	inGroup = inMain + " control/left breakout/joined"
)

func TestServerMovesClientsThatDoNotChangeRooms(t *testing.T) {
	inClass(t, func(c *class) {
		mustang, idle := c.guest("Max", client.Protocol, ""), c.guest("Ida", client.LaterProtocol, "")
		c.open(mustang.id, idle.id)
		c.expect(c.ann, mustang, inGroup)
		time.Sleep(bridge.SelfMoveTimeout - time.Second) // virtual time
		c.expect(c.ann, idle, inMain)
		time.Sleep(2 * time.Second) // virtual time
		c.expect(c.ann, idle, inGroup)
		c.expect(mustang, idle, "control/joined control/left control/joined")
		c.expect(idle, c.ann, "control/left") // not breakout/joined: the client still takes itself to be in the main room
		if n := c.count(mustang, func(m client.Message) bool { return m.Namespace == "breakout" }); n > 0 {
			c.Errorf("Mustang received %d breakout messages", n)
		}
		if n := c.count(mustang, func(m client.Message) bool { return m.Name == "message_sent" }); n != 1 {
			c.Errorf("Mustang received %d notices, want one", n)
		}
	})
}

func TestChangingRoomsKeepsRoleAndAdmission(t *testing.T) {
	inClass(t, func(c *class) {
		gus := c.guest("Gus", client.LaterProtocol, "")
		c.do(bridge.SetRole{Target: participantID(c.T, gus.id), Role: bridge.Moderator})
		c.do(bridge.SetWaitingRoom{On: true})
		c.do(bridge.Lock{On: true})
		group := c.open(gus.id)
		must(c.T, gus.Leave(c.Context()))
		time.Sleep(3 * time.Second) // virtual time
		pass, err := c.w.rest("").StartInvitedIn(c.Context(), c.at, "", group, gus.resumption)
		must(c.T, err)
		gus = c.join("Gus", client.LaterProtocol, pass)
		c.expect(c.ann, gus, inGroup)
		must(c.T, gus.StopBreakouts(c.Context())) // needs the granted role
		synctest.Wait()
		must(c.T, gus.Leave(c.Context()))
		time.Sleep(3 * time.Second) // virtual time
		gus = c.guest("Gus", client.LaterProtocol, gus.resumption)
		c.expect(c.ann, gus, inGroup+" breakout/left control/joined")
		if c.count(c.ann, func(m client.Message) bool { return m.Name == "stopped" }) != 1 {
			c.Error("the guest lost the moderator role")
		}
	})
}

func TestClientThatLeavesDuringBreakoutsIsRemoved(t *testing.T) {
	inClass(t, func(c *class) {
		gus := c.guest("Gus", client.LaterProtocol, "")
		c.open()
		must(c.T, gus.Leave(c.Context()))
		time.Sleep(11 * time.Second) // virtual time
		c.expect(c.ann, gus, inMain+" control/left")
	})
}

func TestReassignmentRepeatsStarted(t *testing.T) {
	inClass(t, func(c *class) {
		gus := c.guest("Gus", client.LaterProtocol, "")
		assign := bridge.AssignGroup{Target: participantID(c.T, gus.id)}
		group := c.open()
		must(c.T, assign.Group.UnmarshalText([]byte(group)))
		c.do(assign)
		c.expect(c.ann, gus, inGroup)
		assigned := func(m client.Message) bool { return strings.Contains(string(m.Raw), `"assignment":"`+group) }
		if c.count(gus, assigned) != 1 || c.count(c.ann, func(m client.Message) bool { return m.Name == "started" }) != 1 {
			c.Error("started must be repeated only to the reassigned client")
		}
	})
}

func TestTooManyBreakoutRooms(t *testing.T) {
	inClass(t, func(c *class) {
		must(c.T, c.ann.StartBreakouts(c.Context(), make([]client.Group, 101), 0))
		synctest.Wait()
		if c.count(c.ann, func(m client.Message) bool { return strings.Contains(m.Content, "limits.breakout_rooms") }) != 1 {
			c.Error("no notice names the limit")
		}
	})
}

// The web client stores one entry per participant, so the last message about it must be the one of its new room.
func TestArrivalFollowsDeparture(t *testing.T) {
	inClass(t, func(c *class) {
		gus, mustang := c.guest("Gus", client.LaterProtocol, ""), c.guest("Max", client.Protocol, "")
		assign := bridge.AssignGroup{Target: participantID(c.T, mustang.id)}
		group := c.open(gus.id)
		pass, err := c.w.rest("").StartInvitedIn(c.Context(), c.at, "", group, gus.resumption)
		must(c.T, err)
		gus = c.join("Gus", client.LaterProtocol, pass)
		must(c.T, assign.Group.UnmarshalText([]byte(group)))
		c.do(assign)
		c.do(bridge.AssignGroup{Target: assign.Target})
		log, err := gus.Log(c.Context())
		must(c.T, err)
		var got string
		for _, m := range log {
			if m.ID == mustang.id {
				got += " " + m.Namespace + "/" + m.Name
			}
		}
		if strings.TrimPrefix(got, " breakout/left") != " control/joined control/left breakout/joined" {
			c.Errorf("got%s", got)
		}
	})
}

func TestModerationReachesBreakoutRooms(t *testing.T) {
	for action, want := range map[string]string{"debrief": "kicked", "send_to_waiting_room": "in_waiting_room"} {
		inClass(t, func(c *class) {
			mustang := c.guest("Max", client.Protocol, "")
			c.open(mustang.id)
			must(c.T, c.ann.Act(c.Context(), "moderation", action, map[string]any{"kick_scope": "guests", "target": mustang.id}))
			c.expect(c.ann, mustang, inGroup+" breakout/left")
			if c.count(mustang, func(m client.Message) bool { return m.Name == want }) != 1 {
				c.Errorf("%s: the client did not receive %s", action, want)
			}
		})
	}
}

// The client's tickets are for the room that it joined, so the server moves it to the groups of its new room.
func TestOwnerIsMovedToAnotherRoom(t *testing.T) {
	inClass(t, func(c *class) {
		req := bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}}
		other, err := c.w.Rooms.Join(c.Context(), req)
		must(c.T, err)
		ann := participantID(c.T, c.ann.id)
		c.do(bridge.Transfer{Target: ann, Room: "other", Role: bridge.Speaker})
		must(c.T, other.Do(c.Context(), bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{ann}}}}))
		synctest.Wait()
		now, err := c.w.Rooms.Join(c.Context(), req)
		must(c.T, err)
		if all := now.At.Elsewhere; len(all) != 1 || all[0].Attrs["k3k/owner"] != "" {
			c.Errorf("want one participant in a group, who is not the owner; got %+v", all)
		}
		if n := c.count(c.ann, func(m client.Message) bool { return m.Namespace == "breakout" }); n > 0 {
			c.Errorf("the client received %d breakout messages", n)
		}
		must(c.T, other.Leave(c.Context(), bridge.ByWish))
		must(c.T, now.Leave(c.Context(), bridge.ByWish))
	})
}
