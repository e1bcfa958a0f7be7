//go:build clients

package clients

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	k3kserver "dragoman/dialects/k3k"
	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/browser"
	"dragoman/e2e/node"
)

const (
	hostName = "Olivia"
	// quietTime is the wait for an event that must not occur. It exceeds OpenTalk's retry interval and enter_after.
	quietTime = 8 * time.Second
)

// returnMeeting has one page, and a scripted k3k client without media.
type returnMeeting struct {
	*site
	guest   *page
	guestID string // as the host knows it
	host    *k3k.Client
	pass    k3k.Pass // the host's
}

// TestReturns checks what a page displays after a lost connection, the waiting room or a breakout room.
func TestReturns(t *testing.T) {
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.kind != "spreed" && c.openTalk2() == "" })
	if len(clients) < 2 || *recordDir != "" {
		t.Skip("NOT TESTED: needs Spreed and OpenTalk 2.x, and no -record")
	}
	setUpNetwork(t)
	spreed, openTalk, view := clients[0], clients[1], lobbyClient("")
	run := func(name string, scenario func(*returnMeeting), pages ...client) {
		for _, c := range pages {
			t.Run(c.kind+" "+name, func(t *testing.T) { scenario(startReturnMeeting(t, clients, c)) })
		}
	}
	for _, loss := range []string{"stall", "reset", "other node"} {
		run("chat "+loss, func(m *returnMeeting) { m.missChat(loss) }, spreed, openTalk, view)
	}
	run("chat restart", (*returnMeeting).restartNodes, spreed)
	run("chat same sender", (*returnMeeting).repeatSender, spreed)
	run("name", (*returnMeeting).keepName, spreed)
	run("kick", (*returnMeeting).missKick, spreed, openTalk)
	run("waiting room", (*returnMeeting).waitAgain, spreed, openTalk)
	run("enter now", (*returnMeeting).enterByClick, openTalk)
	run("group closed", (*returnMeeting).missGroupsEnd, openTalk)
	run("group replaced", (*returnMeeting).missNewGroups, openTalk)
	run("group countdown", (*returnMeeting).resetInCountdown, openTalk)
	run("group link", (*returnMeeting).reopenLink, openTalk)
	run("group reload", (*returnMeeting).reloadInCountdown, openTalk)
	run("consent", (*returnMeeting).keepConsent, spreed, openTalk)
}

// startReturnMeeting joins the host and a page. The vendors' pages meet in an event, which stores its chat.
// The meeting view meets in a room that stores none.
func startReturnMeeting(t *testing.T, clients []client, c client) *returnMeeting {
	t.Setenv("DRAGOMAN_RECORDER_DIR", t.TempDir())
	if c.kind == "lobby" {
		clients = nil
	}
	m := &returnMeeting{site: startSite(t, clients)}
	m.joinHost("")
	if c.kind == "lobby" {
		link, err := node.Operator("http://"+loopback(adminPort)).Link(t.Context(), m.room, admin.LinkRequest{})
		m.must(err)
		c = lobbyClient(link.Key)
	}
	m.guest = m.addPage(c)
	m.must(m.guest.tab.Preload("probe.muted = true"))
	m.must(m.guest.tab.Show(t.Context(), browser.Screen{Width: 1000, Height: 800}))
	m.joinGuest()
	m.await("join", m.listsHost)
	return m
}

// joinHost connects the host to a breakout room, or to the main room if group is empty.
func (m *returnMeeting) joinHost(group string) {
	if m.host != nil {
		_ = m.host.Leave(m.Context()) // a restart has closed the connection already
	}
	base := m.nodes[0].addr() + "/k3k"
	rest := k3k.REST{Base: "http://" + base, Token: "olivia"}
	var err error
	switch {
	case m.values["event"] == "":
		m.pass, err = k3k.REST{Base: rest.Base}.StartInvited(m.Context(), k3kserver.InviteUUID(bridge.RoomID(m.room)), "", "")
	case group == "":
		m.pass, err = rest.Start(m.Context(), m.room, m.pass.Resumption)
	default:
		m.pass, err = rest.StartIn(m.Context(), m.room, group, m.pass.Resumption)
	}
	m.must(err)
	cfg := k3k.Config{URL: "ws://" + base + "/signaling", Name: hostName, Protocol: k3k.LaterProtocol, Web: true, LiveKit: true}
	m.host, err = k3k.Join(m.Context(), cfg, m.pass)
	m.must(err)
	m.Cleanup(m.host.Close)
}

func (m *returnMeeting) joinGuest() {
	m.guest.join()
	m.await("guest in the host's list", func() bool {
		people, err := m.host.People(m.Context())
		m.must(err)
		for _, p := range people {
			if p.Control.Name == m.guest.name && p.Control.LeftAt == nil {
				m.guestID = p.ID
				return true
			}
		}
		return false
	})
}

// findGuest returns the guest as the admin API shows it, or the zero value.
func (m *returnMeeting) findGuest() admin.Participant {
	var room admin.Room
	m.must(m.nodes[0].callAdmin(http.MethodGet, "rooms/"+m.room, nil, &room))
	for _, p := range room.Participants {
		if p.Name == m.guest.name {
			return p
		}
	}
	return admin.Participant{}
}

func (m *returnMeeting) isGuestInMainRoom() bool {
	p := m.findGuest()
	return p.ID != "" && !p.Waiting && !p.Away && p.Group == ""
}

// count returns how often a text occurs in the strings that a method of the page's adapter returns.
func (m *returnMeeting) count(method, text string) int {
	lines, err := eval[[]string](m.guest, "probe.adapter."+method+"()")
	m.must(err)
	return strings.Count(strings.Join(lines, "\n"), text)
}

func (m *returnMeeting) listsHost() bool { return m.count("people", hostName) == 1 }

func (m *returnMeeting) displays(text string) bool {
	found, err := eval[bool](m.guest, fmt.Sprintf("document.body.textContent.includes(%q)", text))
	m.must(err)
	return found
}

func (m *returnMeeting) moderateGuest(action string) {
	m.must(m.host.Act(m.Context(), "moderation", action, map[string]any{"target": m.guestID}))
}

func (m *returnMeeting) readHostLog() []k3k.Message {
	log, err := m.host.Log(m.Context())
	m.must(err)
	return log
}

// say sends a line of the host, and waits for its confirmation. An empty recipient means the room.
func (m *returnMeeting) say(to, text string) {
	ctx, cancel := context.WithTimeout(m.Context(), *patience)
	defer cancel()
	m.must(m.host.Say(ctx, to, text))
	_, err := m.host.Wait(ctx, func(x k3k.Message) bool { return x.Content == text })
	m.must(err)
}

// deliver sends a public line, and waits until the page displays it.
func (m *returnMeeting) deliver(text string) {
	m.say("", text)
	if !poll(func() bool { return m.count("chat", text) > 0 }) {
		m.Errorf("the page does not display %q", text)
	}
	m.savePages(text)
}

// reconnect ends an outage, and waits until the page is back and has sent its delayed messages.
func (m *returnMeeting) reconnect() {
	sockets := m.guest.sockets.Load()
	m.guest.upstream.restore()
	m.await("new WebSocket", func() bool { return m.guest.sockets.Load() > sockets })
	<-time.After(quietTime)
	m.await("return", m.listsHost)
}

func (m *returnMeeting) expectOnce(lines ...string) {
	m.Helper()
	for _, line := range lines {
		if n := m.count("chat", line); n != 1 {
			m.Errorf("the page displays %q %d times, want once", line, n)
		}
	}
}

func (m *returnMeeting) missChat(loss string) {
	m.deliver("earlier line")
	if loss == "reset" {
		m.guest.upstream.reset()
	} else {
		m.guest.upstream.stall()
		m.say(m.guestID, "private line")
	}
	if loss == "other node" {
		m.guest.node.Store(1)
	}
	m.say("", "missed line")
	<-time.After(3 * time.Second)
	m.reconnect()
	m.deliver("later line")
	m.expectOnce("earlier line", "missed line", "later line")
	if loss != "reset" {
		m.await("private line", func() bool { return m.count("privateChat", "private line") == 1 })
	}
}

func (m *returnMeeting) restartNodes() {
	m.deliver("earlier line")
	m.guest.call("say", "own line") // with a single sender, Spreed's page would drop the repeated lines
	m.await("own line", func() bool { return m.count("chat", "own line") > 0 })
	m.guest.upstream.down.Store(true)
	m.nodes[1].stop(syscall.SIGTERM)
	m.nodes[0].stop(syscall.SIGTERM)
	m.nodes[0].start()
	m.joinHost("")
	m.say("", "missed line")
	m.reconnect()
	m.deliver("later line")
	m.expectOnce("earlier line", "missed line", "later line")

	m.joinGuest()
	m.deliver("line after a reload")
	m.expectOnce("earlier line", "missed line", "later line")
}

// repeatSender checks the page's own lines and the server's notices. After a reconnection, Spreed's page drops the lines
// of the last sender until it has displayed a line of another one.
func (m *returnMeeting) repeatSender() {
	for _, c := range []struct{ input, line string }{{"own line", "own line"}, {"/consent", "No recording is running"}} {
		m.guest.call("say", c.input)
		m.await("first "+c.line, func() bool { return m.count("chat", c.line) == 1 })
		m.guest.upstream.stall()
		m.reconnect()
		m.guest.call("say", c.input)
		if !poll(func() bool { return m.count("chat", c.line) == 2 }) {
			m.Errorf("the page does not display %q after the reconnection", c.line)
		}
		m.savePages("second " + c.line)
	}
}

func (m *returnMeeting) keepName() {
	m.stallUnnoticed()
	m.guest.name = "Mrs Lee"
	m.must(m.host.Act(m.Context(), "moderation", "change_display_name", map[string]any{"target": m.guestID, "new_name": m.guest.name}))
	m.await("moderator's rename", m.isGuestInMainRoom)
	m.stallUnnoticed()
	m.guest.name = "Annie"
	m.guest.call("rename", m.guest.name)
	m.await("own rename", m.isGuestInMainRoom)
}

// stallUnnoticed checks that the host sees neither a departure nor another name during a resumption.
func (m *returnMeeting) stallUnnoticed() {
	earlier := len(m.readHostLog())
	m.guest.upstream.stall()
	m.reconnect()
	for _, x := range m.readHostLog()[earlier:] {
		isAboutGuest := x.Namespace == "control" && x.ID == m.guestID
		if isAboutGuest && !strings.Contains(string(x.Raw), m.guest.name) {
			m.Errorf("while %s resumed, the host received %s", m.guest.name, x.Raw)
		}
	}
}

func (m *returnMeeting) missKick() {
	m.guest.upstream.stall()
	m.moderateGuest("kick")
	m.await("kick", func() bool { return m.findGuest().ID == "" })
	m.must(m.host.Act(m.Context(), "moderation", "disable_waiting_room", nil)) // the kick has enabled it
	m.say("", "line after the kick")
	m.guest.upstream.restore()
	m.await("notice of the kick", func() bool { return m.displays("removed") || m.isGuestInMainRoom() })
	<-time.After(quietTime)
	m.savePages("kicked")
	if m.findGuest().ID != "" || m.displays("line after the kick") {
		m.Fatal("the reconnection has undone the kick")
	}
	m.joinGuest()
	m.await("manual join", m.listsHost)
}

func (m *returnMeeting) waitAgain() {
	m.deliver("earlier line")
	for i := range 2 {
		m.moderateGuest("send_to_waiting_room")
		m.await("waiting room", func() bool { return m.findGuest().Waiting && !m.listsHost() })
		m.moderateGuest("accept")
		m.await("admission", func() bool { return m.isGuestInMainRoom() && m.listsHost() })
		if m.guest.kind == "spreed" {
			m.await("call", func() bool { return m.count("calls", hostName) == 1 && len(m.findGuest().Streams) == 1 })
		}
		m.deliver(fmt.Sprint("line after admission ", i+1))
		m.expectOnce("earlier line")
	}
}

func (m *returnMeeting) enterByClick() {
	m.moderateGuest("send_to_waiting_room")
	m.guest.call("shows", "Join meeting automatically")
	m.guest.call("click", "input[type=checkbox]:checked")
	m.moderateGuest("accept")
	m.guest.call("shows", "Enter now")
	<-time.After(quietTime)
	m.savePages("admitted")
	if m.listsHost() {
		m.Fatal("the page has entered without a click")
	}
	m.guest.choose("Enter now")
	m.await("entry", func() bool { return m.isGuestInMainRoom() && m.listsHost() })
}
