package serve

import (
	"context"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	asnclient "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	k3kclient "dragoman/dialects/k3k/client"
	"dragoman/dialects/livekit"
)

// outageClients joins rooms with the clients that need the store.
type outageClients struct{ *testing.T }

func (t outageClients) ok(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t outageClients) expect(what string, admitted bool, err error) {
	t.Helper()
	if (err == nil) != admitted {
		t.Errorf("%s: got %v, want admitted = %t", what, err, admitted)
	}
}

func (t outageClients) k3kREST(s *Server, token string) k3kclient.REST {
	return k3kclient.REST{Base: "http://" + s.Ports().Dialects["k3k"], HTTP: httpOf(t.T), Token: token}
}

// joinK3k requests the ticket from one node and redeems it at another.
func (t outageClients) joinK3k(from, at *Server, invite, password string) error {
	pass, err := t.k3kREST(from, "").StartInvited(t.Context(), invite, password, "")
	if err != nil {
		return err
	}
	cfg := k3kclient.Config{URL: "ws://" + at.Ports().Dialects["k3k"] + "/signaling", Dialer: dialerOf(t.T), Name: "Guest"}
	c, err := k3kclient.Join(t.Context(), cfg, pass)
	if err == nil {
		t.Cleanup(c.Close)
		_, again := k3kclient.Join(t.Context(), cfg, pass)
		t.expect("a used ticket", false, again)
	}
	return err
}

func (t outageClients) joinASN(s *Server, room string, password bridge.Secret) error {
	c, err := asnclient.Join(t.Context(), asnclient.Config{URL: "ws://" + s.Ports().Dialects["asn"] + "/ws", Dialer: dialerOf(t.T), Encoding: rose.JSON},
		asnclient.Ticket{Conference: room, Name: "Guest", Password: password})
	if err == nil {
		t.Cleanup(c.Kill)
	}
	return err
}

// prepareLiveKit signs a token, and returns a function that joins with it.
func (t outageClients) prepareLiveKit(identity string) func(*Server) error {
	token, err := livekit.Key{Key: "devkey", Secret: "secret"}.JoinToken(livekit.JoinClaims{Room: "standup", Identity: identity}, time.Hour)
	t.ok(err)
	return func(s *Server) error {
		ws, _, err := dialerOf(t.T).Dial("ws://"+s.Ports().Dialects["livekit"]+"/rtc?protocol=15&access_token="+string(token), nil)
		if err == nil {
			defer ws.Close()
			_, _, err = ws.ReadMessage()
		}
		return err
	}
}

func testJoinsDuringOutage(t outageClients, a, b *Server, stopDatabase func()) {
	ctx, owner := t.Context(), t.k3kREST(a, "ann")
	t.ok(owner.Login(ctx, "ann"))
	secured, err := owner.Meet(ctx, "Secured", "sesame")
	t.ok(err)
	event, err := owner.Meet(ctx, "Event", "")
	t.ok(err)
	idle, err := owner.Meet(ctx, "Not running", "")
	t.ok(err)
	var deleted k3kclient.Place
	t.ok(owner.Do(ctx, http.MethodPost, "/rooms/"+event.Room+"/invites", struct{}{}, &deleted))
	link, err := a.access.IssueLink(ctx, bridge.RoomID(event.Room), false, time.Time{})
	t.ok(err)
	revokedLink, err := a.access.IssueLink(ctx, bridge.RoomID(event.Room), false, time.Time{})
	t.ok(err)
	valid, revoked := t.prepareLiveKit("ben"), t.prepareLiveKit("eve")
	t.ok(t.joinK3k(a, a, secured.Invite, "sesame"))
	t.ok(t.joinK3k(a, a, event.Invite, ""))
	t.ok(revoked(a))
	named, err := owner.Named(ctx, "standup")
	t.ok(err)
	t.ok(a.db.fallback.Refresh(ctx))
	t.ok(b.db.fallback.Refresh(ctx))

	// The copies lack these revocations.
	t.ok(owner.Do(ctx, http.MethodDelete, "/rooms/"+event.Room+"/invites/"+deleted.Invite, nil, nil))
	t.ok(a.access.RevokeLink(ctx, bridge.RoomID(event.Room), revokedLink))
	_, err = a.db.revoked.Revoke(ctx, "livekit:eve", time.Hour)
	t.ok(err)
	stopDatabase()
	wait(t.T, "the nodes notice the outage", func() bool { return a.db.health.state() != nil && b.db.health.state() != nil })

	for _, s := range []*Server{a, b} {
		t.expect("k3k with an invite", true, t.joinK3k(s, b, secured.Invite, "sesame"))
		t.expect("k3k in a named room", true, t.joinK3k(s, b, named.Invite, ""))
		t.expect("k3k with a wrong password", false, t.joinK3k(s, b, secured.Invite, "wrong"))
		t.expect("k3k with a deleted invite", false, t.joinK3k(s, b, deleted.Invite, ""))
		t.expect("k3k in a room that is not running", false, t.joinK3k(s, b, idle.Invite, ""))
		t.expect("asn in an open room", true, t.joinASN(s, "standup", ""))
		t.expect("asn with an invite", true, t.joinASN(s, event.Room, bridge.Secret(event.Invite)))
		t.expect("asn with a link", true, t.joinASN(s, event.Room, link))
		t.expect("asn without an invite", false, t.joinASN(s, event.Room, ""))
		t.expect("asn with a deleted invite", false, t.joinASN(s, event.Room, bridge.Secret(deleted.Invite)))
		t.expect("asn with a revoked link", false, t.joinASN(s, event.Room, revokedLink))
		t.expect("LiveKit", true, valid(s))
		t.expect("LiveKit with a revoked token", false, revoked(s))
	}
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := a.db.revoked.Revoke(limited, "livekit:ben", time.Hour); err == nil {
		t.Error("a revocation was acknowledged without the database")
	}
}

func TestJoinsDuringOutage(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "a", "b")
		testJoinsDuringOutage(outageClients{t}, nodes[0], nodes[1], func() {
			for _, s := range nodes {
				s.db.DB.Close()
			}
		})
	})
}

func TestErasureAnonymizesDepartedParticipant(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s, check := newCluster(t, "a")[0], outageClients{t}
		stays, err := s.access.Join(t.Context(), bridge.JoinRequest{Room: "standup", Name: "Ben"})
		check.ok(err)
		defer stays.Leave(t.Context(), bridge.ByWish)
		jane, err := s.access.Join(t.Context(), bridge.JoinRequest{Room: "standup", Name: "Jane", User: "open:jane"})
		check.ok(err)
		time.Sleep(time.Millisecond) // virtual time; an erasure applies to earlier joins
		_, _, err = s.db.Erase(t.Context(), store.Person{Users: []bridge.UserID{"open:jane"}})
		check.ok(err)
		r := &retention{s: s}
		r.run(t.Context())
		check.ok(jane.Leave(t.Context(), bridge.ByWish))
		r.run(t.Context())
		late, err := s.access.Join(t.Context(), bridge.JoinRequest{Room: "standup"})
		check.ok(err)
		defer late.Leave(t.Context(), bridge.ByWish)
		if gone := late.At.Gone; len(gone) != 1 || gone[0].P.Name != "" || gone[0].P.User != "" {
			t.Errorf("a late joiner receives %+v", gone)
		}
	})
}
