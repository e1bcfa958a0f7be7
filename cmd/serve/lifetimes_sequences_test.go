package serve_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// These tests have sequences that do not fit the table of TestLifetimes.

// runMeeting runs a test in one room with a waiting room, whose moderator has joined.
func runMeeting(t *testing.T, k roomKind, e lifeEvent, test func(*lifeCell)) {
	runVirtualSite(t, e.clustered, func(v *virtualSite) {
		l := &lifeTable{virtualSite: v, event: e}
		c := l.addCell(lifeAct{name: "meeting", waitingRoom: true}, k)
		l.startNodes()
		c.open()
		test(c)
	})
}

func (c *lifeCell) expect(what string, got, want any) {
	if c.Helper(); got != want {
		c.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (c *lifeCell) reload() {
	c.edge.Reconfigure(c.T, c.configure)
	c.pass(5 * time.Second)
}

func TestDefinitionReplacesOnlyItsChangedKeys(t *testing.T) {
	for name, apply := range map[string]func(*lifeCell){
		"reload":  (*lifeCell).reload,
		"restart": func(c *lifeCell) { c.crashFor(time.Second) },
		"reopening": func(c *lifeCell) {
			c.people[theChair].leave()
			c.cfg.Rooms[0].KeepChat++
			c.reload()
		},
	} {
		t.Run(name, func(t *testing.T) {
			runMeeting(t, configuredKind, lifeEvent{}, func(c *lifeCell) {
				c.moderate(bridge.SetMax{Max: 7}, bridge.AllowChat{})
				for _, limit := range []int{50, 20} { // the moderator's value must not return with the first definition
					c.cfg.Rooms[0].Max = limit
					apply(c)
					c.expect("max", c.show().Max, limit)
					c.expect("chat", c.show().Chat, false)
				}
			})
		})
	}
}

func TestSuccessorOfRemovedRoomHasItsOwnSettings(t *testing.T) {
	runMeeting(t, configuredKind, lifeEvent{}, func(c *lifeCell) {
		c.moderate(bridge.SetWaitingRoom{}, bridge.CloseRoom{})
		c.cfg.Rooms = nil
		c.reload()
		c.kind = keptKind
		c.define()
		c.expect("a stranger", c.tryJoin(theStranger), "waits")
	})
}

func TestOwnerIsNotBannedFromLaterMeetings(t *testing.T) {
	runMeeting(t, userKind, lifeEvent{}, func(c *lifeCell) {
		c.moderate(bridge.SetRole{Target: c.enter(theGuest), Role: bridge.Moderator})
		c.tryCommand(c.people[theGuest], bridge.Kick{Target: c.id(theChair), Ban: true})
		c.standEmpty()
		c.expect("the owner", c.tryJoin(theChair), "inside")
	})
}

func TestUnusedAdmissionEndsWithMeeting(t *testing.T) {
	runMeeting(t, userKind, lifeEvent{}, func(c *lifeCell) {
		guest := c.join(theGuest)
		c.moderate(bridge.Admit{Target: c.id(theGuest), OK: true})
		c.people[theChair].leave()
		c.pass(bridge.DefaultEmptyTimeout + time.Second)
		c.enter(theChair)
		c.expect("entering the next meeting", c.tryCommand(guest, bridge.Enter{}), bridge.Forbidden)
	})
}

func TestSecondTabRevealsNoChat(t *testing.T) {
	runMeeting(t, userKind, lifeEvent{}, func(c *lifeCell) {
		c.moderate(chatLine("earlier"))
		byLink := theGuest
		byLink.link = "personal"
		c.join(byLink)
		c.enter(theGuest)
		c.moderate(chatLine("later"))
		c.expect("the chat after a reload", c.join(theGuest).chatText(), "later")
	})
}

func TestBreakoutRoomRevealsNoChat(t *testing.T) {
	runMeeting(t, userKind, lifeEvent{clustered: true}, func(c *lifeCell) {
		c.moderate(chatLine("earlier"))
		group := bridge.GroupPlan{Group: bridge.Group{Name: "Group"}, Members: []bridge.ParticipantID{c.enter(theGuest)}}
		c.moderate(chatLine("later"), bridge.OpenBreakouts{Groups: []bridge.GroupPlan{group}})
		c.pass(time.Second)
		guest := c.join(theGuest)
		c.expect("the group", guest.At.Group.Name, group.Name)
		c.failOver()
		c.moderate(bridge.CloseBreakouts{})
		c.pass(time.Second)
		c.expect("the chat after the return", guest.chatText(), "later")
	})
}

// decideMeeting makes the decisions that expectNewMeeting looks for.
func (c *lifeCell) decideMeeting() {
	c.moderate(bridge.SetRole{Target: c.enter(theEmployee), Role: bridge.Moderator})
	chairBans(theGuest)(c)
	c.moderate(bridge.DisableMicrophones{}, bridge.PutDoc{Key: "k3k/poll", Value: []byte("{}")})
	c.moderate(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Group"}}}})
	c.pass(2 * time.Second)
}

func (c *lifeCell) expectNewMeeting() {
	at := c.join(theChair).At
	c.expect("disabled microphones", at.Room.Microphones != nil, false)
	c.expect("documents", len(at.Docs), 0)
	c.expect("breakout rooms", at.Room.Breakouts.IsOpen(), false)
	c.expect("the promoted participant's role", c.join(theEmployee).At.Self.Role, bridge.Speaker)
	c.expect("a guest at the banned address", c.tryJoin(theNeighbour), "waits")
	c.expect("the banned guest", c.tryJoin(theGuest), bridge.Banned)
}

func TestStoreRestoresNoMeetingThatEndedInOutage(t *testing.T) {
	runMeeting(t, configuredKind, lifeEvent{clustered: true}, func(c *lifeCell) {
		c.decideMeeting()
		repair := c.interruptStore()
		c.standEmpty()
		c.enter(theChair)
		c.failOver()
		repair()
		c.pass(reconcileTime)
		c.expectNewMeeting()
	})
}

// A node stops receiving a room's events when its last participant inside leaves.
func TestWaitingGuestsNodeRestoresNoEndedMeeting(t *testing.T) {
	runMeeting(t, configuredKind, lifeEvent{clustered: true, bystander: true}, func(c *lifeCell) {
		c.decideMeeting()
		c.leaveGuestWaiting()
		c.failOver()
		c.expectNewMeeting()
	})
}

func TestWaitingGuestsNodeRestoresNoDeletedData(t *testing.T) {
	runMeeting(t, configuredKind, lifeEvent{clustered: true}, func(c *lifeCell) {
		c.moderate(chatLine("cleared"), bridge.PutDoc{Key: "k3k/poll", Value: []byte("{}")})
		c.moderate(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Group"}}}})
		c.join(theGuest)
		c.edge = c.nodes[0]
		c.enter(theChair)
		c.moderate(bridge.ClearChat{}, bridge.PutDoc{Key: "k3k/poll", IfVersion: 1}, bridge.CloseBreakouts{})
		c.pass(2 * time.Second)
		c.failOver()
		at := c.join(theChair).At
		c.expect("messages", len(at.Chat), 0)
		c.expect("documents", len(at.Docs), 0)
		c.expect("breakout rooms", at.Room.Breakouts.IsOpen(), false)
	})
}
