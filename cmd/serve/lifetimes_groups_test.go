package serve_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

// groupActs returns the acts whose state belongs to one room of a meeting, and some that reach it from the main room.
func groupActs() (acts []lifeAct) {
	commands := []string{
		"StartPoll", "Vote", "StopPoll", "StartTimer", "SetReady", "StopTimer", "DisableMicrophones", "EnableMicrophones",
		"Say", "ClearChat", "PutDoc", "Mute", "SetRole", "Amend", "LimitScreens",
	}
	for _, a := range lifeActs() {
		if !slices.Contains(commands, a.command()) || a.only != "" {
			continue
		}
		if a.command() == "Say" {
			a.lasts = forMeeting
		}
		a.inGroup, a.variant = true, true
		acts = append(acts, a)
	}
	return acts
}

func TestLifetimesInBreakoutRoom(t *testing.T) {
	for column, e := range lifeEvents() {
		t.Run(e.name, func(t *testing.T) { runColumn(t, e, column, groupActs(), nil) })
	}
}

func TestRecordEndsWithBreakoutRoom(t *testing.T) {
	runVirtualSite(t, false, func(v *virtualSite) {
		l := &lifeTable{virtualSite: v}
		c := l.addCell(lifeAct{name: "lesson", inGroup: true}, userKind)
		l.startNodes()
		c.open()
		room := c.people[theChair].Room()
		expectStored := func(want bool) {
			v.Helper()
			rec, err := l.edge.DB.CheckpointsOf(v.cfg.Cluster.Name).Read(v.Context(), room)
			v.must(err)
			if stored := rec.Checkpoint != nil || rec.Retired != nil; stored != want {
				v.Errorf("the group has a record: %t, want %t", stored, want)
			}
		}
		v.pass(2 * time.Second)
		expectStored(false)
		c.moderate(bridge.DisableMicrophones{}, chatLine("minutes"))
		v.pass(2 * time.Second)
		expectStored(true)
		l.crashFor(time.Second)
		if _, err := l.edge.join(bridge.JoinRequest{Room: room, Name: "Stranger"}); bridge.CodeOf(err) != bridge.NotFound {
			v.Errorf("a join by the ID of the stored group: %v", err)
		}
		c.join(theChair)
		c.moderate(bridge.CloseBreakouts{})
		v.pass(time.Second)
		v.pass(time.Minute)
		expectStored(false)
	})
}

// A host that shuts down may stop the proxy before the node.
func TestMeetingSurvivesRebootAfterLostConnections(t *testing.T) {
	for wait, want := range map[time.Duration]string{time.Minute: "inside", 3 * time.Minute: "waits"} {
		runVirtualSite(t, false, func(v *virtualSite) {
			l := &lifeTable{virtualSite: v}
			c := l.addCell(lifeAct{name: "lesson", waitingRoom: true}, userKind)
			l.startNodes()
			c.open()
			c.moderate(bridge.SetWaitingRoom{})
			c.check(c.people[theChair].Leave(v.Context(), bridge.ByLoss))
			v.pass(2 * time.Second)
			l.crashFor(20 * time.Minute)
			v.pass(wait)
			if got := c.tryJoin(theGuest); got != want {
				v.Errorf("%v after the start: got %v, want %s", wait, got, want)
			}
		})
	}
}

func (c *lifeCell) openGroup() {
	c.group = bridge.Group{ID: bridge.NewGroupID(), Name: "Group"}
	c.moderate(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: c.group}}})
	c.moveToGroup(c.people[theChair])
}

// moveToGroup assigns a newcomer to the cell's group, if that is open, and updates its snapshot.
func (c *lifeCell) moveToGroup(client *virtualClient) {
	if c.group.ID.IsZero() || client.Room() != c.room {
		return
	}
	err := bridge.RunCommands(c.Context(), c.edge.Access, c.room, "test", bridge.AssignGroup{Target: client.At.Self.ID, Group: c.group.ID})
	if bridge.CodeOf(err) == bridge.NotFound {
		return
	}
	c.check(err)
	c.pass(20 * time.Millisecond)
	at, err := bridge.ReadRoom(c.Context(), c.edge.Access, client.Room(), "test")
	if c.check(err); at.Room.Parent != c.room {
		c.Fatalf("%s: %s has not moved", c.room, client.At.Self.Name)
	}
	client.At.Activities, client.At.Docs, client.view.Chat = at.Activities, at.Docs, at.Chat
}

func (c *lifeCell) readGroupMicrophone(client *virtualClient) string {
	at, err := bridge.ReadRoom(c.Context(), c.edge.Access, client.Room(), "test")
	c.check(err)
	for _, p := range at.Publications {
		if p.Owner == client.At.Self.ID {
			return map[bridge.TrackState]string{bridge.Live: "live", bridge.ForceMuted: "silenced"}[p.Audio]
		}
	}
	return "no stream"
}
