//go:build long && !race

package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/driver"
)

// visitor is a k3k client's identity. Each has its own loopback address, so that a ban affects no other.
type visitor struct {
	name     string
	address  byte
	signedIn bool // otherwise a guest with an attendance key
}

func (v visitor) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, v.address)}}).DialContext(ctx, network, addr)
}

func (v visitor) rest(n *node) k3k.REST {
	r := k3k.REST{Base: "http://" + n.ports.HTTP + "/k3k", HTTP: &http.Client{Transport: &http.Transport{DialContext: v.dial, DisableKeepAlives: true}}}
	if v.signedIn {
		r.Token = v.name
		n.t.do(v.name+" signs in", func(ctx context.Context) error { return r.Login(ctx, v.name) })
	}
	return r
}

var (
	eventOwner = visitor{"ann", 2, true}
	employee   = visitor{"eve", 3, true}
)

// moderatedRoom is a room with k3k clients.
type moderatedRoom struct {
	*testCluster
	k3k.Place
	id string // in the admin API
}

func (c *testCluster) createEvent(n *node) *moderatedRoom {
	r, owner := &moderatedRoom{testCluster: c}, eventOwner.rest(n)
	employee.rest(n)
	c.do("create an event", func(ctx context.Context) (err error) {
		if r.Place, err = owner.Meet(ctx, "Board", ""); err != nil {
			return err
		}
		return owner.Invite(ctx, r.Event, employee.name+"@development.example")
	})
	r.id = r.Room
	return r
}

type k3kClient struct {
	*k3k.Client
	room *moderatedRoom
	name string
}

func (r *moderatedRoom) tryJoin(ctx context.Context, n *node, v visitor) (*k3kClient, error) {
	path, body := "/start", map[string]any{"breakout_room": nil}
	if !v.signedIn {
		path, body["invite_code"], body["attendance_key"] = "/start_invited", r.Invite, "the browser key of "+v.name
	}
	var pass k3k.Pass
	if err := v.rest(n).Do(ctx, http.MethodPost, "/rooms/"+r.Room+path, body, &pass); err != nil {
		return nil, err
	}
	cfg := k3k.Config{
		URL: "ws://" + n.ports.HTTP + "/k3k/signaling", Dialer: &websocket.Dialer{NetDialContext: v.dial},
		Name: v.name, Protocol: k3k.LaterProtocol, Web: true,
	}
	c, err := k3k.Join(ctx, cfg, pass)
	if err != nil {
		return nil, err
	}
	r.Cleanup(c.Close)
	return &k3kClient{c, r, v.name}, nil
}

// join expects the response join_success or in_waiting_room.
func (r *moderatedRoom) join(n *node, v visitor, response string) (c *k3kClient) {
	r.Helper()
	r.do(v.name+" joins through "+n.name, func(ctx context.Context) (err error) {
		c, err = r.tryJoin(ctx, n, v)
		return err
	})
	c.await(response, "")
	return c
}

func (c *k3kClient) act(namespace, action string, fields map[string]any) {
	c.room.do(action, func(ctx context.Context) error { return c.Act(ctx, namespace, action, fields) })
}

func (c *k3kClient) await(name, text string) (found k3k.Message) {
	c.room.Helper()
	c.room.do(fmt.Sprint(c.name, " receives ", name, " ", text), func(ctx context.Context) (err error) {
		found, err = c.Wait(ctx, func(m k3k.Message) bool { return m.Name == name && strings.Contains(string(m.Raw), text) })
		return err
	})
	return found
}

func (c *k3kClient) leave() {
	c.Close()
	c.room.until(c.name+" has left", func() bool { return c.room.find(c.name).ID == "" })
}

// find returns the connected participant of that name.
func (r *moderatedRoom) find(name string) admin.Participant {
	var shown admin.Room
	r.until("the room responds", func() bool { return r.live()[0].call(http.MethodGet, "rooms/"+r.id, nil, &shown) == nil })
	if i := slices.IndexFunc(shown.Participants, func(p admin.Participant) bool { return p.Name == name && !p.Away }); i >= 0 {
		return shown.Participants[i]
	}
	return admin.Participant{}
}

func (r *moderatedRoom) ban(n *node, v visitor) {
	c := r.join(n, v, "join_success")
	n.do(http.MethodPost, "rooms/"+r.id+"/kick", map[string]any{"participant": r.find(v.name).ID, "ban": true})
	c.await(k3k.Disconnected, "")
}

// expectBanned joins from another address than that of the ban.
func (r *moderatedRoom) expectBanned(when string, all ...visitor) {
	r.Helper()
	for _, v := range all {
		v.address += 100
		for _, n := range r.live() {
			_, err := r.tryJoin(r.Context(), n, v)
			refusal, ok := errors.AsType[*k3k.Refusal](err)
			if !ok || refusal.Code != "banned_from_room" {
				r.Errorf("%s, the banned %s joins %s through %s: %v", when, v.name, r.id, n.name, err)
			}
		}
	}
}

// handOver drains a node until it runs no room. Its clients stay connected.
func (r *moderatedRoom) handOver(from *node) {
	from.do(http.MethodPost, "nodes/drain", admin.Drain{On: true})
	r.until(from.name+" has handed its rooms over", func() bool { return from.countRooms() == 0 })
	from.do(http.MethodPost, "nodes/drain", admin.Drain{})
	r.until("no node drains", func() bool {
		return !slices.ContainsFunc(append(r.nodes[0].list(), r.nodes[1].list()...), func(n admin.Node) bool { return n.State == "draining" })
	})
}

// countRooms includes unlisted rooms.
func (n *node) countRooms() (count int) {
	response, err := http.Get("http://" + n.ports.Admin + "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	_, value, _ := strings.Cut(string(text), "\ndragoman_rooms ")
	if _, err := fmt.Sscan(value, &count); err != nil {
		n.t.Fatal(err)
	}
	return count
}

// forEachOwner runs a test on a node of each release, in an event that runs on owner and has a moderator on each node.
func forEachOwner(t *testing.T, test func(r *moderatedRoom, owner, other *node, chairs []*k3kClient)) {
	for i, name := range []string{"previous", "current"} {
		t.Run(name+" owner", func(t *testing.T) {
			const patient = "DRAGOMAN_DRAIN_TIMEOUT=1h"
			c := newTestCluster(t)
			c.nodes = []*node{{t: c, name: "previous", binary: previousRelease, extra: []string{patient}}}
			c.nodes[0].start()
			c.add("current", patient)
			c.waitForCluster()
			owner, other := c.nodes[i], c.nodes[1-i]
			r := c.createEvent(owner)
			chairs := []*k3kClient{r.join(owner, eventOwner, "join_success")}
			r.handOver(other)
			chairs = append(chairs, r.join(other, visitor{name: "Deputy", address: 4}, "join_success"))
			chairs[0].act("control", "grant_moderator_role", map[string]any{"target": r.find("Deputy").ID})
			chairs[1].await("role_updated", "moderator")
			test(r, owner, other, chairs)
		})
	}
}

// TestPreviousReleaseKeepsDecisions makes decisions through both nodes, and hands the room over and back.
func TestPreviousReleaseKeepsDecisions(t *testing.T) {
	t.Parallel()
	forEachOwner(t, func(r *moderatedRoom, owner, other *node, chairs []*k3kClient) {
		troll, pupil, admitted := visitor{name: "Troll", address: 5}, visitor{name: "Pupil", address: 6}, visitor{name: "Admitted", address: 7}
		r.ban(owner, employee)
		r.ban(other, troll)
		sent := r.join(owner, pupil, "join_success")
		chairs[1].act("moderation", "send_to_waiting_room", map[string]any{"target": r.find(pupil.name).ID})
		sent.await("sent_to_waiting_room", "")
		sent.leave()
		chairs[0].act("polls", "start", map[string]any{"topic": "Lunch?", "live": true, "choices": []string{"soup", "salad"}, "duration": 3000})
		poll := chairs[1].await("started", "Lunch?").ID
		for i, from := range []*node{owner, other} {
			r.handOver(from)
			r.expectBanned("after a handover from "+from.name, employee, troll)
			for _, n := range r.nodes {
				r.join(n, pupil, "in_waiting_room").leave()
			}
			chairs[i].act("polls", "vote", map[string]any{"poll_id": poll, "choice_id": 1})
			for _, chair := range chairs {
				chair.await("live_update", fmt.Sprintf(`{"id":1,"count":%d}`, i+1))
			}
		}

		chairs[1].act("moderation", "enable_waiting_room", nil)
		chairs[0].await("waiting_room_enabled", "")
		guest := r.join(other, admitted, "in_waiting_room")
		chairs[0].act("moderation", "accept", map[string]any{"target": r.find(admitted.name).ID})
		guest.await("accepted", "")
		guest.act("control", "enter_room", nil)
		guest.await("join_success", "Lunch?")
		r.join(other, pupil, "in_waiting_room")
		for _, from := range []*node{owner, other} {
			r.handOver(from)
			r.join(from, visitor{name: "Stranger", address: 8}, "in_waiting_room").leave()
			guest.leave()
			guest = r.join(from, admitted, "join_success")
			if !r.find(pupil.name).Waiting {
				r.Errorf("the waiting guest has lost its place in the handover from %s", from.name)
			}
		}
	})
}

// TestPreviousReleaseDisablesMicrophones sets the rule through each node, and lifts it through the other after a handover.
func TestPreviousReleaseDisablesMicrophones(t *testing.T) {
	t.Parallel()
	forEachOwner(t, func(r *moderatedRoom, owner, other *node, chairs []*k3kClient) {
		var speakers []*person
		for _, n := range r.nodes {
			speakers = append(speakers, r.enterByLink(n, n, dialect(r.TB, "livekit"), r.id, "Speaker on "+n.name))
		}
		expectMicrophones := func(when string, live bool) {
			r.Helper()
			for _, p := range speakers {
				r.unmute(p, chairs[0])
				r.until(fmt.Sprintf("%s, %s is live: %t", when, p.Name, live), func() bool { return (p.audioState() == "live") == live })
			}
		}
		for i, from := range []*node{owner, other} {
			allowed := r.find(chairs[i].name).ID
			chairs[i].act("media", "moderator_enable_force_mute", map[string]any{"allow_list": []string{allowed}})
			chairs[1-i].await("force_mute_enabled", allowed)
			expectMicrophones("with the rule on "+from.name, false)
			r.handOver(from)
			expectMicrophones("after the handover from "+from.name, false)
			r.expectMicrophoneRule("enabled")
			chairs[1-i].act("media", "moderator_disable_force_mute", nil)
			chairs[i].await("force_mute_disabled", r.find(chairs[1-i].name).ID)
			r.expectMicrophoneRule("disabled")
			expectMicrophones("after lifting the rule that came from "+from.name, true)
		}
	})
}

// TestPreviousReleaseAndLimitedScreens limits the screens and stops the cameras of the previous release's clients.
func TestPreviousReleaseAndLimitedScreens(t *testing.T) {
	t.Parallel()
	forEachOwner(t, func(r *moderatedRoom, _, _ *node, chairs []*k3kClient) {
		previous, current := r.nodes[0], r.nodes[1]
		pupil := r.join(previous, employee, "join_success")
		r.enterByLink(previous, current, dialect(r.TB, "ahoy"), r.id, "Legacy").audioState()
		r.enterByLink(previous, current, dialect(r.TB, "livekit"), r.id, "Modern").audioState()
		host := dialect(r.TB, driver.Page).New(driver.Options{Addr: current.ports.HTTP, Name: "Host", Invite: r.Invite})
		r.Cleanup(host.Close)
		r.do("the host joins", func(ctx context.Context) error { return host.Join(ctx, r.id, bridge.Speaker) })
		chairs[0].await("joined", "Host")
		chairs[0].act("control", "grant_moderator_role", map[string]any{"target": r.find("Host").ID})
		r.until("the promotion", func() bool { return r.find("Host").Role == "moderator" })
		request := func(kind string, fields map[string]any) {
			r.do(kind, func(ctx context.Context) error { return host.(driver.Requester).Request(ctx, kind, fields) })
		}
		request("stopCamera", map[string]any{"target": r.find("Legacy").ID})
		request("stopCamera", map[string]any{"target": r.find("Modern").ID})
		request("limitScreens", map[string]any{"on": true})
		pupil.await("presenter_revoked", "")
		request("limitScreens", nil)
		pupil.await("presenter_granted", "")
	})
}

// unmute sends a request that the room may refuse, and waits for a later chat message of the same client.
func (r *moderatedRoom) unmute(p *person, witness *k3kClient) {
	r.do("mute", func(ctx context.Context) error { return p.Mute(ctx, true) })
	r.do("unmute", func(ctx context.Context) error { return p.Mute(ctx, false) })
	text := rand.Text()
	r.say(p, text)
	witness.await("message_sent", text)
}

func (r *moderatedRoom) expectMicrophoneRule(state string) {
	r.Helper()
	for _, n := range r.nodes {
		late := r.join(n, visitor{name: "Latecomer", address: 9}, "join_success")
		late.await("join_success", `"force_mute":{"type":"`+state+`"`)
		late.leave()
	}
}

// TestPreviousReleaseLosesNoBan rolls a node back and upgrades it again, with meetings under each release.
func TestPreviousReleaseLosesNoBan(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	file := filepath.Join(c.dir, "rooms.yaml")
	if err := os.WriteFile(file, []byte("rooms:\n  - name: board\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := c.add("only", "DRAGOMAN_CONFIG="+file)
	configured := &moderatedRoom{testCluster: c, id: "board"}
	c.do("find the configured room", func(ctx context.Context) (err error) {
		configured.Place, err = eventOwner.rest(n).Named(ctx, configured.id)
		return err
	})
	rooms := []*moderatedRoom{configured, c.createEvent(n), c.createEvent(n)}
	endMeetings := func(rooms ...*moderatedRoom) {
		for _, r := range rooms {
			n.do(http.MethodDelete, "rooms/"+r.id, nil)
		}
	}
	restart := func(binary string) {
		n.signal(syscall.SIGTERM)
		<-n.cmd.Exited
		n.binary = binary
		n.start()
	}
	first, second := visitor{name: "First", address: 5}, visitor{name: "Second", address: 6}
	for _, r := range rooms {
		r.join(n, eventOwner, "join_success")
		r.ban(n, employee)
		r.ban(n, first)
	}
	endMeetings(rooms[1]) // the others continue

	restart(previousRelease)
	for _, r := range rooms {
		r.join(n, eventOwner, "join_success")
		r.expectBanned("after the rollback", employee, first)
	}
	endMeetings(rooms...)
	for _, r := range rooms {
		r.join(n, eventOwner, "join_success")
		r.ban(n, second)
	}

	restart("")
	for _, when := range []string{"after the upgrade", "in the next meeting"} {
		for _, r := range rooms {
			r.join(n, visitor{name: "Innocent", address: 7}, "join_success")
			r.expectBanned(when, employee, first, second)
		}
		endMeetings(rooms...)
	}
}
