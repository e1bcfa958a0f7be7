package store_test

import (
	"context"
	"io"
	"log/slog"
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
		peers, peerErr := []bridge.NodeID{"b"}, error(nil)
		f := store.NewFallback(db, store.FallbackConfig{
			Rooms:   func() []bridge.RoomID { return []bridge.RoomID{m.Room.Spec.ID} },
			Down:    func() bool { return false },
			Peers:   func() []bridge.NodeID { return peers },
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
		same(t, f.Tickets().Put(ctx, "a link", nil, time.Now().Add(time.Hour)) != nil, true)

		peers, peerErr = nil, io.EOF // the lost node may still store revocations
		same(t, f.Refresh(ctx) != nil, true)
		fails(t, bridge.Unavailable, verify("test:ann"))
		fails(t, bridge.Unavailable, revocations(f.Revocations()).CheckGrant(ctx, bridge.Grant{ID: "a copied link"}))
	})
}

func TestCopiedRevocationHoldsWithoutAPeer(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, log := t.Context(), slog.New(slog.DiscardHandler)
		g := bridge.Grant{ID: "a link", Issued: time.Now().Add(-time.Minute)}
		f := store.NewFallback(db, store.FallbackConfig{
			Rooms:   func() []bridge.RoomID { return nil },
			Down:    func() bool { return false },
			Peers:   func() []bridge.NodeID { return []bridge.NodeID{"b"} },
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
