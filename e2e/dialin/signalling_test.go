//go:build long

package dialin

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// Kamailio closes its connection after it has forwarded the ACK.
func TestKickReachesAProxyThatHasDisconnected(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	operator, number := openRoom(t, n)
	phone := startSoftphone(t, 440, "<sip:+49301234567@127.0.0.1>;audio_codecs=PCMA")
	phone.dial("sip:" + number.ID + "@" + startKamailio(t, `$du = "sip:`+n.Ports().SIP+`;transport=tcp";`))
	phone.press(number.PIN)
	id := awaitCaller(t, operator, "joins", func(p admin.Participant) bool { return len(p.Streams) == 1 })
	must(t, operator.Kick(t.Context(), room, admin.Kick{Participant: id}))
	phone.awaitOutput("terminated")
}

func TestCallerHearsTheRestartNotice(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		listenForCalls(c)
		c.Drain.Timeout = 6 * time.Second
	}})
	operator, number := openRoom(t, n)
	phone := startSoftphone(t, 440, "<sip:+49301234567@127.0.0.1>;audio_codecs=PCMA")
	phone.dial("sip:" + number.ID + "@" + n.Ports().SIP)
	phone.press(number.PIN)
	awaitCaller(t, operator, "joins", func(p admin.Participant) bool { return len(p.Streams) == 1 })
	phone.press("000")
	hearsSpeech := func() bool {
		_, _, samples := phone.recording()
		return slices.ContainsFunc(samples, func(s int16) bool { return s > 3000 })
	}
	await(t, "the greeting stops", func() bool { return !hearsSpeech() })
	n.Drain(true)
	await(t, "the notice plays", hearsSpeech)
	phone.awaitOutput("terminated")
}

func TestGatewayWithMultipartAnd100rel(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	_, number := openRoom(t, n)
	scenario := sippScenario(number.PIN, "Require: 100rel\nContent-Type: multipart/mixed;boundary=part\n", "--part\nContent-Type: application/sdp\n\n"+
		sippOffer()+"\n--part\nContent-Type: application/gtd\nContent-Disposition: signal;handling=optional\n\nIAM,\n\n--part--\n")
	runSIPp(t, n, scenario, number.ID, 1)
	if !strings.Contains(readMetrics(t, n), "sip_joined_total 2\n") {
		t.Error("the calls have not joined")
	}
}
