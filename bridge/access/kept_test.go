package access_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
)

func TestDeleteKeptEndsUnlistedCredentialsAndIssuedGrants(t *testing.T) {
	onNode(t, func(n node) {
		ctx, later := n.Context(), time.Now().Add(time.Hour)
		endMeeting := func() error { // the room may already have noticed its deletion
			err := bridge.RunCommands(ctx, n.local, "r", "admin", bridge.CloseRoom{})
			return bridge.IgnoreCode(bridge.IgnoreCode(err, bridge.Closed), bridge.NotFound)
		}
		n.expect(bridge.NotFound, n.host.DeleteKept(ctx, "r", endMeeting))
		kept := persist.StoredRoom{Spec: bridge.Spec{ID: "r", Keep: true, Secrets: bridge.WithRoomPassword(nil, "pw")}}
		n.must(n.db.Rooms().Create(ctx, kept))
		unlisted, code := persist.NewLinkKey(), bridge.NewUUID()
		n.must(n.db.Tickets().Put(ctx, persist.TicketLink, "room link "+unlisted+" r", []byte(`{"role":3}`), later))
		n.must(n.db.Tickets().Put(ctx, persist.TicketLink, bridge.Secret("room code "+code.String()+" r"), nil, later))
		moderator, guest := n.moderatorLink(time.Time{})
		grant := n.join(0, bridge.JoinRequest{Secret: guest}).Grant()

		n.must(n.host.DeleteKept(ctx, "r", endMeeting))
		n.must(n.db.Rooms().Create(ctx, kept))
		for _, key := range []bridge.Secret{unlisted, moderator, guest} {
			n.join(bridge.WrongSecret, bridge.JoinRequest{Secret: key})
		}
		_, err := access.CheckInvite(n.db)(ctx, "r", code)
		n.expect(bridge.NotFound, err)
		n.join(bridge.Forbidden, bridge.JoinRequest{Grant: grant}) // as with a join ticket
		moderator, _ = n.moderatorLink(time.Time{})
		n.join(0, bridge.JoinRequest{Secret: moderator})
	})
}
