//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestK3kConcurrentJoins joins five clients concurrently and checks that each receives all media. These clients
// resolve all their waiters with the first message of a type (dialects/k3k/PROTOCOL.md 13.1).
func TestK3kConcurrentJoins(t *testing.T) {
	t.Parallel()
	k3k, ok := driver.Lookup("k3k")
	if !ok {
		t.Fatal("there is no driver for k3k")
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	m := &meeting{T: t, home: t, ctx: ctx, node: node.Start(t, node.Options{}), room: "all at once"}
	var people []driver.Member
	for i := range 5 {
		people = append(people, m.newMember(k3k, fmt.Sprintf("Anna %d", i), func(o *driver.Options) { o.Habit = "mustang" }))
	}
	var wg sync.WaitGroup
	errs := make([]error, len(people))
	begin := time.Now()
	for i, p := range people {
		wg.Go(func() {
			errs[i] = p.Join(ctx, m.room, bridge.NoRole)
			if errs[i] == nil {
				errs[i] = p.Publish(ctx, bridge.Camera)
			}
		})
	}
	wg.Wait()
	m.must(errors.Join(errs...), "join and publish")
	m.waitForMedia(people, people)
	t.Logf("five clients joined, published and received each other after %s", time.Since(begin).Round(time.Millisecond))
}

// k3kRoom is a room created by a user who logged in at a real OIDC issuer.
type k3kRoom struct {
	*testing.T
	ctx   context.Context
	base  string
	owner client.REST // Ann's client
	other client.REST // Ben's client; he also has an account
	guest client.REST
	at    client.Place
}

// newK3kRoom starts an OIDC issuer and a node that trusts it, and creates a room as Ann.
func newK3kRoom(t *testing.T) *k3kRoom {
	t.Helper()
	issuer, err := oidctest.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := issuer.Stop(); err != nil {
			t.Error(err)
		}
	})
	issuer.Add(oidctest.User{
		Name: "ben", Password: "ben's word", Subject: "77aa-ben", Mail: "ben@example.org", Given: "Ben", Family: "Oh", Groups: []string{},
	})
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.OIDC.Issuer, c.OIDC.ClientIDs = issuer.URL(), []string{oidctest.Mustang}
	}})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	addr, path := n.Place("k3k")
	r := &k3kRoom{T: t, ctx: ctx, base: addr + path}
	r.guest = r.rest("")
	r.owner, r.other = r.login(issuer, "ann", "ann's word"), r.login(issuer, "ben", "ben's word")
	r.at, err = r.owner.Meet(ctx, "a meeting", "hush")
	r.must(err, "create a meeting")
	return r
}

func (r *k3kRoom) rest(token string) client.REST {
	return client.REST{
		Base: "http://" + r.base, Token: token,
		HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
	}
}

// login logs in like the Mustang client: with a password at the issuer, then with the resulting ID token.
func (r *k3kRoom) login(issuer *oidctest.Issuer, name, password string) client.REST {
	r.Helper()
	tokens, err := issuer.Client(oidctest.Mustang).Password(r.ctx, name, password)
	r.must(err, "%s logs in at the issuer", name)
	r.must(r.rest("").Login(r.ctx, tokens.ID), "%s logs in", name)
	return r.rest(tokens.Access)
}

func (r *k3kRoom) must(err error, format string, args ...any) {
	r.Helper()
	if err != nil {
		r.Fatalf("%s: %v", fmt.Sprintf(format, args...), err)
	}
}

func (r *k3kRoom) enter(name string, p client.Pass, err error) *client.Client {
	r.Helper()
	r.must(err, "%s has a ticket", name)
	c, err := client.Join(r.ctx, client.Config{URL: "ws://" + r.base + "/signalling", Name: name, Web: true}, p)
	r.must(err, "%s joins", name)
	r.Cleanup(c.Close)
	return c
}

// waitForMessage waits for a message with a name and, unless about is empty, a participant ID.
func (r *k3kRoom) waitForMessage(c *client.Client, name string, about string) client.Message {
	r.Helper()
	m, err := c.Wait(r.ctx, func(m client.Message) bool { return m.Name == name && (about == "" || m.ID == about) })
	r.must(err, "wait for %s about %q", name, about)
	return m
}

// TestK3kOwnedRoom covers a logged-in owner, a guest with an invite and the password, the waiting room, a kick, a
// ban, and a dropped connection that is resumed.
func TestK3kOwnedRoom(t *testing.T) {
	t.Parallel()
	r := newK3kRoom(t)
	refused := func(what string, err error, status int, code string) {
		t.Helper()
		if e, ok := errors.AsType[*client.Refusal](err); !ok || e.Status != status || e.Code != code {
			t.Errorf("%s: %v, want %d %s", what, err, status, code)
		}
	}
	_, err := r.rest("not a token").Start(r.ctx, r.at.Room, "")
	refused("an invalid token", err, http.StatusUnauthorized, "unauthorized")
	_, err = r.guest.StartInvited(r.ctx, r.at.Invite, "wrong", "")
	refused("a wrong password", err, http.StatusUnauthorized, "wrong_room_password")

	pass, err := r.owner.Start(r.ctx, r.at.Room, "")
	owner := r.enter("Ann", pass, err)
	self, err := owner.Self(r.ctx)
	if err != nil || self.Control.Role != "moderator" {
		t.Fatalf("the owner is %+v, %v", self, err)
	}
	r.must(owner.Act(r.ctx, "moderation", "enable_waiting_room", nil), "waiting room")
	r.waitForMessage(owner, "waiting_room_enabled", "")

	// A guest waits, is admitted and becomes visible.
	pass, err = r.guest.StartInvited(r.ctx, r.at.Invite, "hush", "")
	guest := r.enter("Gus", pass, err)
	id := r.waitForMessage(owner, "joined_waiting_room", "").ID
	r.must(owner.Act(r.ctx, "moderation", "accept", map[string]any{"target": id}), "accept")
	r.waitForMessage(guest, "accepted", "")
	r.must(guest.Act(r.ctx, "control", "enter_room", nil), "enter")
	r.waitForMessage(guest, "join_success", id)
	r.waitForMessage(owner, "joined", id)

	// The guest's connection drops, and it resumes as the same participant.
	guest.Close()
	r.waitForMessage(owner, "left", id)
	again, err := r.guest.StartInvited(r.ctx, r.at.Invite, "hush", pass.Resumption)
	back := r.enter("Gus", again, err)
	r.waitForMessage(back, "join_success", id)
	joined := 0
	_, err = owner.Wait(r.ctx, func(m client.Message) bool {
		if m.Name == "joined" && m.ID == id {
			joined++
		}
		return joined == 2
	})
	r.must(err, "the owner sees the guest join again")
	r.must(owner.Kick(r.ctx, id), "kick")
	r.waitForMessage(back, "kicked", "")
	if end := r.waitForMessage(back, client.Disconnected, ""); end.Code != 1000 {
		t.Errorf("the kicked client's close code is %d, want 1000", end.Code)
	}

	// A user with an account can join once invited, until banned.
	_, err = r.other.Start(r.ctx, r.at.Room, "")
	refused("a user who is not invited", err, http.StatusForbidden, "")
	r.must(r.owner.Invite(r.ctx, r.at.Event, "ben@example.org"), "invite")
	r.must(owner.Act(r.ctx, "moderation", "disable_waiting_room", nil), "no waiting room")
	r.waitForMessage(owner, "waiting_room_disabled", "")
	pass, err = r.other.Start(r.ctx, r.at.Room, "")
	ben := r.enter("Ben", pass, err)
	id = r.waitForMessage(ben, "join_success", "").ID
	r.must(owner.Act(r.ctx, "moderation", "ban", map[string]any{"target": id}), "ban")
	r.waitForMessage(ben, "banned", "")
	r.waitForMessage(ben, client.Disconnected, "")
	r.waitForMessage(owner, "left", id)
	_, err = r.other.Start(r.ctx, r.at.Room, "")
	refused("a banned user", err, http.StatusForbidden, "banned_from_room")
}

// TestRelay checks that a client restricted to TURN can join a meeting with the credentials that the server
// issues.
func TestRelay(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Media.TURN.UDP = "127.0.0.1:0" }})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	m := &meeting{T: t, home: t, ctx: ctx, node: n, room: "relayed"}
	k3k, _ := driver.Lookup("k3k")
	a := m.enter(k3k, "Anna")
	addr, path := n.Place("k3k")
	rest := client.REST{Base: "http://" + addr + path, HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	at, err := rest.Named(ctx, m.room)
	m.must(err, "room")
	rest.Token = at.Invite
	var servers []struct {
		Username, Password string
		URIs               []string
	}
	m.must(rest.Do(ctx, http.MethodGet, "/turn", nil, &servers), "turn")
	if len(servers) != 1 || servers[0].URIs[0] != "turn:"+n.Ports().TURN.UDP+"?transport=udp" {
		t.Fatalf("unexpected TURN servers: %+v", servers)
	}
	b := m.enter(k3k, "Ben", func(o *driver.Options) {
		o.Media.Relay = webrtc.ICEServer{URLs: servers[0].URIs, Username: servers[0].Username, Credential: servers[0].Password}
	})
	m.waitForMedia([]driver.Member{a, b}, []driver.Member{a, b})
}
