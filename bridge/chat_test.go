package bridge_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func say(text string) func(*scene) bridge.Command {
	return func(*scene) bridge.Command { return bridge.Say{ID: bridge.NewMessageID(), Text: text} }
}

// Public messages are numbered, including those that are no longer stored. Private messages have no number.
func TestMessageNumbers(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{KeepChat: 2}})
	ann, bob := r.Enter("Ann", bridge.Moderator), r.Enter("Bob", bridge.Speaker)
	ann.Says("1")
	bob.Does(bridge.Say{ID: bridge.NewMessageID(), To: id(ann), Text: "psst"})
	bob.Says("2")
	ann.Does(bridge.ClearChat{})
	bob.Says("3")
	for _, want := range []uint64{1, 0, 2, 3} {
		equal(t, "number", bridgetest.ExpectEvent[bridge.Said](ann, nil).Number, want)
	}
	chat := r.Service().At.Chat
	if len(chat) != 1 || chat[0].Number != 3 {
		t.Errorf("stored chat = %+v, want only message 3", chat)
	}
}

func TestSay(t *testing.T) {
	off := bridge.Spec{Settings: bridge.Settings{NoChat: true}}
	to := func(who string) func(*scene) bridge.Command {
		return func(c *scene) bridge.Command {
			return bridge.Say{ID: bridge.NewMessageID(), Text: "psst", To: id(c.memberNamed(who))}
		}
	}
	runCommandCases(t, []commandCase{
		{
			name: "to all", by: "lis", events: "Said", cmd: say("hi"),
			after: func(t *testing.T, c *scene) {
				s := bridgetest.ExpectEvent[bridge.Said](c.bob, nil)
				equal(t, "text", s.Text, "hi")
				equal(t, "from", s.From, id(c.lis))
				equal(t, "name", s.Name, "Lis")
			},
			except: map[string]string{"bob": ""},
		},
		{name: "to one", by: "lis", cmd: to("ann"), except: map[string]string{"lis": "Said", "ann": "Said"}},
		{name: "to oneself", by: "lis", cmd: to("lis"), except: map[string]string{"lis": "Said"}},
		{name: "to an unknown participant", by: "lis", want: bridge.NotFound, cmd: func(*scene) bridge.Command {
			return bridge.Say{ID: bridge.NewMessageID(), Text: "x", To: bridge.NewParticipantID()}
		}},
		{name: "nothing", by: "lis", want: bridge.BadRequest, cmd: say("")},
		{name: "invalid UTF-8", by: "lis", want: bridge.BadRequest, cmd: say("\xff")},
		{name: "too long", by: "lis", want: bridge.BadRequest, cmd: say(strings.Repeat("x", bridge.MaxText+1))},
		{name: "too long with attributes", by: "lis", want: bridge.BadRequest, cmd: func(*scene) bridge.Command {
			return bridge.Say{ID: bridge.NewMessageID(), Text: strings.Repeat("x", bridge.MaxText), Attrs: map[string]string{"a": ""}}
		}},
		{name: "without an id", by: "lis", want: bridge.BadRequest, cmd: func(*scene) bridge.Command { return bridge.Say{Text: "x"} }},
		{name: "to one and a group", by: "lis", want: bridge.BadRequest, cmd: func(c *scene) bridge.Command {
			return bridge.Say{ID: bridge.NewMessageID(), Text: "x", To: id(c.ann), Group: "g"}
		}},
		{name: "to a group of others", by: "lis", want: bridge.Forbidden, cmd: func(*scene) bridge.Command {
			return bridge.Say{ID: bridge.NewMessageID(), Text: "x", Group: "g"}
		}},
		{name: "switched off", spec: off, by: "lis", want: bridge.NotSupported, cmd: say("x")},
		{name: "typing while switched off", spec: off, by: "lis", want: bridge.NotSupported, cmd: func(*scene) bridge.Command {
			return bridge.Typing{On: true}
		}},
		{
			name: "not permitted", by: "lis", want: bridge.Forbidden, cmd: say("x"),
			before: func(c *scene) { c.mo.Does(bridge.Permit{Target: id(c.lis), Remove: bridge.Chatting}) },
		},
		{
			name: "not permitted in private", by: "lis", want: bridge.Forbidden, cmd: to("ann"),
			before: func(c *scene) { c.mo.Does(bridge.Permit{Target: id(c.lis), Remove: bridge.ChattingPrivately}) },
		},
		{
			name: "attributes alone", by: "lis", events: "Said",
			cmd: func(*scene) bridge.Command {
				return bridge.Say{ID: bridge.NewMessageID(), Attrs: map[string]string{"spreed/status": "typing"}}
			},
		},
		{
			name: "typing to all", by: "ann", events: "TypingNow", except: map[string]string{"ann": ""},
			cmd: func(*scene) bridge.Command { return bridge.Typing{On: true} },
		},
		{
			name: "typing to one", by: "ann", except: map[string]string{"bob": "TypingNow"},
			cmd: func(c *scene) bridge.Command { return bridge.Typing{To: id(c.bob), On: true} },
		},
		{name: "typing to an unknown participant", by: "ann", want: bridge.NotFound, cmd: func(*scene) bridge.Command {
			return bridge.Typing{To: bridge.NewParticipantID()}
		}},
		{name: "clear", by: "mo", events: "ChatCleared", cmd: func(*scene) bridge.Command { return bridge.ClearChat{} }},
		{name: "clear by a speaker", by: "ann", want: bridge.Forbidden, cmd: func(*scene) bridge.Command { return bridge.ClearChat{} }},
	})
}

func TestSeen(t *testing.T) {
	seen := func(scope func(*scene) string) func(*scene) bridge.Command {
		return func(c *scene) bridge.Command { return bridge.Seen{Scope: scope(c), At: time.Unix(1, 0)} }
	}
	text := func(s string) func(*scene) string { return func(*scene) string { return s } }
	runCommandCases(t, []commandCase{
		{name: "the room", by: "lis", events: "SeenBy", except: map[string]string{"lis": ""}, cmd: seen(text(""))},
		{
			name: "one", by: "lis", except: map[string]string{"bob": "SeenBy"},
			cmd: seen(func(c *scene) string { return id(c.bob).String() }),
		},
		{name: "an unknown participant", by: "lis", want: bridge.NotFound, cmd: seen(text(bridge.NewParticipantID().String()))},
		{name: "a group of others", by: "lis", want: bridge.NotFound, cmd: seen(text("g"))},
		{name: "a long name", by: "lis", want: bridge.BadRequest, cmd: seen(text(strings.Repeat("g", 300)))},
	})
}

func TestGroups(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{KeepChat: 10}})
	enter := func(name, groups string) *bridgetest.Member {
		return r.Join(bridge.JoinRequest{Name: name, Attrs: map[string]string{bridge.AttrGroups: groups}})
	}
	a, b, c := enter("a", "red\nblue"), enter("b", "blue"), enter("c", "bluer")
	a.Unread()
	b.Unread()
	a.Does(bridge.Say{ID: bridge.NewMessageID(), Group: "blue", Text: "us"})
	equal(t, "a", eventTypes(a), "Said")
	equal(t, "b", eventTypes(b), "Said")
	equal(t, "c", eventTypes(c), "")
	a.Does(bridge.Seen{Scope: "blue"})
	equal(t, "a", eventTypes(a), "")
	equal(t, "b", eventTypes(b), "SeenBy")
	equal(t, "c", eventTypes(c), "")
	expectCode(t, b.Try(bridge.Say{ID: bridge.NewMessageID(), Group: "red", Text: "x"}), bridge.Forbidden)
	equal(t, "kept", len(enter("d", "blue").At.Chat), 0)
}

// A private message to a client that cannot display it is refused. Otherwise the sender would assume that it was
// read.
func TestPrivateChatNeedsAReader(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	mute := c.Join(bridge.JoinRequest{Name: "Old", Shows: bridge.ShowsMute})
	expectCode(t, c.ann.Try(bridge.Say{ID: bridge.NewMessageID(), To: id(mute), Text: "x"}), bridge.NotSupported)
}

func TestDuplicateMessageIsDeliveredOnce(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	m := bridge.Say{ID: bridge.NewMessageID(), Text: "x"}
	c.ann.Does(m, m)
	equal(t, "bob", eventTypes(c.bob), "Said")
}

func TestStoredChat(t *testing.T) {
	c := newScene(t, bridge.Spec{Settings: bridge.Settings{KeepChat: 3}})
	for _, text := range []string{"1", "2", "3", "4"} {
		c.ann.Says(text)
	}
	c.ann.Does(bridge.Say{ID: bridge.NewMessageID(), To: id(c.bob), Text: "private"})
	text := func() (all string) {
		for _, s := range c.Join(bridge.JoinRequest{}).At.Chat {
			all += s.Text
		}
		return all
	}
	equal(t, "kept", text(), "234")
	c.mo.Does(bridge.ClearChat{})
	equal(t, "kept", text(), "")
	big := strings.Repeat("x", bridge.MaxText)
	c.mo.Does(bridge.Permit{Target: id(c.ann), Remove: 0})
	r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{KeepChat: bridge.MaxKeepChat}})
	a := r.Enter("a", bridge.Speaker)
	for range 30 {
		a.Says(big)
	}
	if n := len(r.Join(bridge.JoinRequest{}).At.Chat); n < 10 || n > 16 {
		t.Errorf("%d messages of %d bytes are stored, want 10 to 16", n, len(big))
	}
}

func TestSend(t *testing.T) {
	send := func(topic string, size int) func(*scene) bridge.Command {
		return func(*scene) bridge.Command { return bridge.Send{Topic: topic, Data: make([]byte, size)} }
	}
	runCommandCases(t, []commandCase{
		{name: "to all", by: "ann", events: "Data", except: map[string]string{"ann": ""}, cmd: send("k3k/x", 1)},
		{
			name: "to one", by: "ann", except: map[string]string{"bob": "Data"},
			cmd: func(c *scene) bridge.Command { return bridge.Send{To: id(c.bob), Topic: "k3k/x"} },
		},
		{name: "no topic", by: "ann", want: bridge.BadRequest, cmd: send("", 1)},
		{name: "too long", by: "ann", want: bridge.BadRequest, cmd: send("x", bridge.MaxText+1)},
		{name: "to an unknown participant", by: "ann", want: bridge.NotFound, cmd: func(*scene) bridge.Command {
			return bridge.Send{To: bridge.NewParticipantID(), Topic: "x"}
		}},
		{
			name: "not permitted", by: "ann", want: bridge.Forbidden, cmd: send("x", 1),
			before: func(c *scene) { c.mo.Does(bridge.Permit{Target: id(c.ann), Remove: bridge.SendingData}) },
		},
	})
}

// A broadcast with a dialect's own topic reaches only that dialect's clients. Services receive all broadcasts and
// can be addressed by id.
func TestSendWithinADialect(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	s1 := c.Join(bridge.JoinRequest{Name: "s1", Dialect: "spreed"})
	s2 := c.Join(bridge.JoinRequest{Name: "s2", Dialect: "spreed"})
	program := c.Service()
	c.drainAll()
	s1.Unread()
	s1.Does(bridge.Send{Topic: "spreed/contact"})
	equal(t, "s2", eventTypes(s2), "Data")
	equal(t, "program", eventTypes(program), "Data")
	equal(t, "bob", eventTypes(c.bob), "")
	s1.Does(bridge.Send{Topic: "poll/vote"})
	equal(t, "bob", eventTypes(c.bob), "Data")
	s1.Does(bridge.Send{Topic: "spreed/call", To: id(program)})
	program.View.Hidden = nil
	d := bridgetest.ExpectEvent(program, func(d bridge.Data) bool { return d.Topic == "spreed/call" })
	equal(t, "from", d.From, id(s1))
	program.Does(bridge.Send{Topic: "spreed/answer", To: d.From})
	s1.View.Hidden = func(who bridge.ParticipantID) bool { return who == id(program) }
	equal(t, "s1", eventTypes(s1), "Data")
}

func TestDocuments(t *testing.T) {
	put := func(key, value string, version uint64) func(*scene) bridge.Command {
		return func(*scene) bridge.Command {
			return bridge.PutDoc{Key: key, Value: []byte(value), IfVersion: version}
		}
	}
	there := func(c *scene) { c.ann.Does(put("k3k/poll", "1", 0)(c)) }
	full := func(c *scene) {
		c.ann.Does(put("big", strings.Repeat("x", bridge.MaxDocs-len("big")), 0)(c))
	}
	doc := func(value string, version uint64) func(*testing.T, *scene) {
		return func(t *testing.T, c *scene) {
			t.Helper()
			e := bridgetest.ExpectEvent[bridge.DocChanged](c.bob, nil)
			equal(t, "value", string(e.Doc.Value), value)
			equal(t, "version", e.Doc.Version, version)
			equal(t, "owner", e.Doc.Owner, id(c.ann))
		}
	}
	seen := map[string]string{"bob": ""}
	runCommandCases(t, []commandCase{
		{name: "new", by: "ann", events: "DocChanged", except: seen, cmd: put("k3k/poll", "1", 0), after: doc("1", 1)},
		{name: "new with AnyVersion", by: "ann", events: "DocChanged", cmd: put("k3k/poll", "1", bridge.AnyVersion)},
		{name: "not new", by: "ann", want: bridge.Exists, before: there, cmd: put("k3k/poll", "2", 0)},
		{name: "next", by: "lis", events: "DocChanged", except: seen, before: there, cmd: put("k3k/poll", "2", 1), after: doc("2", 2)},
		{name: "any", by: "lis", events: "DocChanged", except: seen, before: there, cmd: put("k3k/poll", "2", bridge.AnyVersion), after: doc("2", 2)},
		{name: "outdated", by: "lis", want: bridge.Exists, before: there, cmd: put("k3k/poll", "2", 7)},
		{name: "version of a missing document", by: "lis", want: bridge.Exists, cmd: put("k3k/poll", "2", 1)},
		{name: "removed", by: "lis", events: "DocChanged", except: seen, before: there, cmd: put("k3k/poll", "", 1), after: doc("", 2)},
		{name: "nothing to remove", by: "lis", want: bridge.NotFound, cmd: put("k3k/poll", "", bridge.AnyVersion)},
		{name: "no name", by: "lis", want: bridge.BadRequest, cmd: put("", "1", 0)},
		{name: "too long", by: "lis", want: bridge.BadRequest, cmd: put("k", strings.Repeat("x", bridge.MaxDocs), 0)},
		{name: "total size too large", by: "lis", want: bridge.BadRequest, before: full, cmd: put("k", "x", 0)},
		{name: "replaced when full", by: "ann", events: "DocChanged", before: full, cmd: put("big", "x", 1)},
		{name: "removed when full", by: "ann", events: "DocChanged", before: full, cmd: put("big", "", 1)},
		{
			name: "not permitted", by: "lis", want: bridge.Forbidden, cmd: put("k", "x", 0),
			before: func(c *scene) { c.mo.Does(bridge.Permit{Target: id(c.lis), Remove: bridge.SendingData}) },
		},
		{
			name: "owner without SendingData", by: "ann", events: "DocChanged", cmd: put("k3k/poll", "2", 1),
			before: func(c *scene) {
				there(c)
				c.mo.Does(bridge.Permit{Target: id(c.ann), Remove: bridge.SendingData})
			},
		},
		{
			name: "too many", by: "ann", want: bridge.TooMany, cmd: put("last", "x", 0),
			before: func(c *scene) {
				for i := range 1024 {
					c.ann.Does(put(strings.Repeat("k", i%200+1)+string(rune('a'+i/200)), "x", 0)(c))
					c.drainAll()
				}
			},
		},
	})
}

func TestDocumentsAreInTheSnapshot(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	for _, key := range []string{"b", "a", "c"} {
		c.ann.Does(bridge.PutDoc{Key: key, Value: []byte(key)})
	}
	c.ann.Does(bridge.PutDoc{Key: "c", IfVersion: 1})
	have := map[string]string{}
	for _, d := range c.Join(bridge.JoinRequest{}).At.Docs {
		have[d.Key] = string(d.Value)
	}
	if want := map[string]string{"a": "a", "b": "b"}; !maps.Equal(have, want) {
		t.Errorf("documents are %v, want %v", have, want)
	}
}
