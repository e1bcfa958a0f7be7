package dialin

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/node"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listenForCalls(c *config.Config) { c.SIP.Listen = "127.0.0.1:0" }

// bearer is an HTTP client that sends a token.
type bearer string

func (b bearer) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+string(b))
	r.Close = true
	return http.DefaultClient.Do(r)
}

func signedWith(t *testing.T, video auth.VideoGrant, sip auth.SIPGrant) bearer {
	token, err := auth.NewAccessToken("devkey", "secret").SetVideoGrant(&video).SetSIPGrant(&sip).ToJWT()
	must(t, err)
	return bearer(token)
}

func wantCode(t *testing.T, code twirp.ErrorCode, err error) {
	t.Helper()
	if e, ok := errors.AsType[twirp.Error](err); !ok || e.Code() != code {
		t.Errorf("got %v, want %s", err, code)
	}
}

func TestLiveKitTrunksAndRules(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	ctx, url := t.Context(), n.URL()+"/livekit"
	owner := signedWith(t, auth.VideoGrant{RoomAdmin: true, Room: "support"}, auth.SIPGrant{})
	api := livekit.NewSIPProtobufClient(url, signedWith(t, auth.VideoGrant{}, auth.SIPGrant{Admin: true}))
	newTrunk := &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{Numbers: []string{"+200"}, AllowedAddresses: []string{"127.0.0.1"}}}
	_, err := livekit.NewSIPProtobufClient(url, owner).CreateSIPInboundTrunk(ctx, newTrunk)
	wantCode(t, twirp.Unauthenticated, err)
	trunk, err := api.CreateSIPInboundTrunk(ctx, newTrunk)
	must(t, err)
	_, err = api.CreateSIPInboundTrunk(ctx, newTrunk)
	wantCode(t, twirp.InvalidArgument, err)
	_, err = api.CreateSIPParticipant(ctx, &livekit.CreateSIPParticipantRequest{})
	wantCode(t, twirp.Unimplemented, err)
	rule, err := api.CreateSIPDispatchRule(ctx, &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
		TrunkIds: []string{trunk.GetSipTrunkId()},
		Rule:     &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "support", Pin: "42"}}},
	}})
	must(t, err)
	_, err = api.UpdateSIPDispatchRule(ctx, &livekit.UpdateSIPDispatchRuleRequest{
		SipDispatchRuleId: rule.GetSipDispatchRuleId(), Action: &livekit.UpdateSIPDispatchRuleRequest_Update{Update: &livekit.SIPDispatchRuleUpdate{Metadata: new("vip")}},
	})
	must(t, err)
	_, err = api.UpdateSIPInboundTrunk(ctx, &livekit.UpdateSIPInboundTrunkRequest{
		SipTrunkId: trunk.GetSipTrunkId(), Action: &livekit.UpdateSIPInboundTrunkRequest_Update{Update: &livekit.SIPInboundTrunkUpdate{Name: new("pbx")}},
	})
	must(t, err)
	trunks, err := api.ListSIPInboundTrunk(ctx, &livekit.ListSIPInboundTrunkRequest{})
	if must(t, err); len(trunks.GetItems()) != 1 || trunks.GetItems()[0].GetName() != "pbx" {
		t.Errorf("the trunks are %v", trunks)
	}

	conn, err := net.Dial("tcp", n.Ports().SIP)
	must(t, err)
	phone := siptest.NewPhone(t, conn, "+49301234567", "200")
	phone.Call()
	phone.Press("42#0") // the response to the last key follows the join
	list, err := livekit.NewRoomServiceProtobufClient(url, owner).ListParticipants(ctx, &livekit.ListParticipantsRequest{Room: "support"})
	must(t, err)
	if p := list.GetParticipants()[0]; p.GetKind() != livekit.ParticipantInfo_SIP || p.GetMetadata() != "vip" ||
		p.GetAttributes()["sip.ruleID"] != rule.GetSipDispatchRuleId() || strings.Contains(p.String(), "1234567") {
		t.Errorf("the caller is %v", p)
	}
	phone.Do(200, "BYE", "")

	_, err = api.DeleteSIPDispatchRule(ctx, &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: rule.GetSipDispatchRuleId()})
	must(t, err)
	_, err = api.DeleteSIPTrunk(ctx, &livekit.DeleteSIPTrunkRequest{SipTrunkId: trunk.GetSipTrunkId()})
	must(t, err)
	_, err = api.GetSIPInboundTrunk(ctx, &livekit.GetSIPInboundTrunkRequest{SipTrunkId: trunk.GetSipTrunkId()})
	wantCode(t, twirp.NotFound, err)
}

func TestCardShowsThePINOnlyToAFullKey(t *testing.T) {
	const full, readOnly = "a key with all rights", "a key that only reads"
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.SIP.Number, c.Admin.Keys = "+4930100", []config.AdminKey{{Name: "full", Key: full}, {Name: "reader", Key: readOnly, ReadOnly: true}}
	}})
	operator := node.Operator(n.Admin())
	operator.Key = full
	number, err := operator.SetDialIn(t.Context(), "r", admin.DialInRequest{ID: siptest.ID})
	must(t, err)
	card, err := operator.Card(t.Context(), "r")
	if must(t, err); *card.DialIn != (admin.DialIn{Number: "+4930100", ID: siptest.ID, PIN: number.PIN}) || number.PIN == "" {
		t.Errorf("the card has %+v", card.DialIn)
	}
	operator.Key = readOnly
	card, err = operator.Card(t.Context(), "r")
	if must(t, err); card.DialIn.PIN != "" || operator.DeleteDialIn(t.Context(), "r") == nil {
		t.Errorf("a read-only key reads %+v, or deletes the number", card.DialIn)
	}
}

func TestTrunkEndsWithItsKey(t *testing.T) {
	for name, c := range map[string]struct {
		revoke bool
		starts [][]string // the keys at each restart
		status int
	}{
		"rotated": {false, [][]string{{"devkey", "next"}, {"next"}}, 200},
		"removed": {false, [][]string{{"next"}}, 403},
		"revoked": {true, [][]string{{"devkey"}}, 403},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			start := func(names ...string) *node.Node {
				return node.Start(t, node.Options{Config: func(c *config.Config) {
					var keys []any
					for _, name := range names {
						keys = append(keys, map[string]any{"key": name, "secret": "secret"})
					}
					listenForCalls(c)
					c.DataDir, c.SIP.Trunks = data, []config.SIPTrunk{{Name: "other", Addresses: []string{"127.0.0.2"}}}
					c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{"keys": keys}}}
				}})
			}
			n := start("devkey")
			api := livekit.NewSIPProtobufClient(n.URL()+"/livekit", signedWith(t, auth.VideoGrant{}, auth.SIPGrant{Admin: true}))
			_, err := api.CreateSIPInboundTrunk(t.Context(), &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{AllowedAddresses: []string{"127.0.0.1"}}})
			must(t, err)
			if c.revoke {
				must(t, node.Operator(n.Admin()).RevokeGrant(t.Context(), "any", "api_key:devkey"))
			}
			for _, keys := range c.starts {
				must(t, n.Close())
				n = start(keys...)
			}
			scriptedPhone(t, n, "100").Do(c.status, "OPTIONS", "")
		})
	}
}
