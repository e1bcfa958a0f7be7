package bridge_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

const dispatchKey = "test/dispatch"

func agentRequest(kind bridge.Kind, dispatch string) bridge.JoinRequest {
	return bridge.JoinRequest{
		Room: "room", Name: "Scribe", User: "scribe", Kind: kind, Dependent: true, Dialect: "agent",
		Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener, Dispatch: dispatch, Captions: dispatch != ""},
	}
}

func (c *scene) dispatchAgent(kind bridge.Kind) *bridgetest.Member {
	c.mo.Does(bridge.PutDoc{Key: dispatchKey, Value: []byte("job")})
	return c.Join(agentRequest(kind, dispatchKey))
}

func sentence(speaker *bridgetest.Member, text string) bridge.SendCaption {
	return bridge.SendCaption{Caption: bridge.Caption{Speaker: id(speaker), Text: text, Final: true}}
}

// readersOf returns the names of the members that have received a caption, and of those that have it as chat.
func readersOf(members ...*bridgetest.Member) (captions, chat string) {
	for _, m := range members {
		for _, e := range m.Unread() {
			switch e.(type) {
			case bridge.Caption:
				captions += " " + m.At.Self.Name
			case bridge.Said:
				chat += " " + m.At.Self.Name
			}
		}
	}
	return strings.TrimSpace(captions), strings.TrimSpace(chat)
}

func TestCaptionReaders(t *testing.T) {
	onlyBob := func(c *scene) {
		audience := &bridge.Audience{Audio: []bridge.ParticipantID{id(c.bob)}}
		c.ann.Does(bridge.Publish{Publication: bridge.Publication{ID: c.cam, Audio: bridge.Live, Audience: audience}})
	}
	split := func(c *scene, m *bridgetest.Member) {
		c.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{id(m)}}}})
		m.Does(bridge.ReportGroup{Group: c.Service().At.Room.Breakouts.Groups[0].ID})
	}
	for name, row := range map[string]struct {
		before func(*scene)
		want   string
	}{
		"all":                    {func(*scene) {}, "Mo Ann Bob Lis"},
		"waiting":                {func(c *scene) { c.mo.Does(bridge.SendToWaiting{Target: id(c.bob)}) }, "Mo Ann Lis"},
		"may not subscribe":      {func(c *scene) { c.mo.Does(bridge.Permit{Target: id(c.lis), Remove: bridge.Subscribing}) }, "Mo Ann Bob"},
		"audience":               {onlyBob, "Ann Bob"},
		"audience after leaving": {func(c *scene) { onlyBob(c); c.ann.Leaves() }, "Bob"},
		"last words":             {func(c *scene) { c.ann.Leaves() }, "Mo Bob Lis"},
		"force-muted":            {func(c *scene) { c.mo.Does(bridge.Mute{Force: true}) }, "Ann"},
		"speaker in a group":     {func(c *scene) { split(c, c.ann) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newScene(t, bridge.Spec{})
			agent, send := c.dispatchAgent(bridge.Person), sentence(c.ann, "hello")
			row.before(c)
			send.Caption.InChat = true
			expectCode(t, bridge.IgnoreCode(agent.Try(send), bridge.NotFound), 0)
			captions, chat := readersOf(c.mo, c.ann, c.bob, c.lis)
			equal(t, "readers of the caption", captions, row.want)
			equal(t, "readers of the chat", chat, row.want)
		})
	}
}

func TestCaptionNeedsConsentForRecorders(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{Consent: bridge.ConsentAsk}})
	agent := c.dispatchAgent(bridge.Service)
	service := c.Join(bridge.JoinRequest{Name: "service", Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
	client := c.Join(bridge.JoinRequest{Name: "client", Kind: bridge.Recorder, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}})
	for answer, want := range []string{bridge.ConsentUnknown: "Bob", bridge.ConsentYes: "Bob service client", bridge.ConsentNo: "Bob"} {
		c.ann.Does(bridge.SetConsent{Consent: bridge.Consent(answer)})
		agent.Does(sentence(c.ann, "hello"))
		got, _ := readersOf(c.bob, service, client)
		equal(t, "readers", got, want)
	}
}

func TestOwnCaptionAgentReplacesRemoteOne(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	remote := c.Join(bridge.JoinRequest{Kind: bridge.Federated, Grant: bridge.Grant{Role: bridge.Speaker}})
	expect := func(speaker *bridgetest.Member, want string) {
		t.Helper()
		remote.Does(sentence(speaker, "hello"))
		got, _ := readersOf(c.bob)
		equal(t, "readers", got, want)
	}
	own := c.dispatchAgent(bridge.Service)
	expect(c.ann, "")
	expect(remote, "Bob")
	own.Leaves()
	expect(c.ann, "Bob")
}

func TestStopAgents(t *testing.T) {
	for _, kind := range []bridge.Kind{bridge.Service, bridge.Person} {
		c := newScene(t, bridge.Spec{})
		c.mo.Does(bridge.SetWaitingRoom{On: true}, bridge.Lock{On: true})
		if _, err := c.Local.Join(t.Context(), agentRequest(kind, "")); err == nil {
			t.Error("an agent without a dispatch has joined")
		}
		agent := c.dispatchAgent(kind)
		equal(t, "waiting", agent.At.Waiting, false)
		bridgetest.ExpectEvent(c.lis, func(e bridge.RoomChanged) bool { return len(e.Room.Agents) == 1 })
		var stop bridge.Command = bridge.StopAgents{}
		if kind == bridge.Person {
			stop = bridge.Kick{Target: id(agent)}
		}
		expectCode(t, c.ann.Try(stop), bridge.Forbidden)
		c.mo.Does(stop)
		expectCode(t, agent.Try(sentence(c.ann, "hello")), bridge.Closed)
		bridgetest.ExpectEvent(c.lis, func(e bridge.RoomChanged) bool { return len(e.Room.Agents) == 0 && e.Room.CaptionsStopped })
		expectCode(t, c.lis.Try(bridge.RequestCaptions{}), bridge.Forbidden)
		c.mo.Does(bridge.RequestCaptions{})
		c.lis.Does(bridge.RequestCaptions{})
		_, err := c.Local.Join(t.Context(), agentRequest(kind, dispatchKey))
		expectCode(t, err, bridge.Forbidden)
		c.dispatchAgent(kind)
		c.mo.Does(bridge.SendToWaiting{Target: id(c.lis)})
		expectCode(t, c.lis.Try(bridge.RequestCaptions{}), bridge.Forbidden)
	}
}

// OpenTalk's frontend distributes all participants that it lists.
func TestCaptionAgentStaysInItsRoom(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	agent := c.dispatchAgent(bridge.Person)
	c.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{id(agent), id(c.bob)}}}})
	groups := c.Service().At.Room.Breakouts
	equal(t, "the agent's group", groups.GroupOf(id(agent)), bridge.GroupID{})
	equal(t, "Bob's group", groups.GroupOf(id(c.bob)), groups.Groups[0].ID)
	expectCode(t, c.mo.Try(bridge.AssignGroup{Target: id(agent), Group: groups.Groups[0].ID}), bridge.NotSupported)
}

func TestCaptionsInChat(t *testing.T) {
	c, dispatches := newScene(t, bridge.Spec{Settings: bridge.Settings{NoChat: true}}), 0
	c.SetCaptionAgent(func(context.Context, bridge.RoomID) error { dispatches++; return nil })
	agent := c.dispatchAgent(bridge.Person)
	lines := func(inChat bool) (all string) {
		c.drainAll()
		interim, final := sentence(c.ann, "hel"), sentence(c.ann, "hello")
		interim.Caption.Final, final.Caption.InChat = false, inChat
		agent.Does(interim, final)
		for _, e := range append(c.bob.Unread(), c.lis.Unread()...) {
			if d, ok := e.(bridge.Data); ok {
				all += string(d.Data)
			}
		}
		return all
	}
	equal(t, "lines before the command", lines(false), "")
	c.bob.Says(" /Captions on")
	equal(t, "dispatches", dispatches, 1)
	equal(t, "lines while chat is off", lines(true), "Ann: hello")
	c.mo.Does(bridge.AllowChat{On: true})
	equal(t, "lines beside the agent's chat", lines(true), "")
	c.bob.Says("/captions stop")
	equal(t, "lines after a guest's stop", lines(false), "Ann: hello")
	c.bob.Says("/captions off")
	equal(t, "lines afterwards", lines(false), "")
	c.mo.Says("/captions stop")
	expectCode(t, agent.Try(sentence(c.ann, "hello")), bridge.Closed)
}

func TestCaptionRecipients(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	agent, send := c.dispatchAgent(bridge.Person), sentence(c.ann, "hello")
	send.Caption.InChat = true
	expect := func(want string) {
		t.Helper()
		agent.Does(send)
		captions, chat := readersOf(c.mo, c.ann, c.bob)
		equal(t, "readers of the caption", captions, want)
		equal(t, "readers of the chat", chat, want)
		equal(t, "captions returned to the agent", len(only[bridge.Caption](agent.Unread())), 0)
	}
	expect("Mo Ann Bob")
	send.Caption.To = []bridge.ParticipantID{id(c.bob)}
	expect("Bob")
	send.Caption.Private = true
	expect("Bob")
	send.Caption.To = nil
	expectCode(t, agent.Try(send), bridge.NotFound)
}

func TestCaptionInChatNamesItsSpeaker(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	agent := c.dispatchAgent(bridge.Person)
	c.ann.Leaves()
	for speaker, want := range map[*bridgetest.Member]string{c.ann: "Ann: hello", c.bob: "Bob: hello", agent: "hello"} {
		send := sentence(speaker, "hello")
		send.Caption.InChat = true
		agent.Does(send)
		equal(t, "text", bridgetest.ExpectEvent[bridge.Said](c.mo, nil).Text, want)
	}
}

func TestCaptionLimits(t *testing.T) {
	agent := newScene(t, bridge.Spec{}).dispatchAgent(bridge.Person)
	name := strings.Repeat("x", bridge.MaxName)
	largest := bridge.Caption{Text: strings.Repeat("x", bridge.MaxCaption), Packet: make([]byte, bridge.MaxText), Segment: name, Name: name}
	agent.Does(bridge.SendCaption{Caption: largest})
	for _, invalid := range []bridge.Caption{
		{Text: largest.Text + "x"}, {Packet: make([]byte, bridge.MaxText+1)}, {Segment: name + "x"}, {Name: name + "x"}, {Text: "\xff"},
	} {
		expectCode(t, agent.Try(bridge.SendCaption{Caption: invalid}), bridge.BadRequest)
	}
}

func TestDescribeAgents(t *testing.T) {
	for want, agents := range map[string][]bridge.Agent{
		"":                              nil,
		"An agent listens to this room": {{}},
		"Captions are on: an agent listens to this room (Scribe, Notes)": {{Name: "Scribe", Captions: true}, {}, {Name: "Notes"}},
	} {
		equal(t, "notice", catalog.English().Format(bridge.Info{Agents: agents}.DescribeAgents()), want)
	}
}

func TestCaptionsInChatOutlastAReload(t *testing.T) {
	for name, req := range map[string]bridge.JoinRequest{
		"account":          {Name: "Gus", User: "gus"},
		"attendance key":   {Name: "Gus", Kind: bridge.Guest, Key: "the key of this browser"},
		"address and name": {Name: "Gus", Kind: bridge.Guest},
		"late name":        {Kind: bridge.Guest},
	} {
		t.Run(name, func(t *testing.T) {
			c := newScene(t, bridge.Spec{})
			req.Remote = netip.MustParseAddr("192.0.2.1")
			agent, gus := c.dispatchAgent(bridge.Person), c.Join(req)
			gus.Does(bridge.Rename{Name: "Gus"})
			reload := func() {
				gus.Leaves()
				if gus = c.Join(req); req.Name == "" {
					gus.Does(bridge.Rename{Name: "Gus"})
				}
			}
			lines := func(m *bridgetest.Member) int {
				agent.Does(sentence(c.ann, "hello"))
				return len(only[bridge.Data](m.Unread()))
			}
			gus.Says("/captions on")
			reload()
			reload()
			equal(t, "lines after reloads", lines(gus), 1)
			eve := c.Join(bridge.JoinRequest{Name: "Eve", Kind: bridge.Guest, Remote: req.Remote, Key: req.Key})
			equal(t, "lines of another user of the browser", lines(eve), 0)
			gus.Says("/captions off")
			reload()
			equal(t, "lines after turning them off", lines(gus), 0)
		})
	}
}

func TestMovingReaderDoesNotRestartCaptions(t *testing.T) {
	c, dispatches := newScene(t, bridge.Spec{}), 0
	c.SetCaptionAgent(func(context.Context, bridge.RoomID) error { dispatches++; return nil })
	c.mo = c.Join(bridge.JoinRequest{Name: "Chair", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
	c.mo.Says("/captions on")
	c.mo.Does(bridge.StopAgents{}, bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{id(c.mo)}}}})
	c.mo.Unread()
	equal(t, "dispatches in the group", dispatches, 2)
	c.mo.Does(bridge.CloseBreakouts{})
	c.mo.Unread()
	equal(t, "dispatches after the return", dispatches, 2)
}
