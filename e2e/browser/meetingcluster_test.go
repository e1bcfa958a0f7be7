//go:build long && !race

package browser

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	server "dragoman/cmd/serve"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// previousRelease is built by make test-long.
const previousRelease = "../../bin/dragoman-f81e182b"

// process is a node of a cluster, with the defaults of production.
type process struct {
	*os.Process
	server.Ports
	operator *ctl.Client
}

func await(t *testing.T, what string, met func() bool) {
	t.Helper()
	for ctx, tick := timeoutContext(t), time.Tick(50*time.Millisecond); !met(); <-tick {
		if ctx.Err() != nil {
			t.Fatal("timed out waiting until " + what)
		}
	}
}

// startProcesses starts a cluster with a node of each binary.
func startProcesses(t *testing.T, binaries ...string) []process {
	return startProcessesWith(t, "sqlite:"+t.TempDir()+"/db", "drain: {timeout: 1s, spread: 1s}", binaries...)
}

// startProcessesWith is startProcesses with a database and lines of configuration.
func startProcessesWith(t *testing.T, store, settings string, binaries ...string) (all []process) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "keys"), base64.StdEncoding.AppendEncode(nil, []byte(peerSecret[:32])), 0o600))
	key := rand.Text() + rand.Text()
	check(t, os.WriteFile(dir+"/config.yaml", []byte(settings+"\nadmin: {keys: [{name: test, key: "+key+"}]}\n"), 0o600))
	for i, binary := range binaries {
		cmd := exec.Command(binary, "serve", "--config="+dir+"/config.yaml")
		cmd.Env = []string{
			fmt.Sprint("DRAGOMAN_CLUSTER_NODE=n", i), "DRAGOMAN_CLUSTER_KEY_FILE=" + dir + "/keys", "DRAGOMAN_STORE_KEY=" + peerSecret,
			"DRAGOMAN_STORE_URL=" + store,
		}
		for _, key := range []string{"HTTP_LISTEN", "ADMIN_LISTEN", "MEDIA_UDP", "MEDIA_TCP", "CLUSTER_BIND", "CLUSTER_LINK_LISTEN"} {
			cmd.Env = append(cmd.Env, "DRAGOMAN_"+key+"=127.0.0.1:0")
		}
		if i > 0 {
			cmd.Env = append(cmd.Env, "DRAGOMAN_CLUSTER_SEEDS="+all[0].Gossip)
		}
		started := node.Serve(t, cmd)
		p := process{Process: started.Process, Ports: started.Ports}
		p.operator = node.Operator("http://" + p.Admin)
		p.operator.Key = bridge.Secret(key)
		all = append(all, p)
	}
	for _, p := range all {
		await(t, "the nodes form a cluster", func() bool {
			nodes, err := p.operator.Nodes(t.Context())
			check(t, err)
			return len(nodes) == len(all) && !slices.ContainsFunc(nodes, func(n admin.Node) bool { return !n.Answers })
		})
	}
	return all
}

// createOwnRoom creates rooms with a waiting room until one runs on this node.
func (p process) createOwnRoom(t *testing.T) (room string) {
	await(t, "the node owns a room", func() bool {
		room = bridge.NewUUID().String()[:8]
		check(t, p.operator.Do(t.Context(), "POST", "/api/v1/rooms", map[string]any{"id": room, "password": "unknown to guests", "waiting_room": true}, nil))
		nodes, err := p.operator.Nodes(t.Context())
		check(t, err)
		return slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Self && slices.Contains(n.Rooms, room) })
	})
	return room
}

// followAt opens a new link to a room at an address.
func followAt(t *testing.T, operator *ctl.Client, addr, room, name string, moderator bool) *guest {
	link, err := operator.Link(t.Context(), room, admin.LinkRequest{Moderator: moderator})
	check(t, err)
	return openLink(t, &chromium, withSmallVideo("http://"+addr+"/?room="+room+"#key="+link.Key), name, "lobby")
}

// TestMeetingViewInCluster has the host and a guest on different nodes, and takes the room's owner away.
func TestMeetingViewInCluster(t *testing.T) {
	t.Parallel()
	current := node.Binary(t)
	for name, c := range map[string]struct {
		owner   string
		guestAt int // 0 is the owner
		stop    syscall.Signal
	}{
		"crash": {current, 0, syscall.SIGKILL}, "drain": {current, 0, syscall.SIGTERM}, "upgrade": {previousRelease, 2, syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := startProcesses(t, c.owner, current, current)
			room, front := nodes[0].createOwnRoom(t), startBalancer(t, nodes[c.guestAt].HTTP)
			mona := followAt(t, nodes[1].operator, nodes[1].HTTP, room, "Mona", true).submitsForm()
			gus := followAt(t, nodes[1].operator, front.Addr().String(), room, "Gus", false).submitsForm()
			both := []*guest{mona, gus}
			mona.admits()
			mona.presses("#show-people", "")
			meet(both, both)
			talk(both)
			isMutedAndUnmutes(gus, mona)
			mona.presses("#lock", "")
			gus.shows("#locked", "")
			gus.presses("#hand", "")
			gus.sharesSlide()
			continues := func() {
				gus.waitFor(`!document.getElementById("status").textContent.includes("reconnect")`)
				together(both, "receives media again", func(g *guest) func(stats) error { return allMediaFlows(g, both) })
				mona.shows(".tile.main.seen", "Screen of Gus")
				mona.shows("#roster [role=img]", "hand raised")
				for _, g := range both {
					g.waitFor(`document.querySelectorAll(".tile").length === 3 && !` + visibleWith(".banner", ""))
				}
			}
			continues()

			front.setTarget(nodes[2].HTTP)
			check(t, nodes[0].Signal(c.stop))
			nodes[1].awaitNodes(t, 2)
			continues()
			mona.savePicture("failover")

			gus.goesOffline(front)
			front.setTarget(nodes[1].HTTP) // resumes the session of another node
			continues()
			gus.presses("#share", "")
			visitsBreakoutRoom(gus, mona)

			gus.goesOffline(front)
			mona.actsOn(gus, "Remove from the meeting")
			mona.waitForLeave(gus)
			front.setTarget(nodes[2].HTTP)
			gus.shows("#ended", "A moderator has removed you")
		})
	}
}

func (g *guest) goesOffline(front *failover) {
	g.Helper()
	front.setTarget("")
	front.cut()
	g.shows("#status", "reconnected automatically")
}

// TestRevokedWhileOffline checks a link to a room that also admits by name.
func TestRevokedWhileOffline(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	front := startBalancer(t, s.Ports().HTTP)
	_, err := s.operator.Create(t.Context(), admin.Spec{ID: "open", Keep: true})
	check(t, err)
	link, err := s.operator.Link(t.Context(), "open", admin.LinkRequest{})
	check(t, err)
	gus := openLink(t, &chromium, "http://"+front.Addr().String()+"/?audio=0&video=0&room=open#key="+link.Key, "Gus", "lobby")
	gus.submitsForm().waitJoined()
	gus.goesOffline(front)
	check(t, s.operator.RevokeLink(t.Context(), "open", link.Key))
	front.routeTo(s.Node)
	gus.shows("#ended", "Your link or invitation was revoked")
}
