package access_test

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
)

// otherNode returns a node with the same store and no running rooms.
func (n node) otherNode(c access.Config) node {
	n.local = bridge.NewLocal(bridge.LocalConfig{Invite: access.CheckInvite(n.db)})
	n.Cleanup(func() { n.local.Close(context.Background()) })
	n.revoked = n.newRevocations()
	c.Rooms, c.Local, c.Store, c.Revocations = n.local, n.local, n.db, n.revoked
	n.host = access.New(c)
	return n
}

// configuration defines one room, and reserves the name "reserved".
type configuration struct {
	spec    bridge.Spec
	removed bool
}

func (c *configuration) FindSpec(_ context.Context, id bridge.RoomID) *bridge.Spec {
	if id != c.spec.ID || c.removed {
		return nil
	}
	return new(c.spec)
}

func (c *configuration) List() []bridge.Info { return []bridge.Info{c.spec.Info()} }

func (*configuration) Enforce(_ context.Context, i bridge.Info) (bridge.Info, error) { return i, nil }

func (c *configuration) IsRemoved(context.Context, bridge.Info) bool { return c.removed }

func (*configuration) CheckName(_ context.Context, id bridge.RoomID) error {
	if id == "reserved" {
		return bridge.Errorf(bridge.Forbidden, "the name is reserved")
	}
	return nil
}

func TestConfiguredRoomOpensFromItsDefinition(t *testing.T) {
	onNode(t, func(n node) {
		c := &configuration{spec: bridge.Spec{ID: "r", Keep: true, Secrets: bridge.WithRoomPassword(nil, "defined")}}
		n = n.otherNode(access.Config{Configured: c})
		n.expect(bridge.Exists, n.host.Create(n.Context(), bridge.Spec{ID: "r"}))
		n.expect(bridge.Forbidden, n.host.Create(n.Context(), bridge.Spec{ID: "reserved"}))
		n.join(bridge.WrongSecret, bridge.JoinRequest{Secret: "own", Create: &bridge.Spec{Secrets: bridge.WithRoomPassword(nil, "own")}})
		n.join(0, bridge.JoinRequest{User: "ann", Secret: "defined"})
		c.removed = true
		n.join(bridge.CodeOf(bridge.ErrRoomRemoved()), bridge.JoinRequest{User: "ben", Secret: "defined"})
		n.join(0, bridge.JoinRequest{User: "ann", Secret: "defined"})
	})
}

func TestStoppedRoomsAreListedAndOpened(t *testing.T) {
	onNode(t, func(n node) {
		ctx := n.Context()
		n = n.otherNode(access.Config{Configured: &configuration{spec: bridge.Spec{ID: "configured", Keep: true}}})
		for _, spec := range []bridge.Spec{{ID: "kept", Keep: true}, {ID: "unlisted", Keep: true, Settings: bridge.Settings{Unlisted: true}}, {ID: "user's"}} {
			n.must(n.db.Rooms().Create(ctx, persist.StoredRoom{Spec: spec}))
		}
		for _, id := range []bridge.RoomID{"configured", "kept"} {
			info, err := n.host.LookUpStopped(ctx, id)
			n.must(err)
			n.equal("room", info.ID, id)
			n.equal("locked", info.Locked, false)
			all, err := n.host.List(ctx)
			n.must(err)
			n.equal("listed rooms", len(all), 2)
			n.must(n.host.OpenKept(ctx, id))
			_, err = n.local.Lookup(ctx, id)
			n.must(err)
			n.must(n.host.OpenKept(ctx, id))
		}
		n.expect(bridge.NotFound, n.host.OpenKept(ctx, "user's"))
		n.expect(bridge.NotFound, n.host.OpenKept(ctx, "unknown"))
	})
}

func TestCancelledMeetingDoesNotOpen(t *testing.T) {
	onNode(t, func(n node) {
		ctx, m := n.Context(), n.storeMeeting(bridge.Spec{})
		n.join(0, bridge.JoinRequest{})
		n.closeRoom()
		_, err := n.db.Meetings().Change(ctx, m.ID, func(m *persist.Meeting) error {
			m.Cancelled = true
			return nil
		})
		n.must(err)
		n.join(bridge.Forbidden, bridge.JoinRequest{Create: &bridge.Spec{}})
		n.must(n.db.Meetings().Delete(ctx, m.ID))
		n.join(bridge.NotFound, bridge.JoinRequest{})

		n.must(n.db.Tickets().Put(ctx, persist.TicketSchedule, persist.CancellationTicket(m.ID.String()), nil, time.Now().Add(time.Hour)))
		n.expect(bridge.Forbidden, n.host.Create(ctx, bridge.Spec{ID: bridge.RoomID(m.ID.String())}))
	})
}

// A link or a sign-in makes a hidden participant a client, but checking one adds no load.
func TestFullNodeChecksCredentials(t *testing.T) {
	onNode(t, func(n node) {
		key, _ := n.moderatorLink(time.Now().Add(time.Hour))
		n.local.SetArrivalPolicy(func(_ context.Context, a bridge.Arrival, _ bridge.StandingFunc) (func(bool), error) {
			if !a.Auxiliary {
				return nil, bridge.Errorf(bridge.Unavailable, "full")
			}
			return func(bool) {}, nil
		})
		req := bridge.JoinRequest{Room: "r", Kind: bridge.Service, Secret: key}
		n.expect(0, bridge.ProbeJoin(n.Context(), n.host, req))
		n.join(bridge.Unavailable, req)
		req.ID = bridge.NewParticipantID()
		n.expect(bridge.Unavailable, bridge.ProbeJoin(n.Context(), n.host, req))
	})
}

func TestDrainingNodeAdmitsOnlyPrograms(t *testing.T) {
	onNode(t, func(n node) {
		n.local.SetArrivalPolicy(func(context.Context, bridge.Arrival, bridge.StandingFunc) (func(bool), error) {
			return nil, bridge.ErrDraining
		})
		n.expect(bridge.Unavailable, n.host.Create(n.Context(), bridge.Spec{ID: "r"}))
		n.join(0, bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}, Create: &bridge.Spec{}})
		n.join(bridge.Unavailable, bridge.JoinRequest{Grant: bridge.Grant{Role: bridge.Moderator}})
		n.join(bridge.Unavailable, bridge.JoinRequest{Kind: bridge.Service})
		n.join(bridge.Unavailable, bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Speaker}})
	})
}

func TestCodeAdmitsUntilItIsRevoked(t *testing.T) {
	onNode(t, func(n node) {
		ctx, expires := n.Context(), time.Now().Add(time.Hour)
		_, err := n.host.IssueCode(ctx, "r", expires)
		n.expect(bridge.BadRequest, err)
		for room, isInvite := range map[bridge.RoomID]bool{"named": false, bridge.RoomID(bridge.NewUUID().String()): true} {
			n.must(n.db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: room, Invited: true}}))
			code, err := n.host.IssueCode(ctx, room, expires)
			n.must(err)
			_, err = n.db.Invites().Get(ctx, persist.InviteCodeOf(code))
			n.equal("stored as an invite", err == nil, isInvite)
			n.expect(bridge.NotFound, n.host.RevokeCode(ctx, "r", code))
			s, err := n.host.Join(ctx, bridge.JoinRequest{Room: room, Secret: bridge.Secret(code.String())})
			n.must(err)
			n.must(n.host.RevokeCode(ctx, room, code))
			n.expectRevoked(s)
			n.expect(bridge.NotFound, n.host.RevokeCode(ctx, room, code))
		}
	})
}

func (n node) putCheckpoint(c bridge.Checkpoint) {
	n.Helper()
	c.Saved = time.Now()
	_, err := n.db.Checkpoints().Replace(n.Context(), c.Spec.ID, bridge.RoomRecord{Checkpoint: &c}, time.Now().Add(time.Hour))
	n.must(err)
}

func TestStoppedRoomShowsOnlyALastingLock(t *testing.T) {
	onNode(t, func(n node) {
		for _, spec := range []bridge.Spec{{ID: "kept", Keep: true}, {ID: "user's"}} {
			n.must(n.db.Rooms().Create(n.Context(), persist.StoredRoom{Spec: spec}))
			n.putCheckpoint(bridge.Checkpoint{Spec: spec, Locked: true})
			info, err := n.host.LookUpStopped(n.Context(), spec.ID)
			n.must(err)
			n.equal("locked", info.Locked, spec.Keep)
		}
	})
}

func TestCheckpointReservesItsRoomUntilTheEnd(t *testing.T) {
	onNode(t, func(n node) {
		for _, c := range []struct {
			spec bridge.Spec
			want bridge.Code
		}{
			{bridge.Spec{ID: "endless"}, bridge.Exists},
			{bridge.Spec{ID: "running", Ends: time.Now().Add(time.Minute)}, bridge.Exists},
			{bridge.Spec{ID: "over", Ends: time.Now().Add(-time.Minute)}, 0},
			{bridge.Spec{ID: "undefined", Keep: true}, 0},
		} {
			n.putCheckpoint(bridge.Checkpoint{Spec: c.spec})
			n.expect(c.want, n.host.Create(n.Context(), bridge.Spec{ID: c.spec.ID}))
			_, err := n.local.Lookup(n.Context(), c.spec.ID)
			n.must(err)
		}
	})
}
