package store_test

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestFallback(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, m, issued := t.Context(), meeting("running"), time.Now()
		m.Room.Spec.Secrets = map[bridge.Role]bridge.Secret{bridge.Speaker: "sesame"}
		ok(t, db.Meetings().Create(ctx, m))
		peers, peerErr := []store.Peer{{ID: "b"}}, error(nil)
		f := store.NewFallback(db, store.FallbackConfig{
			Rooms:   func() []bridge.RoomID { return []bridge.RoomID{m.Room.Spec.ID} },
			Down:    func() bool { return false },
			Peers:   func() []store.Peer { return peers },
			Stopped: func(context.Context, store.Peer) bool { return false },
			Request: func(context.Context, bridge.NodeID, []byte) ([]byte, error) { return []byte("{}"), peerErr },
		})
		revocations := func(in persist.Tickets) *gate.Revocations {
			return gate.NewRevocations(func() gate.TicketStore { return in }, slog.New(slog.DiscardHandler))
		}
		verify := func(user bridge.UserID) error {
			_, err := revocations(f.Revocations()).Verify(ctx, gate.Login{User: user, Issued: issued})
			return err
		}
		must(revocations(db.Tickets()).Revoke(ctx, "test:eve", time.Hour))(t) // by another process
		stored := must(db.Meetings().OfRoom(ctx, m.Room.Spec.ID, persist.AccountID{}))(t)
		ok(t, f.Refresh(ctx))
		ok(t, db.Close())

		same(t, must(f.Meetings().OfRoom(ctx, m.Room.Spec.ID, persist.AccountID{}))(t), stored)
		ok(t, verify("test:ann"))
		fails(t, bridge.Unauthenticated, verify("test:eve"))
		same(t, f.Tickets().Put(ctx, persist.TicketSession, "a link", nil, time.Now().Add(time.Hour)) != nil, true)
		ok(t, f.Tickets().Put(ctx, persist.TicketSession, "a token", []byte("held"), time.Now().Add(time.Minute)))
		same(t, f.Tickets().Put(ctx, persist.TicketSession, "a token", nil, time.Now().Add(time.Hour)) != nil, true)
		same(t, string(must(f.Tickets().Get(ctx, "a token"))(t)), "held")

		peers, peerErr = nil, io.EOF // the lost node may still store revocations
		same(t, f.Refresh(ctx) != nil, true)
		fails(t, bridge.Unavailable, verify("test:ann"))
		fails(t, bridge.Unavailable, revocations(f.Revocations()).CheckGrant(ctx, bridge.Grant{ID: "a copied link"}))
	})
}

func TestCopiedTicketIsRedeemedOnce(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx := t.Context()
		f := store.NewFallback(db, store.FallbackConfig{Down: func() bool { return false }, Peers: func() []store.Peer { return nil }})
		all := []bridge.Secret{"unused", "used here", "used elsewhere"}
		for _, ticket := range all {
			ok(t, f.Tickets().Put(ctx, persist.TicketSession, ticket, []byte("claims"), time.Now().Add(time.Hour)))
			f.CopyTicket(ticket, []byte("claims"), time.Hour)
		}
		must(f.Tickets().Take(ctx, "used here"))(t)
		must(db.Tickets().Take(ctx, "used elsewhere"))(t)
		_, err := f.Tickets().Get(ctx, "used elsewhere")
		fails(t, bridge.NotFound, err)
		f.CopyTicket("used elsewhere", nil, 0)
		ok(t, db.Close())

		same(t, string(must(f.Tickets().Take(ctx, "unused"))(t)), "claims")
		for _, ticket := range all {
			if _, err := f.Tickets().Take(ctx, ticket); err == nil {
				t.Errorf("the ticket %q was redeemed twice", string(ticket))
			}
		}
	})
}

func TestCopiedRevocationHoldsWithoutAPeer(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, log := t.Context(), slog.New(slog.DiscardHandler)
		g := bridge.Grant{ID: "a link", Issued: time.Now().Add(-time.Minute)}
		f := store.NewFallback(db, store.FallbackConfig{
			Rooms:   func() []bridge.RoomID { return nil },
			Down:    func() bool { return false },
			Peers:   func() []store.Peer { return []store.Peer{{ID: "b"}} },
			Stopped: func(context.Context, store.Peer) bool { return false },
			Request: func(context.Context, bridge.NodeID, []byte) ([]byte, error) { return nil, io.EOF },
		})
		ok(t, gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, log).RevokeGrant(ctx, g.ID))
		ok(t, f.Refresh(ctx))
		ok(t, db.Close())
		if gate.NewRevocations(func() gate.TicketStore { return f.Revocations() }, log).CheckGrant(ctx, g) == nil {
			t.Error("a revoked grant was accepted")
		}
	})
}

// The room moves from node a to b, and then to c. Only a has copied its records from the database.
func TestFallbackOutlastsItsNodes(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, m, issued := t.Context(), meeting("running"), time.Now()
		ok(t, db.Meetings().Create(ctx, m))
		ok(t, db.Tickets().Put(ctx, persist.TicketLink, "link", []byte("role"), time.Now().Add(time.Hour)))
		link := must(db.Grants().Add(ctx, bridge.Grant{ID: "link", Room: m.Room.Spec.ID}, "link"))(t)
		running, stopped := []store.Peer{{ID: "a"}, {ID: "b"}, {ID: "c"}}, false
		owner, nodes := running[0], map[bridge.NodeID]*store.Fallback{}
		for _, self := range running {
			nodes[self.ID] = store.NewFallback(db, store.FallbackConfig{
				Rooms: func() []bridge.RoomID { return map[store.Peer][]bridge.RoomID{owner: {link.Room}}[self] },
				Down:  func() bool { return false },
				Peers: func() []store.Peer {
					return slices.DeleteFunc(slices.Clone(running), func(p store.Peer) bool { return p == self })
				},
				Stopped: func(context.Context, store.Peer) bool { return stopped },
				Request: func(_ context.Context, to bridge.NodeID, q []byte) ([]byte, error) { return nodes[to].Respond(q) },
			})
			ok(t, nodes[self.ID].Refresh(ctx))
		}
		at := func(node bridge.NodeID) *gate.Revocations {
			return gate.NewRevocations(func() gate.TicketStore { return nodes[node].Revocations() }, slog.New(slog.DiscardHandler))
		}
		ok(t, at("a").RevokeGrant(ctx, "revoked"))
		ok(t, db.Close())
		for len(running) > 1 {
			owner = running[1]
			same(t, nodes[owner.ID].Refresh(ctx) != nil, true)
			if running = running[1:]; len(running) == 1 {
				fails(t, bridge.Unavailable, at("c").CheckGrant(ctx, link)) // it may be cut off
				stopped = true
			}
			same(t, must(nodes["c"].Grants().Get(ctx, link.Room, link.ID))(t).ID, link.ID)
			same(t, string(must(nodes["c"].Tickets().Get(ctx, "link"))(t)), "role")
			ok(t, at("c").CheckGrant(ctx, link))
			fails(t, bridge.Forbidden, at("c").CheckGrant(ctx, bridge.Grant{ID: "revoked", Issued: issued}))
		}
	})
}
