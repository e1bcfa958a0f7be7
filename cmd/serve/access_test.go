package serve

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	lkauth "github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript"
)

func (s *Server) expectAdmin(t *testing.T, want int, method, path string, in, out any) {
	t.Helper()
	if got := s.adminRequest(t, method, path, in, out); got != want {
		t.Fatalf("%s %s: status %d, want %d", method, path, got, want)
	}
}

func (s *Server) expectPost(t *testing.T, want int, path, token, contentType, body string) []byte {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.Ports().HTTP+path, strings.NewReader(body))
	noError(t, err)
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {contentType}}
	resp, err := httpOf(t).Do(r)
	noError(t, err)
	defer resp.Body.Close()
	data, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != want {
		t.Fatalf("%s: status %d, want %d: %s", path, resp.StatusCode, want, data)
	}
	return data
}

func (s *Server) expectPublish(t *testing.T, want int, path, token string) {
	t.Helper()
	s.expectPost(t, want, path, token, "application/sdp", transcript.Wish{Type: "offer", Audio: "sendonly"}.Offer())
}

func signLiveKit(t *testing.T, key, identity string) string {
	token, err := lkauth.NewAccessToken(key, "secret").SetIdentity(identity).SetSIPGrant(&lkauth.SIPGrant{Admin: true}).
		SetVideoGrant(&lkauth.VideoGrant{RoomJoin: identity != "", Room: "r", RoomCreate: true, IngressAdmin: true}).ToJWT()
	noError(t, err)
	return token
}

func (s *Server) callTwirp(t *testing.T, key, method, body string) []byte {
	t.Helper()
	return s.expectPost(t, 200, "/livekit/twirp/livekit."+method, signLiveKit(t, key, ""), "application/json", body)
}

func (s *Server) findGrant(t *testing.T, kind bridge.GrantKind) admin.Grant {
	t.Helper()
	var list admin.Grants
	s.expectAdmin(t, 200, "GET", "rooms/r/grants", nil, &list)
	i := slices.IndexFunc(list.Grants, func(g admin.Grant) bool { return g.Kind == kind })
	if i < 0 {
		t.Fatalf("no %s in %+v", kind, list)
	}
	return list.Grants[i]
}

func TestCredentialsOfAClosedRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		var link admin.Link
		var key admin.StreamKey
		s.expectAdmin(t, 201, "POST", "rooms", admin.Spec{ID: "r", Password: new("one")}, nil)
		s.expectAdmin(t, 201, "POST", "rooms/r/links", admin.LinkRequest{Moderator: true}, &link)
		s.expectAdmin(t, 201, "POST", "stream-keys", admin.StreamKeyRequest{Room: "r"}, &key)
		s.expectAdmin(t, 204, "DELETE", "rooms/r", nil, nil)
		joinByLink := func() (*client.Client, error) {
			return client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "r", Name: "Mo", Password: link.Key})
		}

		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "r", Users: true, Creator: bridge.Creator{User: "file:eve"}}))
		if _, err := joinByLink(); err == nil {
			t.Fatal("the link admits to a user's room")
		}
		s.expectAdmin(t, 204, "DELETE", "rooms/r", nil, nil)
		s.callTwirp(t, "devkey", "RoomService/CreateRoom", `{"name": "r"}`)
		s.expectPublish(t, 403, "/whip/r", key.Key)
		s.expectAdmin(t, 204, "DELETE", "rooms/r", nil, nil)

		s.expectAdmin(t, 201, "POST", "rooms", admin.Spec{ID: "r", Password: new("two")}, nil)
		s.expectPublish(t, 201, "/whip/r", key.Key)
		mo, err := joinByLink()
		noError(t, err)
		defer mo.Close()
		s.expectAdmin(t, 404, "DELETE", "rooms/other/grants/"+string(link.ID), nil, nil)
		s.expectAdmin(t, 400, "DELETE", "rooms/r/grants/password-speaker", nil, nil)
		s.expectAdmin(t, 204, "DELETE", "rooms/r/grants/"+string(link.ID), nil, nil)
		s.expectAdmin(t, 204, "DELETE", "rooms/r/grants/"+string(s.findGrant(t, bridge.GrantStreamKey).ID), nil, nil)
		s.expectPublish(t, 401, "/whip/r", key.Key)
		select {
		case <-mo.Done():
		case <-time.After(testkit.Timeout):
			t.Error("the holder of the revoked link is still connected")
		}
	})
}

func TestGrantsOfAnAPIKey(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		s := startReloadable(t, &c)
		setKeys := func(names ...string) {
			var keys []any
			for _, name := range names {
				keys = append(keys, map[string]any{"key": name, "secret": "secret"})
			}
			c.Dialects = slices.Clone(c.Dialects)
			c.Dialects[slices.IndexFunc(c.Dialects, isLiveKit)].Settings = map[string]any{"keys": keys}
			s.expectAdmin(t, 200, "POST", "nodes/reload", struct{}{}, nil)
		}
		var ingress struct {
			ID  string `json:"ingress_id"`
			Key string `json:"stream_key"`
		}
		expect := func(status int, ruleState string) {
			t.Helper()
			s.expectPublish(t, status, "/livekit/w", ingress.Key)
			if rule := s.findGrant(t, bridge.GrantCallRule); string(rule.State) != ruleState {
				t.Errorf("the rule is %+v, want %s", rule, ruleState)
			}
		}
		setKeys("old")
		noError(t, json.Unmarshal(s.callTwirp(t, "old", "Ingress/CreateIngress", `{"input_type": 1, "room_name": "r", "participant_identity": "cam"}`), &ingress))
		s.callTwirp(t, "old", "SIP/CreateSIPDispatchRule", `{"rule": {"dispatch_rule_direct": {"room_name": "r"}}}`)
		setKeys("old", "new")
		setKeys("new")
		expect(201, "valid")
		setKeys("other")
		wait(t, "the encoder's end", func() bool { return s.whip.Load().Stats().Sessions == 0 })
		expect(403, "revoked")
		s.callTwirp(t, "other", "Ingress/UpdateIngress", `{"ingress_id": "`+ingress.ID+`"}`)
		expect(201, "revoked")

		ann, ben := signLiveKit(t, "other", "ann"), signLiveKit(t, "other", "ben")
		s.expectPublish(t, 201, "/livekit/whip/v1", ann)
		s.expectAdmin(t, 204, "DELETE", "rooms/r/grants/"+string(s.findGrant(t, bridge.GrantToken).ID), nil, nil)
		s.expectPublish(t, 401, "/livekit/whip/v1", ann)
		s.expectPublish(t, 201, "/livekit/whip/v1", ben)
		s.expectAdmin(t, 204, "DELETE", "rooms/r/grants/api_key:other", nil, nil)
		s.expectPublish(t, 403, "/livekit/whip/v1", ben)
		expect(403, "revoked")
		s.expectAdmin(t, 200, "POST", "users/revoke", map[string]string{"user": "livekit:cam"}, nil)
		expect(401, "revoked")
	})
}

func TestRevokeAnEventsGrants(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		m := persist.Meeting{
			ID: persist.NewMeetingID(), Timeless: true, Creator: persist.AccountOf("file:ann"),
			Room:      persist.StoredRoom{Spec: bridge.Spec{ID: "r", Invited: true}, Creator: persist.AccountOf("file:ann")},
			Attendees: []persist.Attendee{{Contact: persist.Contact{Mail: "guest@example.net"}}},
		}
		noError(t, s.db.Meetings().Create(t.Context(), m))
		noError(t, s.db.Invites().Create(t.Context(), persist.Invite{Code: persist.NewInviteCode(), Room: "r", Active: true}))
		s.expectAdmin(t, 201, "POST", "rooms/r/dial-in", admin.DialInRequest{}, nil)
		for _, step := range [][2]bridge.GrantKind{
			{"", "owner invitation pin invitee pin api_key "},
			{"invitee", "owner invitation pin api_key "},
			{"pin", "owner invitation api_key "},
			{"invitation", "owner api_key "},
		} {
			if step[0] != "" {
				s.expectAdmin(t, 204, "DELETE", "rooms/r/grants/"+string(s.findGrant(t, step[0]).ID), nil, nil)
			}
			var list admin.Grants
			var kinds bridge.GrantKind
			s.expectAdmin(t, 200, "GET", "rooms/r/grants", nil, &list)
			for _, g := range list.Grants {
				kinds += g.Kind + " "
			}
			if kinds != step[1] {
				t.Errorf("after revoking %q, the room has %s", step[0], kinds)
			}
		}
	})
}

func TestRevokeLoginsOnly(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		issued := bridge.Grant{Issuer: bridge.AccountIssuer("file:ann"), Issued: time.Now()}
		for _, only := range []bool{true, false} {
			s.expectAdmin(t, 200, "POST", "users/revoke", admin.Revoke{User: "file:ann", LoginsOnly: only}, nil)
			if err := s.db.revoked.CheckGrant(t.Context(), issued); (err == nil) != only {
				t.Errorf("logins only %v: the user's grant yields %v", only, err)
			}
		}
	})
}
