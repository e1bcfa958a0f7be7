//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// These tests take a sending page through an absence in a cluster, in breakout rooms and in a federated room.

// meetingGap is a little longer than a room must be empty to end its meeting.
const meetingGap = 21 * time.Second

// An absentee is a sending page in its own browser, whose signalling passes through a load balancer.
type absentee struct {
	*guest
	place
	browser *shared
	front   *failover
}

// A place is a room, and the node through which a test reaches it.
type place struct {
	operator   *ctl.Client
	addr, room string
}

func (p process) placeOf(room string) place { return place{p.operator, p.HTTP, room} }

// createOpenRoom creates rooms until one runs on this node.
func (p process) createOpenRoom(t *testing.T) (room string) {
	await(t, "the node owns a room", func() bool {
		room = bridge.NewUUID().String()[:8]
		_, err := p.operator.Create(t.Context(), admin.Spec{ID: room, Keep: true})
		check(t, err)
		nodes, err := p.operator.Nodes(t.Context())
		check(t, err)
		return slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Self && slices.Contains(n.Rooms, room) })
	})
	return room
}

func (p place) join(t *testing.T, in *shared, addr, name, query string) *guest {
	t.Helper()
	link, err := p.operator.Link(t.Context(), p.room, admin.LinkRequest{})
	check(t, err)
	g := openLink(t, in, withSmallVideo("http://"+addr+"/?view=meeting&room="+p.room+query+"#key="+link.Key), name, "lobby")
	g.submitsForm().waitJoined()
	return g
}

func (p place) addViewer(t *testing.T, name string) *guest {
	t.Helper()
	return p.join(t, &chromium, p.addr, name, "&audio=0&video=0")
}

// addAbsentee joins Anna at an address, which may be that of another node.
func (p place) addAbsentee(t *testing.T, addr string) absentee {
	t.Helper()
	a := absentee{place: p, browser: ownBrowser(t, Chromium), front: startBalancer(t, addr)}
	a.guest = p.join(t, a.browser, a.front.Addr().String(), "Anna", "")
	return a
}

// openBreakoutRoom moves all participants to one breakout room.
func (p place) openBreakoutRoom(t *testing.T, all ...*guest) {
	t.Helper()
	_, err := p.operator.OpenBreakouts(t.Context(), p.room, admin.OpenBreakouts{Count: 1})
	check(t, err)
	for _, g := range all {
		g.shows("#breakout-toast", "You are in Room 1")
	}
}

func (a absentee) isListed() bool {
	state, _ := a.operator.Room(a.Context(), a.room) // an empty room may have stopped
	return slices.ContainsFunc(state.Participants, func(p admin.Participant) bool { return p.Name == a.name })
}

// sleeps freezes the browser until the node has removed the page, runs meanwhile, and wakes it five minutes later by its clock.
func (a absentee) sleeps(meanwhile func()) {
	a.Helper()
	a.advanceClock(5*time.Minute, 10*time.Second)
	signalTree(a.browser.browser.pid, syscall.SIGSTOP)
	defer signalTree(a.browser.browser.pid, syscall.SIGCONT)
	a.front.cut()
	await(a.T, "the node has removed the page", func() bool { return !a.isListed() })
	meanwhile()
}

// returns waits until the page has joined again, and reports whether it has turned its devices off.
func (a absentee) returns() (isOff bool) {
	a.Helper()
	await(a.T, "the page has joined again", a.isListed)
	a.waitFor(`!document.getElementById("status").textContent.includes("reconnect")`)
	return eval[bool](a.guest, "!!"+visibleWith("#absence-banner", ""))
}

func (a absentee) returnsSendingTo(viewer *guest) {
	a.Helper()
	if a.returns() {
		viewer.receivesNothingOf(a.guest)
		a.Fatal("the page has turned its devices off in its own meeting")
	}
	viewer.until("sees and hears Anna", mediaFlows(a.name))
}

func (a absentee) returnsSilentTo(viewer *guest) {
	a.Helper()
	a.returns()
	a.isSilentTo(viewer)
}

func (a absentee) isSilentTo(viewer *guest) {
	a.Helper()
	viewer.shows(".tile", a.name)
	<-time.After(3 * time.Second) // for a publication to connect
	viewer.receivesNothingOf(a.guest)
	if !eval[bool](a.guest, "!!"+visibleWith("#absence-banner", "")) {
		a.Error("the page shows no notice")
	}
}

// endsMeeting lets the last participant leave, and waits until the next join starts another meeting.
func (g *guest) endsMeeting() {
	g.run("window.lobby.leave()")
	<-time.After(meetingGap)
}

// TestSleepInCluster drains the room's owner during the sleep. The page returns to a node of either release.
func TestSleepInCluster(t *testing.T) {
	t.Parallel()
	current := node.Binary(t)
	for name, other := range map[string]string{"current": current, "previous": previousRelease} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startProcesses(t, other, current, other)
			here := nodes[1].placeOf(nodes[0].createOpenRoom(t))
			ben, anna := here.addViewer(t, "Ben"), here.addAbsentee(t, here.addr)
			ben.meets(anna.guest)
			anna.sleeps(func() {
				check(t, nodes[0].Signal(syscall.SIGTERM))
				nodes[1].awaitNodes(t, 2)
				anna.front.setTarget(nodes[2].HTTP)
			})
			sue := here.addViewer(t, "Sue")
			anna.returnsSendingTo(sue)

			anna.sleeps(func() {
				sue.run("window.lobby.leave()")
				ben.endsMeeting()
				sue = here.addViewer(t, "Tom")
			})
			anna.returnsSilentTo(sue)
		})
	}
}

func (p process) awaitNodes(t *testing.T, n int) {
	await(t, fmt.Sprint("the cluster has ", n, " nodes"), func() bool {
		nodes, _ := p.operator.Nodes(t.Context())
		return len(slices.DeleteFunc(nodes, func(o admin.Node) bool { return o.State == admin.NodeLost })) == n
	})
}

// TestLateJoinerDuringFailover crashes the node of all participants. A late joiner reaches the other node first.
func TestLateJoinerDuringFailover(t *testing.T) {
	t.Parallel()
	nodes := startProcesses(t, node.Binary(t), node.Binary(t))
	room := nodes[0].createOpenRoom(t)
	anna := nodes[1].placeOf(room).addAbsentee(t, nodes[0].HTTP)
	ben := nodes[0].placeOf(room).addViewer(t, "Ben")
	ben.meets(anna.guest)
	check(t, nodes[0].Kill())
	nodes[1].awaitNodes(t, 1)
	sue := anna.addViewer(t, "Sue")
	anna.front.setTarget(nodes[1].HTTP)
	anna.returnsSendingTo(sue)
}

// TestAbsenceInBreakoutRoom takes a page in a breakout room through an outage and through sleep.
func TestAbsenceInBreakoutRoom(t *testing.T) {
	t.Parallel()
	n := startProcesses(t, node.Binary(t))[0]
	here := n.placeOf(n.createOpenRoom(t))
	ben, anna := here.addViewer(t, "Ben"), here.addAbsentee(t, here.addr)
	here.openBreakoutRoom(t, ben, anna.guest)
	ben.meets(anna.guest)
	anna.goesOffline(anna.front)
	anna.front.setTarget(here.addr)
	anna.returnsSendingTo(ben)
	anna.sleeps(func() {})
	anna.returnsSendingTo(ben)

	var sue *guest
	anna.sleeps(func() {
		check(t, here.operator.CloseBreakouts(t.Context(), here.room))
		ben.endsMeeting()
		sue = here.addViewer(t, "Sue")
	})
	anna.returnsSilentTo(sue)
}

// TestSleepUntilAnotherMeetingsBreakouts finds the main room empty, because the next meeting is in its breakout rooms.
func TestSleepUntilAnotherMeetingsBreakouts(t *testing.T) {
	t.Parallel()
	n := startProcesses(t, node.Binary(t))[0]
	here := n.placeOf(n.createOpenRoom(t))
	ben, anna := here.addViewer(t, "Ben"), here.addAbsentee(t, here.addr)
	ben.meets(anna.guest)
	var sue *guest
	anna.sleeps(func() {
		ben.endsMeeting()
		sue = here.addViewer(t, "Sue")
		here.openBreakoutRoom(t, sue)
	})
	anna.returns()
	check(t, here.operator.CloseBreakouts(t.Context(), here.room))
	anna.isSilentTo(sue)
}

// serveFederated starts a node whose room r is federated with another node, and returns that room on both.
func serveFederated(t *testing.T) (local, remote place) {
	peer, _ := startFederatedSite(t, node.Options{Config: acceptPeers}, bridge.Settings{})
	dir, door := t.TempDir(), peerEndpoint(peer.Ports().HTTP)
	settings := fmt.Sprintf("cluster: {name: local}\nrooms: [{name: r}]\nlivekit: [{name: remote, url: %q, key: %s, secret: %q, rooms: [r]}]",
		door.URL, door.Key, door.Secret)
	check(t, os.WriteFile(dir+"/dragoman.yaml", []byte(settings), 0o600))
	cmd := exec.Command(node.Binary(t), "serve", "--dev", "--config", dir+"/dragoman.yaml")
	cmd.Env = append(node.FreePortEnv(), "DRAGOMAN_DATA_DIR="+dir)
	ports := node.Serve(t, cmd).Ports
	return place{node.Operator("http://" + ports.Admin), ports.HTTP, "r"}, place{node.Operator(peer.Admin()), peer.Ports().HTTP, "r"}
}

// TestSleepInFederatedRoom has the sleeper alone on one node, and all others on the federated one.
func TestSleepInFederatedRoom(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"same meeting", "next meeting", "same meeting at the peer", "next meeting at the peer"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			here, there := serveFederated(t)
			if strings.HasSuffix(name, "at the peer") {
				here, there = there, here
			}
			ben, anna := there.addViewer(t, "Ben"), here.addAbsentee(t, here.addr)
			ben.meets(anna.guest)
			var sue *guest
			isSame := strings.HasPrefix(name, "same")
			anna.sleeps(func() {
				if !isSame {
					ben.run("window.lobby.leave()")
				}
				<-time.After(2 * meetingGap) // the link between the nodes may outlast the last participant
				sue = there.addViewer(t, "Sue")
			})
			if isSame {
				anna.returnsSendingTo(sue)
			} else {
				anna.returnsSilentTo(sue)
			}
		})
	}
}

// TestWaitingOvernight wakes a waiting guest on the next day. The node responds only when the page has run for a while.
func TestWaitingOvernight(t *testing.T) {
	t.Parallel()
	n := startProcesses(t, node.Binary(t))[0]
	anna := followAt(t, n.operator, n.HTTP, n.createOwnRoom(t), "Anna", false).submitsForm()
	anna.shows("#admission", "")
	check(t, n.Signal(syscall.SIGSTOP)) // stands in for a network that drops packets
	defer n.Signal(syscall.SIGCONT)
	anna.advanceClock(14*time.Hour, time.Second)
	<-time.After(35 * time.Second) // until a ping has timed out
	check(t, n.Signal(syscall.SIGCONT))
	anna.shows("#problem", "more than 15 minutes")
}
