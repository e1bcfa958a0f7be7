package livekit_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/livekit/protocol/auth"

	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// The grants are those that livekit-server-sdk 2.21.0 and the Go SDK send.
func TestUnimplementedMethodsWithTheGrantsOfTheSDKs(t *testing.T) {
	sipAdmin, creates := auth.ClaimGrants{SIP: &auth.SIPGrant{Admin: true}}, auth.ClaimGrants{Video: &auth.VideoGrant{RoomCreate: true}}
	for calls, grants := range map[string]auth.ClaimGrants{
		"SIP/CreateSIPParticipant":   {SIP: &auth.SIPGrant{Call: true}},
		"SIP/TransferSIPParticipant": {SIP: &auth.SIPGrant{Call: true}, Video: &auth.VideoGrant{RoomAdmin: true, Room: "r"}},
		"SIP/CreateSIPTrunk SIP/CreateSIPOutboundTrunk SIP/UpdateSIPOutboundTrunk SIP/ListSIPOutboundTrunk": sipAdmin,
		"Connector/DialWhatsAppCall Connector/AcceptWhatsAppCall Connector/ConnectWhatsAppCall":             creates,
		"Connector/DisconnectWhatsAppCall Connector/ConnectTwilioCall":                                      creates,
		"SIP/StartSIPSensitiveInput SIP/StopSIPSensitiveInput SIP/ListSIPSensitiveInputs":                   {SIP: &auth.SIPGrant{Call: true}},
		"Connector/StartConnectorSensitiveInput Connector/StopConnectorSensitiveInput":                      creates,
		"Connector/ListConnectorSensitiveInputs":                                                            creates,
		"PhoneNumberService/ListPhoneNumbers":                                                               sipAdmin,
		"CloudAgent/ListAgents":                                                                             {Agent: &auth.AgentGrant{Admin: true}},
		"Egress/StartWebEgress":                                                                             {Video: &auth.VideoGrant{RoomRecord: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, reported := &world{dialecttest.New(t, dialecttest.Options{})}, make(chan string, 10)
			w.Env.Dev, w.Env.Unsupported = true, func(name, _ string) { reported <- name }
			w.Open(dialect.New())
			defer w.Close()
			signer := auth.NewAccessToken("devkey", "secret")
			*signer.GetGrants() = grants
			text, err := signer.ToJWT()
			if err != nil {
				t.Fatal(err)
			}
			for call := range strings.FieldsSeq(calls) {
				if status := w.postJSON(call, ""); status != http.StatusUnauthorized || len(reported) > 0 {
					t.Errorf("%s without a token: status %d", call, status)
				}
				if status := w.postJSON(call, text); status != http.StatusNotImplemented || len(reported) != 1 || <-reported != call {
					t.Errorf("%s: status %d, or not reported", call, status)
				}
			}
			if grants.SIP != nil && grants.SIP.Call && w.postJSON("SIP/ListSIPInboundTrunk", text) != http.StatusUnauthorized {
				t.Error("sip.call lists the trunks")
			}
		})
	}
}

func (w *world) postJSON(call, token string) (status int) {
	r, err := http.NewRequest(http.MethodPost, "http://dragoman.test/twirp/livekit."+call, strings.NewReader("{}"))
	if err != nil {
		w.T.Fatal(err)
	}
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	res, err := dialecttest.HTTPClient(w.Local).Do(r)
	if err != nil {
		w.T.Fatal(err)
	}
	defer res.Body.Close()
	return res.StatusCode
}
