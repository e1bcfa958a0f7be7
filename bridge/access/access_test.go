package access_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// node is a Host in virtual time, with the operator's room "r".
type node struct {
	*testing.T
	host    *access.Host
	local   *bridge.Local
	db      *failingStore
	revoked *gate.Revocations
}

// failingStore is a store whose tickets cannot be read while down is set.
type failingStore struct {
	*store.DB
	down atomic.Bool
}

type failingTickets struct{ persist.Tickets }

func (failingTickets) Get(context.Context, bridge.Secret) ([]byte, error) {
	return nil, bridge.Errorf(bridge.Unavailable, "the database is down")
}

func (s *failingStore) Tickets() persist.Tickets {
	if s.down.Load() {
		return failingTickets{s.DB.Tickets()}
	}
	return s.DB.Tickets()
}

func onNode(t *testing.T, f func(n node)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "a key of this test, and no other"})
		n := node{T: t, db: &failingStore{DB: db}}
		n.must(err)
		defer db.Close()
		n.local = bridge.NewLocal(bridge.LocalConfig{Invite: access.CheckInvite(n.db), Checkpoints: db.Checkpoints()})
		defer n.local.Close(t.Context())
		n.revoked = n.newRevocations()
		go n.revoked.Run(t.Context())
		n.host = access.New(access.Config{Rooms: n.local, Local: n.local, Store: n.db, Revocations: n.revoked})
		n.must(n.local.Create(t.Context(), bridge.Spec{ID: "r", Secrets: bridge.WithRoomPassword(nil, "pw")}))
		f(n)
	})
}

func (n node) newRevocations() *gate.Revocations {
	return gate.NewRevocations(func() gate.TicketStore { return n.db.Tickets() }, slog.New(slog.DiscardHandler))
}

func (n node) must(err error) {
	n.Helper()
	n.expect(0, err)
}

func (n node) expect(want bridge.Code, err error) {
	n.Helper()
	if bridge.CodeOf(err) != want {
		n.Fatalf("got %v, want %v", err, want)
	}
}

func (n node) join(want bridge.Code, req bridge.JoinRequest) *bridge.Session {
	n.Helper()
	req.Room = "r"
	s, err := n.host.Join(n.Context(), req)
	n.expect(want, err)
	return s
}

func (n node) closeRoom() {
	n.must(bridge.RunCommands(n.Context(), n.local, "r", "admin", bridge.CloseRoom{}))
}

func (n node) moderatorLink(expires time.Time) (moderator, guest bridge.Secret) {
	key, err := n.host.IssueLink(n.Context(), "r", true, expires)
	n.must(err)
	guestKey, err := n.host.CheckLink(n.Context(), "r", key)
	n.must(err)
	return key, bridge.Secret(guestKey)
}

func (n node) expectRevoked(sessions ...*bridge.Session) {
	n.Helper()
	<-time.After(gate.SweepInterval + time.Second)
	for i, s := range sessions {
		events, err := s.Drain(n.Context())
		if err == nil || !slices.Contains(events, bridge.Event(bridge.Kicked{Reason: bridge.RevokedReason})) {
			n.Errorf("session %d got %v, %v", i, events, err)
		}
	}
}

func (n node) list(kind bridge.GrantKind) []access.Entry {
	all, err := n.host.ListGrants(n.Context(), "r")
	n.must(err)
	return slices.DeleteFunc(all, func(e access.Entry) bool { return e.Kind != kind })
}

func TestRevocationReachesEverySession(t *testing.T) {
	onNode(t, func(n node) {
		ctx := n.Context()
		key, guestKey := n.moderatorLink(time.Time{})
		guest := bridge.JoinRequest{Secret: guestKey}
		mo, grouped, other := n.join(0, bridge.JoinRequest{Secret: key}), n.join(0, guest), n.join(0, bridge.JoinRequest{Secret: "pw"})
		token := n.join(0, guest).Detach(ctx, time.Hour)
		n.join(0, guest).Detach(ctx, time.Hour)
		group := bridge.NewGroupID()
		n.must(mo.Do(ctx, bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{ID: group, Name: "g"}}}}))
		n.must(mo.Do(ctx, bridge.AssignGroup{Target: grouped.At.Self.ID, Group: group}))
		if _, err := grouped.Drain(ctx); err != nil || grouped.Room() == "r" {
			n.Fatalf("the guest is not in the group: %v", err)
		}
		n.must(n.host.Revoke(ctx, "r", access.LinkID(key)))
		_, err := n.host.Resume(ctx, token)
		n.expect(bridge.NotFound, err)
		n.expect(bridge.Forbidden, mo.Move(ctx, bridge.JoinRequest{Room: "s", Create: &bridge.Spec{}, Grant: bridge.Grant{ID: mo.Grant().ID}}))
		n.join(bridge.WrongSecret, guest)
		n.expectRevoked(mo, grouped)
		synctest.Wait()
		if left := n.local.Sessions(); len(left) != 1 || left[0].Self != other.At.Self.ID || n.local.Stats().Participants != 1 {
			n.Errorf("the sessions %+v are left: %+v", left, n.local.Stats())
		}
	})
}

func TestRevokedIssuerAndOutage(t *testing.T) {
	onNode(t, func(n node) {
		req := bridge.JoinRequest{Grant: bridge.Grant{ID: "x", Kind: bridge.GrantToken, Role: bridge.Speaker, Issuer: bridge.AccountIssuer("ann"), Issued: time.Now()}}
		_, err := n.newRevocations().Revoke(n.Context(), "ann", 0) // on another node
		n.must(err)
		n.db.down.Store(true)
		s := n.join(0, req)
		n.db.down.Store(false)
		n.expectRevoked(s)
		n.db.down.Store(true)
		n.join(bridge.Forbidden, req)
		req.Grant.Issued = time.Now()
		n.join(0, req)
	})
}

func TestExpiredLinkAdmitsOnlyAReturningPerson(t *testing.T) {
	onNode(t, func(n node) {
		unused, key := n.moderatorLink(time.Now().Add(time.Minute))
		ann := bridge.JoinRequest{Secret: key, Key: "ann's"}
		s := n.join(0, ann)
		<-time.After(time.Minute)
		n.must(s.Leave(n.Context(), bridge.ByWish))
		n.must(n.db.ExpireGrants(n.Context()))
		_, err := n.host.CheckLink(n.Context(), "r", key)
		n.expect(bridge.NotFound, err)
		_, err = n.host.CheckLink(n.Context(), "r", unused)
		n.expect(bridge.NotFound, err)
		n.join(bridge.WrongSecret, bridge.JoinRequest{Secret: key, Key: "eve's"})
		s = n.join(0, ann)
		n.must(n.host.RevokeLink(n.Context(), "r", unused))
		n.expectRevoked(s)
		n.join(bridge.WrongSecret, ann)
	})
}

// Older versions know only the tickets of links and codes, and no realm of a stream key.
func TestCredentialsStayInTheirRealm(t *testing.T) {
	onNode(t, func(n node) {
		ctx, old := n.Context(), persist.NewLinkKey()
		n.must(n.db.Tickets().Put(ctx, persist.TicketLink, "room link "+old+" r", []byte(`{"role":3}`), time.Now().Add(time.Hour)))
		key, _ := n.moderatorLink(time.Time{})
		id := bridge.NewUUID()
		n.must(n.db.StreamKeys().Create(ctx, persist.StreamKey{ID: id, Hash: "h", Room: "r"}))
		joinAll := func(want bridge.Code) {
			n.Helper()
			k, err := n.db.StreamKeys().Get(ctx, id)
			n.must(err)
			for _, req := range []bridge.JoinRequest{{Secret: key}, {Secret: old}, {Grant: k.Grant()}} {
				n.join(want, req)
			}
			n.closeRoom()
		}
		joinAll(0)
		for _, spec := range []bridge.Spec{{Invited: true}, {Users: true, Creator: bridge.Creator{User: "eve"}}, {}} {
			spec.ID = "r"
			n.must(n.host.Create(ctx, spec))
			if links := n.list(bridge.GrantLink); len(links) != 3 || links[0].State != access.OtherRoom {
				n.Errorf("the links are %+v", links)
			}
			joinAll(bridge.Forbidden)
		}
		code, err := n.host.IssueCode(ctx, "r", time.Now().Add(time.Hour))
		n.must(err)
		n.join(0, bridge.JoinRequest{Secret: bridge.Secret(code.String()), Create: &bridge.Spec{}})
		joinAll(bridge.Forbidden)
		n.must(n.local.Create(ctx, bridge.Spec{ID: "r"}))
		joinAll(0)
		_, err = n.db.Tickets().Take(ctx, "room link "+key+" r")
		n.must(err)
		n.join(bridge.WrongSecret, bridge.JoinRequest{Secret: key})
	})
}

func TestIngressFollowsItsAPIKey(t *testing.T) {
	for configurations, want := range map[string]bridge.Code{
		"a ab b": 0, "a ab b bc c": 0, "a b a": 0, "a ab b a b": 0, "b ab a ab b": 0,
		"a b": bridge.Forbidden, "ab b": bridge.Forbidden, "b ab b": bridge.Forbidden, "a ": bridge.Forbidden, "a ab b c": bridge.Forbidden,
	} {
		t.Run(configurations, func(t *testing.T) {
			onNode(t, func(n node) {
				for i, keys := range strings.Split(configurations, " ") {
					n.db.down.Store(i == 1)
					if err := n.host.SetAPIKeys(n.Context(), strings.Split(keys, "")); i != 1 {
						n.must(err)
					}
				}
				n.join(want, bridge.JoinRequest{Grant: persist.StreamKey{Dialect: "livekit", Issuer: bridge.KeyIssuer("a")}.Grant()})
				n.join(want, bridge.JoinRequest{Grant: persist.CallRoute{ID: "SDR", Rule: &persist.DispatchRule{}, Issuer: bridge.KeyIssuer("a")}.Grant(), Secret: "pw"})
			})
		})
	}
}

func TestIngressWithoutAnIssuer(t *testing.T) {
	onNode(t, func(n node) {
		var s *bridge.Session
		for _, keys := range [][]string{{"a", "b"}, {"b"}, {"b", "c"}, {"c"}} {
			n.must(n.host.SetAPIKeys(n.Context(), keys))
			s = n.join(0, bridge.JoinRequest{Grant: persist.StreamKey{Dialect: "livekit"}.Grant()})
		}
		n.must(n.host.SetAPIKeys(n.Context(), []string{"d"}))
		n.expectRevoked(s)
	})
}

func TestRecordOfARetiredGrantExpires(t *testing.T) {
	onNode(t, func(n node) {
		ctx, issued := n.Context(), time.Now()
		n.must(n.revoked.RetireGrant(ctx, "retired"))
		n.must(n.revoked.RevokeGrant(ctx, "revoked"))
		n.expect(bridge.Forbidden, n.revoked.CheckGrant(ctx, bridge.Grant{ID: "retired", Issued: issued}))
		<-time.After(25 * time.Hour)
		n.must(n.revoked.CheckGrant(ctx, bridge.Grant{ID: "retired", Issued: issued}))
		n.expect(bridge.Forbidden, n.revoked.CheckGrant(ctx, bridge.Grant{ID: "revoked", Issued: issued}))
	})
}
