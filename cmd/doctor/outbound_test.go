package doctor

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"dragoman/config"
)

func TestOutboundURLsAreChecked(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	for address, want := range map[string]string{
		server.Listener.Addr().String(): " ok " + server.Listener.Addr().String() + " accepts connections; a request is not tested",
		closedAddress():                 " warn cannot connect",
	} {
		c, url := &checkup{}, "http://user:s3cret@"+address+"/s3cret?key=s3cret"
		c.cfg.Traces.Endpoint = url
		c.cfg.Dialects = []config.Dialect{
			{Name: "asn", Enabled: true, Settings: map[string]any{"callback": url}},
			{Name: "nkmedia", Enabled: true, Settings: map[string]any{"callback": url}},
			{Name: "livekit", Enabled: true, Settings: map[string]any{"webhooks": []any{map[string]any{"url": url}}}},
		}
		text := fmt.Sprint(checkWebhooks(t.Context(), c))
		contains(t, text, "traces.endpoint"+want, "dialects.asn.callback"+want, "dialects.nkmedia.callback"+want, "dialects.livekit.webhooks[0].url"+want)
		if strings.Contains(text, "s3cret") {
			t.Errorf("a finding contains a secret: %s", text)
		}
	}
}

func TestRegistrarOverUDPIsReported(t *testing.T) {
	c := &checkup{}
	c.cfg.SIP.Trunks = []config.SIPTrunk{{}, {Register: config.SIPRegister{Server: closedAddress()}}}
	found := checkRegistrars(t.Context(), c)
	contains(t, fmt.Sprint(found), "sip.trunks[1].register.server ok", "the registration is not tested")
	if len(found) != 1 {
		t.Errorf("want one finding: %v", found)
	}
}
