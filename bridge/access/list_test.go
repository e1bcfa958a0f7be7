package access_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

func (n node) equal(what string, got, want any) {
	n.Helper()
	if !reflect.DeepEqual(got, want) {
		n.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

// expectGrants compares the kind, the state and the participants of each entry.
func (n node) expectGrants(want ...string) {
	n.Helper()
	all, err := n.host.ListGrants(n.Context(), "r")
	n.must(err)
	var got []string
	for _, e := range all {
		text := fmt.Sprint(e.Kind, " ", e.State)
		for _, p := range e.Sessions {
			text += " " + p.Name
		}
		got = append(got, text)
	}
	n.equal("grants", strings.Join(got, ", "), strings.Join(want, ", "))
}

func (n node) logIn(name string) persist.AccountID {
	a, err := n.db.Accounts().LogIn(n.Context(), persist.Account{User: bridge.UserID(name), Name: name})
	n.must(err)
	return a.ID
}

// storeMeeting replaces the room with that of Ann's meeting.
func (n node) storeMeeting(spec bridge.Spec, attendees ...persist.Attendee) persist.Meeting {
	n.closeRoom()
	spec.ID = "r"
	ann := n.logIn("ann")
	m := persist.Meeting{
		ID: persist.NewMeetingID(), Room: persist.StoredRoom{Spec: spec, Creator: ann}, Creator: ann, Timeless: true, Attendees: attendees,
	}
	n.must(n.db.Meetings().Create(n.Context(), m))
	return m
}

func TestOnlyALiveKitTokenIsRevokedWithItsUser(t *testing.T) {
	onNode(t, func(n node) {
		for user, c := range map[bridge.UserID]struct {
			kind    bridge.GrantKind
			dialect string
			login   bridge.Code
		}{
			"ann": {bridge.GrantToken, "livekit", bridge.Unauthenticated},
			"ben": {bridge.GrantToken, "asn", 0},
			"cy":  {bridge.GrantLink, "livekit", 0},
		} {
			g := bridge.Grant{ID: bridge.GrantID(user), Kind: c.kind, Role: bridge.Speaker, Issued: time.Now()}
			s := n.join(0, bridge.JoinRequest{User: user, Dialect: c.dialect, Grant: g})
			n.must(n.host.Revoke(n.Context(), "r", g.ID))
			n.expectRevoked(s)
			_, err := n.revoked.Verify(n.Context(), gate.Login{User: user, Issued: g.Issued})
			n.expect(c.login, err)
		}
	})
}

func TestParticipantsAreListedUnderTheirGrants(t *testing.T) {
	onNode(t, func(n node) {
		n.storeMeeting(bridge.Spec{Users: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "pw"}})
		for _, req := range []bridge.JoinRequest{
			{Name: "Ann", User: "ann"},
			{Name: "Laptop", User: "ann", Secret: "pw"},
			{Name: "Tablet", User: "ann", Grant: bridge.Grant{ID: "token-1"}},
			{Name: "Ben", User: "ben"},
			{Name: "Cy", Secret: "pw"},
			{Name: "Moved", Grant: bridge.Grant{Kind: bridge.GrantServer, Role: bridge.Speaker}},
		} {
			n.join(0, req)
		}
		n.expectGrants("owner valid Ann Laptop", "account valid Ben", "password valid Cy", "token valid Tablet", "server valid Moved")
		n.expect(bridge.BadRequest, n.host.Revoke(n.Context(), "r", bridge.PasswordGrantID(bridge.Moderator)))
		n.expect(bridge.NotFound, n.host.Revoke(n.Context(), "r", ""))
		n.expect(bridge.NotFound, n.host.Revoke(n.Context(), "r", "unknown"))
	})
}

func TestStoredCredentialsAreListedAndRevoked(t *testing.T) {
	onNode(t, func(n node) {
		ctx := n.Context()
		n.storeMeeting(bridge.Spec{Invited: true}, persist.Attendee{Account: n.logIn("ben")})
		n.must(n.db.Invites().Create(ctx, persist.Invite{Code: persist.NewInviteCode(), Room: "r", Active: true, Expires: time.Now()}))
		_, _, err := n.db.DialIns().Put(ctx, "r", nil)
		n.must(err)
		n.must(n.db.StreamKeys().Create(ctx, persist.StreamKey{ID: bridge.NewUUID(), Hash: "h", Room: "r", Disabled: true}))
		for id, rule := range map[string]persist.DispatchRule{
			"name": {Room: "r"}, "prefix": {Append: persist.AppendCaller}, "other name": {}, "other prefix": {Room: "s", Append: persist.AppendCaller},
		} {
			n.must(n.db.DialIns().ChangeRoute(ctx, id, func([]persist.CallRoute) (*persist.CallRoute, error) {
				return &persist.CallRoute{ID: id, Rule: &rule}, nil
			}))
		}
		n.expectGrants("owner valid", "invitation expired", "pin valid", "invitee valid", "pin valid", "stream_key disabled",
			"call_rule valid", "call_rule valid")
		n.equal("invitee", n.list(access.KindInvitee)[0].Holder, "ben")
		for _, kind := range []bridge.GrantKind{bridge.GrantInvitation, bridge.GrantPIN, access.KindInvitee, bridge.GrantStreamKey, bridge.GrantCallRule} {
			n.must(n.host.Revoke(ctx, "r", n.list(kind)[0].ID))
		}
		n.expectGrants("owner valid", "invitee revoked", "call_rule valid")
	})
}

func TestRemovedAPIKeyIsListedOnlyWithItsGrants(t *testing.T) {
	onNode(t, func(n node) {
		ctx := n.Context()
		n.must(n.host.SetAPIKeys(ctx, []string{"unused", "used"}))
		n.join(0, bridge.JoinRequest{Grant: bridge.Grant{ID: "t", Kind: bridge.GrantToken, Role: bridge.Speaker, Issuer: bridge.KeyIssuer("used")}})
		n.must(n.host.SetAPIKeys(ctx, []string{"local"}))
		n.must(n.otherNode(access.Config{}).host.SetAPIKeys(ctx, []string{"remote"}))
		states := map[bridge.GrantID]access.State{}
		for _, e := range n.list(access.KindAPIKey) {
			states[e.ID] = e.State
		}
		n.equal("keys", states, map[bridge.GrantID]access.State{
			"api_key:used": access.Expired, "api_key:local": access.Valid, "api_key:remote": access.Valid,
		})
		n.must(n.host.Revoke(ctx, "r", "api_key:unused"))
		n.expect(bridge.NotFound, n.host.Revoke(ctx, "r", "api_key:unknown"))
	})
}

func TestLinkWithoutARealmIsInvalidInAPublicRoom(t *testing.T) {
	onNode(t, func(n node) {
		old := persist.NewLinkKey()
		n.must(n.db.Tickets().Put(n.Context(), persist.TicketLink, "room link "+old+" r", []byte(`{"role":3}`), time.Now().Add(time.Hour)))
		n.closeRoom()
		n.must(n.host.Create(n.Context(), bridge.Spec{ID: "r"}))
		n.join(bridge.Forbidden, bridge.JoinRequest{Secret: old})
		n.equal("state", n.list(bridge.GrantLink)[0].State, access.OtherRoom)
	})
}

func TestStreamKeysOfAllPagesAreListed(t *testing.T) {
	onNode(t, func(n node) {
		const keys = 101 // the store's pages have 100
		for i := range keys {
			n.must(n.db.StreamKeys().Create(n.Context(), persist.StreamKey{ID: bridge.NewUUID(), Hash: fmt.Sprint(i), Room: "r"}))
		}
		n.equal("stream keys", len(n.list(bridge.GrantStreamKey)), keys)
	})
}
