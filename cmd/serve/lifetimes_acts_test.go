package serve_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// A lifeAct is a row of TestLifetimes.
type lifeAct struct {
	name         string // starts with the moderator's command, or with "room" for an operator's
	lasts        lifetime
	do           func(*lifeCell)
	observe      func(*lifeCell) any
	holds, ended any      // the observation during the lifetime, and afterwards
	waitingRoom  bool     // in the room's definition
	needsRoom    bool     // observe does not open the room
	variant      bool     // of another row; each column tests one kind of room
	inGroup      bool     // the act happens in a breakout room
	only         roomKind // empty: all
}

func (a lifeAct) command() string { return strings.Fields(a.name)[0] }

func lifeActs() []lifeAct {
	return slices.Concat(settingActs(), attendanceActs(), meetingActs(), enforcedActs(), pollActs(), banActs(), operatorActs())
}

// TestEveryCommandHasALifetime fails for a new command until it has a row, or a reason for having none.
func TestEveryCommandHasALifetime(t *testing.T) {
	var known []string
	for _, names := range []string{
		// These concern only their sender.
		"EndAdmission Enter Publish RaiseHand Rename Seen Send SetAttrs SetConsent SetTrack Subscribe Touch Typing Unsubscribe Want",
		// Sessions send these.
		"ConfirmChat ConfirmStreamNotice HoldChat ReportCaptions ReportClearing ReportCodec ReportCongestion ReportDevices " +
			"ReportGroup ReportMoveFailure ReportQuality ReportTalking ReportTraffic ReportUnplayable SyncGroup",
		// These act once, and leave no rule.
		"LowerHands MessageBreakouts MessageWaiting MoveTo SendCaption StopCamera Transfer Unpublish",
		// A recording or a stream lasts as long as its recorder's session, and closing is a column.
		"Record StopStreams CloseRoom",
		// This one announces a change that the store already has.
		"RecheckAccess",
		// This one completes its secrets, and applies SetSecrets.
		"ChangeSecrets",
	} {
		known = append(known, strings.Fields(names)...)
	}
	for _, a := range lifeActs() {
		if a.command() != "room" {
			known = append(known, a.command())
		}
	}
	files, _ := filepath.Glob("../../bridge/*.go")
	method := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?([A-Z]\w*)\) apply\((?:\w+ )?\*room,`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range method.FindAllStringSubmatch(string(source), -1) {
			if !slices.Contains(known, match[1]) {
				t.Errorf("bridge.%s has no row in lifeActs", match[1])
			}
			known = slices.DeleteFunc(known, func(name string) bool { return name == match[1] })
		}
	}
	if len(known) > 0 {
		t.Errorf("package bridge lacks the commands %v", known)
	}
}

func chairSends(commands ...bridge.Command) func(*lifeCell) {
	return func(c *lifeCell) { c.moderate(commands...) }
}

func joinOf(p lifePerson) func(*lifeCell) any { return func(c *lifeCell) any { return c.tryJoin(p) } }

func joinWithPassword(password bridge.Secret) func(*lifeCell) any {
	p := theStranger
	p.password = password
	return joinOf(p)
}

func guestSends(command bridge.Command) func(*lifeCell) any {
	return func(c *lifeCell) any { return c.tryCommand(c.join(theGuest), command) }
}

func guestMicrophone(c *lifeCell) any { return c.tryMicrophone(theGuest) }

func (c *lifeCell) tryScreen(p lifePerson) any {
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Screen, Video: bridge.Live}
	return c.tryCommand(c.join(p), bridge.Publish{Publication: pub})
}

func chatLine(text string) bridge.Say { return bridge.Say{ID: bridge.NewMessageID(), Text: text} }

func settingActs() []lifeAct {
	return []lifeAct{
		{
			name: "SetWaitingRoom on", lasts: forRoom, holds: "waits", ended: "inside", observe: joinOf(theStranger),
			do: func(c *lifeCell) {
				c.moderate(bridge.SetWaitingRoom{On: true})
				c.join(theStranger)
			},
		},
		{
			name: "SetWaitingRoom off", waitingRoom: true, lasts: forSettings, holds: "inside", ended: "waits",
			do: chairSends(bridge.SetWaitingRoom{}), observe: joinOf(theStranger),
		},
		{
			name: "AllowChat", lasts: forSettings, holds: bridge.NotSupported, ended: "accepted",
			do: chairSends(bridge.AllowChat{}), observe: guestSends(chatLine("hello")),
		},
		{
			name: "AllowChat sparing moderators", variant: true, lasts: forSettings, holds: "accepted", ended: "accepted",
			do:      chairSends(bridge.AllowChat{SpareModerators: true}),
			observe: func(c *lifeCell) any { return c.tryCommand(c.join(theChair), chatLine("hello")) },
		},
		{
			name: "AllowHands", variant: true, lasts: forSettings, holds: bridge.NotSupported, ended: "accepted",
			do: chairSends(bridge.AllowHands{}), observe: guestSends(bridge.RaiseHand{Up: true}),
		},
		{
			name: "SetMax", needsRoom: true, lasts: forSettings, holds: 7, ended: 20,
			do: chairSends(bridge.SetMax{Max: 7}), observe: func(c *lifeCell) any { return c.show().Max },
		},
		{
			name: "Describe", variant: true, needsRoom: true, lasts: forSettings, holds: "Agenda", ended: "",
			do: chairSends(bridge.Describe{About: new("Agenda")}), observe: func(c *lifeCell) any { return c.show().About },
		},
		{
			name: "Configure", variant: true, needsRoom: true, lasts: forSettings, holds: true, ended: false, observe: func(c *lifeCell) any { return c.show().AutoRecord },
			do: func(c *lifeCell) {
				settings := c.people[theChair].At.Room.Settings
				settings.AutoRecord = true
				c.moderate(bridge.Configure{Settings: settings})
			},
		},
		{
			name: "SetSecrets", lasts: forPasswords, holds: "inside", ended: bridge.WrongSecret, observe: joinWithPassword("sesame"),
			do: func(c *lifeCell) {
				c.moderate(bridge.SetSecrets{Secrets: bridge.WithRoomPassword(c.spec().Secrets, "sesame")})
			},
		},
	}
}

func attendanceActs() []lifeAct {
	sendOut := func(c *lifeCell) { c.moderate(bridge.SendToWaiting{Target: c.enter(theGuest)}) }
	return []lifeAct{
		{
			name: "Admit", waitingRoom: true, lasts: forMeeting, holds: "inside", ended: "waits",
			do: func(c *lifeCell) { c.enter(theGuest) }, observe: joinOf(theGuest),
		},
		{
			name: "Kick", variant: true, waitingRoom: true, lasts: forever, holds: "waits",
			do: func(c *lifeCell) { c.moderate(bridge.Kick{Target: c.enter(theGuest)}) }, observe: joinOf(theGuest),
		},
		{name: "SendToWaiting", lasts: forMeeting, holds: "waits", ended: "inside", do: sendOut, observe: joinOf(theGuest)},
		{
			name: "SendToWaiting without a browser key", variant: true, lasts: forMeeting, holds: "inside waits", ended: "inside inside",
			do:      func(c *lifeCell) { c.moderate(bridge.SendToWaiting{Target: c.enter(theNeighbour)}) },
			observe: func(c *lifeCell) any { return fmt.Sprint(c.tryJoin(theGuest), " ", c.tryJoin(theNeighbour)) },
		},
		{
			name: "Admit after SendToWaiting", variant: true, lasts: forever, holds: "inside", observe: joinOf(theGuest),
			do: func(c *lifeCell) {
				sendOut(c)
				c.enter(theGuest)
			},
		},
		{
			name: "SetRole", lasts: forMeeting, holds: bridge.Moderator, ended: bridge.Speaker,
			do:      func(c *lifeCell) { c.moderate(bridge.SetRole{Target: c.enter(theGuest), Role: bridge.Moderator}) },
			observe: func(c *lifeCell) any { return c.join(theGuest).At.Self.Role },
		},
		{
			name: "Permit", variant: true, lasts: forMeeting, holds: bridge.Forbidden, ended: "accepted", observe: guestSends(chatLine("hello")),
			do: func(c *lifeCell) { c.moderate(bridge.Permit{Target: c.enter(theGuest), Remove: bridge.Chatting}) },
		},
		{
			name: "Mute", lasts: forMeeting, holds: "silenced", ended: "live", observe: guestMicrophone,
			do: func(c *lifeCell) {
				c.moderate(bridge.Mute{Targets: []bridge.ParticipantID{c.enter(theGuest)}, Force: true})
			},
		},
		{
			name: "Amend", lasts: forMeeting, holds: "Renamed", ended: theGuest.name,
			do:      func(c *lifeCell) { c.moderate(bridge.Amend{Target: c.enter(theGuest), Name: "Renamed"}) },
			observe: func(c *lifeCell) any { return c.join(theGuest).At.Self.Name },
		},
	}
}

func meetingActs() []lifeAct {
	group := bridge.Group{ID: bridge.NewGroupID(), Name: "Group"}
	openGroup := bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: group}}}
	countGroups := func(c *lifeCell) any { return len(c.show().BreakoutRooms) }
	poll := bridge.PutDoc{Key: "test/poll", Value: []byte(`"Lunch?"`)}
	readPoll := func(c *lifeCell) any {
		return slices.ContainsFunc(c.join(theGuest).At.Docs, func(d bridge.Doc) bool { return d.Key == poll.Key && slices.Equal(d.Value, poll.Value) })
	}
	readChat := func(c *lifeCell) any { return c.join(theEmployee).chatText() }
	return []lifeAct{
		{name: "Lock", lasts: forMeeting, holds: bridge.RoomLocked, ended: "inside", do: chairSends(bridge.Lock{On: true}), observe: joinOf(theStranger)},
		{
			name: "SetEnd", lasts: forMeeting, holds: true, ended: false,
			do: func(c *lifeCell) {
				c.ends = time.Now().Add(cmp.Or(c.event.limit, time.Hour) + time.Second)
				c.moderate(bridge.SetEnd{At: c.ends})
			},
			observe: func(c *lifeCell) any { return c.join(theGuest).At.Room.Ends.Equal(c.ends) },
		},
		{name: "OpenBreakouts", variant: true, needsRoom: true, lasts: forMeeting, holds: 1, ended: 0, do: chairSends(openGroup), observe: countGroups},
		{name: "CloseBreakouts", variant: true, needsRoom: true, lasts: forever, holds: 0, do: chairSends(openGroup, bridge.CloseBreakouts{}), observe: countGroups},
		{
			name: "AssignGroup", lasts: forMeeting, holds: group.Name, ended: "",
			do: func(c *lifeCell) {
				c.moderate(openGroup, bridge.AssignGroup{Target: c.enter(theGuest), Group: group.ID})
			},
			observe: func(c *lifeCell) any { return c.join(theGuest).At.Group.Name },
		},
		{name: "PutDoc", lasts: forMeeting, holds: true, ended: false, do: chairSends(poll), observe: readPoll},
		{name: "PutDoc deletes", variant: true, lasts: forever, holds: false, do: chairSends(poll, bridge.PutDoc{Key: poll.Key, IfVersion: 1}), observe: readPoll},
		{name: "Say", lasts: forOperatorData, holds: "minutes", ended: "", do: func(c *lifeCell) { c.moderate(chatLine("minutes")) }, observe: readChat},
		{name: "ClearChat", lasts: forever, holds: "", do: func(c *lifeCell) { c.moderate(chatLine("minutes"), bridge.ClearChat{}) }, observe: readChat},
	}
}

func pollActs() []lifeAct {
	poll := bridge.StartPoll{ID: bridge.NewMessageID(), Topic: "Lunch?", Choices: []string{"yes", "no"}, Live: true, Duration: time.Hour}
	timer := bridge.StartTimer{ID: bridge.NewMessageID()}
	hasPoll := func(c *lifeCell) any { return c.join(theGuest).At.Activities.Poll.IsRunning() }
	hasTimer := func(c *lifeCell) any { return c.join(theGuest).At.Activities.Timer.IsRunning() }
	return []lifeAct{
		{name: "StartPoll", variant: true, lasts: forMeeting, holds: true, ended: false, do: chairSends(poll), observe: hasPoll},
		{
			name: "Vote", lasts: forMeeting, holds: true, ended: false, do: chairSends(poll, bridge.Vote{Poll: poll.ID, Choices: []int{1}}),
			observe: func(c *lifeCell) any {
				p := c.join(theGuest).At.Activities.Poll
				return p != nil && p.Counts[1] == 1
			},
		},
		{name: "StopPoll", variant: true, lasts: forever, holds: false, do: chairSends(poll, bridge.StopPoll{Poll: poll.ID}), observe: hasPoll},
		{
			name: "StopPoll keeps the result", variant: true, lasts: forMeeting, holds: true, ended: false,
			do: chairSends(poll, bridge.Vote{Poll: poll.ID, Choices: []int{1}}, bridge.StopPoll{Poll: poll.ID},
				bridge.StartPoll{Topic: "Dinner?", Choices: poll.Choices, Duration: time.Hour}),
			observe: func(c *lifeCell) any {
				results := c.join(theGuest).At.Activities.Results
				return results != nil && results.List[0].Poll.Counts[1] == 1
			},
		},
		{name: "StartTimer", lasts: forMeeting, holds: true, ended: false, do: chairSends(timer), observe: hasTimer},
		{
			name: "SetReady", variant: true, lasts: forMeeting, holds: true, ended: false, do: chairSends(timer, bridge.SetReady{Timer: timer.ID, Ready: true}),
			observe: func(c *lifeCell) any {
				at := c.join(theChair).At
				return at.Activities.Timer != nil && at.Activities.Timer.Ready[at.Self.ID]
			},
		},
		{name: "StopTimer", variant: true, lasts: forever, holds: false, do: chairSends(timer, bridge.StopTimer{Timer: timer.ID}), observe: hasTimer},
	}
}

func enforcedActs() []lifeAct {
	disable := bridge.DisableMicrophones{}
	return []lifeAct{
		{
			name: "DisableMicrophones", lasts: forMeeting, holds: "live silenced", ended: "live live",
			do: func(c *lifeCell) {
				c.moderate(bridge.DisableMicrophones{Allowed: []bridge.ParticipantID{c.enter(theGuest)}})
			},
			observe: func(c *lifeCell) any { return c.tryMicrophone(theGuest) + " " + c.tryMicrophone(theStranger) },
		},
		{
			name: "LimitScreens", lasts: forMeeting, holds: "accepted forbidden", ended: "accepted accepted",
			do: func(c *lifeCell) {
				c.moderate(bridge.LimitScreens{On: true}, bridge.Permit{Target: c.enter(theGuest), Add: bridge.PublishScreen})
			},
			observe: func(c *lifeCell) any { return fmt.Sprintf("%v %v", c.tryScreen(theGuest), c.tryScreen(theStranger)) },
		},
		{
			name: "LimitScreens off", variant: true, lasts: forever, holds: "accepted",
			do:      chairSends(bridge.LimitScreens{On: true}, bridge.LimitScreens{}),
			observe: func(c *lifeCell) any { return c.tryScreen(theGuest) },
		},
		{
			name: "StopAgents", lasts: forMeeting, holds: bridge.Forbidden, ended: "accepted",
			do: chairSends(bridge.StopAgents{}), observe: guestSends(bridge.RequestCaptions{}),
		},
		{
			name: "RequestCaptions", variant: true, lasts: forever, holds: "accepted",
			do: chairSends(bridge.StopAgents{}, bridge.RequestCaptions{}), observe: guestSends(bridge.RequestCaptions{}),
		},
		{name: "EnableMicrophones", variant: true, lasts: forever, holds: "live", do: chairSends(disable, bridge.EnableMicrophones{}), observe: guestMicrophone},
		{
			name: "Debrief", lasts: forRoom, holds: "waits", ended: "inside", observe: joinOf(theGuest),
			do: func(c *lifeCell) {
				c.join(theGuest).leave()
				c.moderate(bridge.Debrief{Scope: bridge.DebriefGuests})
			},
		},
		{
			name: "Admit hides earlier chat", only: userKind, waitingRoom: true, lasts: forMeeting, holds: "later", ended: "",
			do: func(c *lifeCell) {
				c.moderate(chatLine("earlier"))
				c.enter(theGuest)
				c.moderate(chatLine("later"))
			},
			observe: func(c *lifeCell) any { return c.join(theGuest).chatText() },
		},
		{
			name: "OpenAddress", only: userKind, lasts: forMeeting, holds: true, ended: false, do: chairSends(bridge.OpenAddress{On: true}),
			observe: func(c *lifeCell) any { return c.join(theGuest).At.Room.OpenAddress },
		},
		{
			name: "ShareChat", only: userKind, waitingRoom: true, lasts: forMeeting, holds: "earlier", ended: "", do: chairSends(bridge.ShareChat{On: true}),
			observe: func(c *lifeCell) any {
				c.enter(theChair)
				c.moderate(chatLine("earlier"))
				c.enter(theGuest)
				return c.join(theGuest).chatText()
			},
		},
	}
}

func chairBans(p lifePerson) func(*lifeCell) {
	return func(c *lifeCell) { c.moderate(bridge.Kick{Target: c.enter(p), Ban: true}) }
}

func banActs() []lifeAct {
	ban := func(evidence string, lasts lifetime, banned, joiner lifePerson) lifeAct {
		return lifeAct{name: "Kick bans " + evidence, lasts: lasts, holds: bridge.Banned, ended: "inside", do: chairBans(banned), observe: joinOf(joiner)}
	}
	return []lifeAct{
		ban("the account", forDefinition, theEmployee, theEmployee.elsewhere()),
		ban("the browser", forDefinition, theGuest, theGuest.elsewhere()),
		ban("the link", forDefinition, theInvitee, theInvitee.elsewhere()),
		ban("the address too", forMeeting, theGuest, theNeighbour),
		{
			name: "Kick bans temporarily", variant: true, lasts: forOperatorData, holds: bridge.Banned, ended: "inside", observe: joinOf(theEmployee),
			do: func(c *lifeCell) { c.moderate(bridge.Kick{Target: c.enter(theEmployee), Ban: true, Temporary: true}) },
		},
		ban("only the address", forOperatorData, theNeighbour, theNeighbour),
		{
			name: "LiftBan", lasts: forDefinition, holds: "inside banned [Employee by Chair]", ended: "inside inside []",
			do: func(c *lifeCell) {
				chairBans(theGuest)(c)
				chairBans(theEmployee)(c)
				c.moderate(bridge.LiftBan{ID: c.listBans()[0].ID})
			},
			observe: func(c *lifeCell) any {
				lifted, other := c.tryJoin(theGuest), c.tryJoin(theEmployee)
				var listed []string
				for _, b := range c.listBans() {
					listed = append(listed, b.Name+" by "+b.By)
				}
				return fmt.Sprintf("%v %v %v", lifted, other, listed)
			},
		},
		{
			name: "LiftBans", lasts: forever, holds: "inside", observe: joinOf(theGuest),
			do: func(c *lifeCell) {
				chairBans(theGuest)(c)
				c.moderate(bridge.LiftBans{})
			},
		},
	}
}

func operatorPosts(path string, in any) func(*lifeCell) {
	return func(c *lifeCell) { c.operate(http.MethodPost, path, in) }
}

func operatorActs() []lifeAct {
	ban := func(c *lifeCell) { operatorPosts("/kick", admin.Kick{Participant: c.enter(theGuest), Ban: true})(c) }
	return []lifeAct{
		{
			name: "room password", only: keptKind, lasts: forDefinition, holds: "inside", ended: bridge.WrongSecret,
			do: operatorPosts("/passwords", admin.Passwords{Password: new("sesame")}), observe: joinWithPassword("sesame"),
		},
		{name: "room lock", variant: true, lasts: forMeeting, holds: bridge.RoomLocked, ended: "inside", do: operatorPosts("/lock", admin.Lock{On: true}), observe: joinOf(theStranger)},
		{
			name: "room ban after a kick", variant: true, lasts: forDefinition, holds: bridge.Banned, ended: "inside", observe: joinOf(theGuest),
			do: func(c *lifeCell) {
				guest := c.enter(theGuest)
				c.operate(http.MethodPost, "/kick", admin.Kick{Participant: guest})
				c.operate(http.MethodPost, "/kick", admin.Kick{Participant: guest, Ban: true})
			},
		},
		{name: "room ban", variant: true, lasts: forDefinition, holds: bridge.Banned, ended: "inside", do: ban, observe: joinOf(theGuest)},
		{
			name: "room unban", variant: true, lasts: forever, holds: "inside", observe: joinOf(theGuest),
			do: func(c *lifeCell) {
				ban(c)
				c.operate(http.MethodDelete, "/bans", nil)
			},
		},
		{
			name: "room admit", variant: true, waitingRoom: true, lasts: forMeeting, holds: "inside", ended: "waits", observe: joinOf(theGuest),
			do: func(c *lifeCell) { operatorPosts("/admit", admin.Admit{Participant: c.join(theGuest).At.Self.ID})(c) },
		},
		{
			name: "room mute", variant: true, lasts: forMeeting, holds: "silenced", ended: "live", observe: guestMicrophone,
			do: func(c *lifeCell) {
				operatorPosts("/mute", admin.Mute{Participants: []bridge.ParticipantID{c.enter(theGuest)}, Track: "audio", Force: true})(c)
			},
		},
	}
}

func peeringActs() []lifeAct {
	isPeered := func(c *lifeCell) any {
		var list struct{ Peerings []admin.Peering }
		c.must(c.edge.call(http.MethodGet, "peerings", nil, &list))
		return slices.ContainsFunc(list.Peerings, func(p admin.Peering) bool { return p.Room == string(c.room) })
	}
	return []lifeAct{
		{name: "room peer", needsRoom: true, lasts: forDefinition, holds: true, ended: false, do: operatorPosts("/peerings", admin.Peer{Server: "main"}), observe: isPeered},
		{
			name: "room unpeer", needsRoom: true, lasts: forDefinition, holds: false, ended: true, observe: isPeered,
			do: func(c *lifeCell) { c.operate(http.MethodDelete, "/peerings/main", nil) },
		},
	}
}
