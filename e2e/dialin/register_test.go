//go:build long

package dialin

import (
	"net"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/node"
)

// registrarRoute makes Kamailio a provider that sends calls only to registered devices.
const registrarRoute = `if (method == "REGISTER") {
			if (!pv_www_authenticate("$fd", "sesame", "0") || $au != "ann") {
				www_challenge("$fd", "1");
				exit;
			}
			save("location");
			exit;
		}
		if (!lookup("location")) {
			sl_send_reply("404", "Not Registered");
			exit;
		}`

func TestCallThroughARegistrar(t *testing.T) {
	provider := startKamailio(t, registrarRoute)
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = siptest.StartDNS(t, `provider.test. NAPTR 10 0 "s" "SIP+D2U" "" servers.test.`,
		"servers.test. SRV 0 0 "+strings.TrimPrefix(provider, "127.0.0.1:")+" proxy.test.", "proxy.test. A 127.0.0.1")
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		listenForCalls(c)
		c.SIP.Trunks = []config.SIPTrunk{{
			Name: "provider", Addresses: []string{"127.0.0.1"}, Register: config.SIPRegister{Server: "provider.test", Username: "100", Login: "ann", Password: "sesame"},
		}}
	}})
	operator, number := openRoom(t, n)
	await(t, "the node registers", func() bool { return strings.Contains(readMetrics(t, n), "sip_registrations 1\n") })
	phone := startSoftphone(t, 440, "<sip:+49301234567@127.0.0.1>;audio_codecs=PCMA")
	phone.dial("sip:100@" + provider)
	phone.press(number.ID + number.PIN)
	awaitCaller(t, operator, "joins", func(p admin.Participant) bool { return len(p.Streams) == 1 })

	must(t, n.Close()) // hangs up, and removes the registration
	phone.awaitOutput("terminated")
	phone.enter("/dial sip:100@" + provider + "\n")
	phone.awaitOutput("404 Not Registered")
}
