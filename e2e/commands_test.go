//go:build !race || long

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// commandCases has each chat command with a part of its reply, and then the same with an unknown argument.
var commandCases = []struct{ text, reply, unknown, hint string }{
	{"/consent no", "No recording is running. Recordings of this meeting will leave you out", "/consent I would rather not be recorded today", "not understood"},
	{"/captions off", "Captions are off", "/captions please", "Send /captions on"},
	{"/vote 5", `Your vote for "5" was counted`, "/vote 4", "not counted"},
	{"/broadcast 2 min", "Anna to all rooms: 2 ", "/broadcast", "Nothing was sent"},
}

// TestChatCommands has two clients of each dialect on different nodes. Anna sends the commands, and Ben must read none.
func TestChatCommands(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2, func(c *config.Config) { c.Recorder.FFmpeg = "" })
	for _, d := range driver.Clients() {
		if !d.NoChat {
			runMeeting(t, nodes[0], d.Name, d, d, func(m *meeting) {
				m.more, m.room = nodes, d.Name
				playChatCommands(m)
			})
		}
	}
}

func playChatCommands(m *meeting) {
	m.admin(http.MethodPost, "/api/v1/rooms", map[string]string{"id": m.room, "default_role": "moderator"}, nil)
	page, _ := driver.Lookup(driver.Page)
	m.a, m.b = m.joinAsModerator(m.pair[0], "Anna"), m.joinAsModerator(m.pair[0], "Ben")
	chair := m.joinAsModerator(page, "Chair")
	request := func(kind string, fields map[string]any) {
		m.must(chair.Driver.(driver.Requester).Request(m.ctx, kind, fields), "%s", kind)
	}
	startPoll := func() {
		request("startPoll", map[string]any{"text": "Points?", "choices": strings.Fields("1 2 3 5 8 13"), "seconds": 600})
		m.flushEvents(chair, m.a)
	}
	m.expectReply("", "/consent no.", "will leave you out") // before a poll, LiveKit clients get each other's packets
	request("openBreakouts", map[string]any{"groups": []any{map[string]any{"name": "Empty"}}})
	startPoll()
	m.sendCommandVariants()
	for _, text := range []string{"/roll 20", "I consent to the agenda", `\(3+4\)`} {
		m.must(m.a.Say(m.ctx, "", text), "say")
		m.saw(m.b, driver.Sight{What: driver.Said, Text: text})
	}

	k3k, _ := driver.Lookup("k3k") // its switch spares no moderator
	m.must(m.joinAsModerator(k3k, "Deputy").Driver.(interface{ DisableChat(context.Context) error }).DisableChat(m.ctx), "disable the chat")
	m.sendCommands()
	request("noChat", map[string]any{"on": false})

	m.admin(http.MethodPost, "/api/v1/recorder", admin.StartRecording{Room: m.room, AudioOnly: true}, nil)
	m.awaitRecording(node.Operator(m.node.Admin()), "active")
	m.flushEvents(chair, m.a)
	m.expectReply("", "/consent", "not understood. This meeting is being recorded without you")
	m.expectReply("", "/consent ja", "including you")
	m.expectReply("", "/consent nein", "recorded without you")

	request("openBreakouts", map[string]any{"groups": []any{map[string]any{"name": "Red", "assignments": []string{m.id("Anna"), m.id("Ben"), m.id("Chair")}}}})
	m.pollUntil("all have moved", func() bool { return m.countInGroups() == 3 })
	if m.pair[0].Name == "nkmedia" { // its subscription to the chat follows the move
		m.expectNotice(m.a, "You are now in the breakout room")
		m.expectNotice(m.b, "You are now in the breakout room")
	}
	startPoll()
	m.sendCommands()

	m.flushEvents(m.a, m.b)
	for _, text := range slices.Concat(m.readAll(m.b), m.readAll(chair)) {
		if strings.HasPrefix(text, "/") && text != "/roll 20" || strings.Contains(text, "Your vote") {
			m.Errorf("another client has read %q", text)
		}
	}
}

func (m *meeting) joinAsModerator(d driver.Dialect, name string) driver.Member {
	p := m.newMember(d, name)
	m.must(p.Join(m.ctx, m.room, bridge.Moderator), "%s joins", name)
	if d.JoinsByMedia {
		m.must(p.Publish(m.ctx, bridge.Camera), "%s publishes", name)
	}
	return p
}

// countInGroups returns the number of participants in breakout rooms.
func (m *meeting) countInGroups() int {
	var room admin.Room
	m.admin(http.MethodGet, m.path(), nil, &room)
	return len(slices.DeleteFunc(room.Participants, func(p admin.Participant) bool { return p.Group == "" }))
}

func (m *meeting) sendCommands() {
	for _, c := range commandCases {
		m.expectReply("", c.text, c.reply)
	}
}

func (m *meeting) sendCommandVariants() {
	for _, c := range commandCases {
		for _, text := range []string{c.text, strings.ToUpper(c.text), c.text + "."} {
			m.expectReply("", text, c.reply)
		}
		m.expectReply("", c.unknown, c.hint)
		if c.unknown == "/broadcast" { // a private text is never published
			c.reply = c.hint
		}
		if m.pair[0].PrivateChat {
			m.expectReply("Ben", c.text, c.reply)
		}
	}
}

// expectReply lets Anna send a message, and waits for a new text that contains want.
func (m *meeting) expectReply(to, text, want string) {
	m.Helper()
	before := len(m.readAll(m.a))
	m.must(m.a.Say(m.ctx, to, text), "send %q", text)
	m.pollUntil(fmt.Sprintf("%q gets the reply %q", text, want), func() bool {
		return strings.Contains(strings.Join(m.readAll(m.a)[before:], "\n"), want)
	})
}

func (m *meeting) readAll(p driver.Member) []string {
	texts, err := p.Driver.(driver.Reader).ReadAll(m.ctx)
	m.must(err, "read the chat of %s", p.Name)
	return texts
}

func (m *meeting) pollUntil(what string, holds func() bool) {
	m.Helper()
	m.do(what, func(ctx context.Context) error {
		for tick := time.Tick(10 * time.Millisecond); !holds() && ctx.Err() == nil; {
			<-tick
		}
		return ctx.Err()
	})
}

// Ahoy, NkMEDIA, Spreed and OpenTalk clients display nothing before they are admitted.
func TestMessageToWaitingRoom(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	page, _ := driver.Lookup(driver.Page)
	for _, name := range []string{"asn", "livekit", driver.Page} {
		d, _ := driver.Lookup(name)
		runMeeting(t, nodes[0], name, d, d, func(m *meeting) {
			m.more, m.room = nodes, "waiting-"+name
			chair := m.joinAsModerator(page, "Chair").Driver.(driver.Requester)
			m.must(chair.Request(m.ctx, "waitingRoom", map[string]any{"on": true}), "enable the waiting room")
			patient := m.newMember(d, "Patient")
			ctx, cancel := context.WithCancel(m.ctx)
			var joining sync.WaitGroup
			joining.Go(func() { // some of these block until the admission
				if patient.Join(ctx, m.room, bridge.NoRole) == nil && d.JoinsByMedia {
					_ = patient.Publish(ctx, bridge.Camera)
				}
			})
			defer joining.Wait()
			defer cancel()
			m.pollUntil("the patient waits", func() bool { return chair.Request(ctx, "messageWaiting", map[string]any{"text": "soon"}) == nil })
			m.pollUntil("the patient reads the message", func() bool {
				texts, _ := patient.Driver.(driver.Reader).ReadAll(ctx) // fails until the client is connected
				return slices.Contains(texts, "Chair to the waiting room: soon")
			})
		})
	}
}
