package doctor

import (
	"fmt"
	"net"
	"testing"

	"dragoman/config"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/testkit/vacant"
)

func TestSIPPortsInUse(t *testing.T) {
	port := 1
	for port%2 == 1 {
		port, _ = vacant.Port() // listening reports a failure
	}
	c := &checkup{cfg: config.Development()}
	c.cfg.SIP.Listen, c.cfg.SIP.RTPPorts = fmt.Sprint("127.0.0.1:", port), fmt.Sprintf("%d-%[1]d", port)
	grades := func() (all string) {
		for _, f := range checkSIP(t.Context(), c) {
			all += f.Grade + " "
		}
		return all
	}
	if got := grades(); got != "ok ok warn " {
		t.Errorf("with one free RTP port: %s", got)
	}
	taken, err := net.ListenPacket("udp", c.cfg.SIP.Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	if got := grades(); got != "fail ok fail " {
		t.Errorf("with the UDP port in use: %s", got)
	}
}

func TestRTCPPortInUse(t *testing.T) {
	port := 0
	for port%2 == 0 {
		taken, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		port = taken.LocalAddr().(*net.UDPAddr).Port
	}
	s := config.Development().SIP
	s.RTPPorts = fmt.Sprintf("%d-%d", port-1, port)
	if f := checkRTPPorts(t.Context(), s); f.Grade != "fail" {
		t.Errorf("%+v", f)
	}
}

func TestRegistrarDomain(t *testing.T) {
	dns := siptest.StartDNS(t, "_sip._tcp.provider.test. SRV 0 0 7000 a.test.", "a.test. A 127.0.0.2")
	for _, c := range [][3]string{{"provider.test", "127.0.0.2", "ok"}, {"provider.test", "127.0.0.3", "warn"}, {"other.test", "127.0.0.2", "warn"}} {
		trunk := config.SIPTrunk{Addresses: c[1:2], Register: config.SIPRegister{Server: c[0]}}
		if f := checkRegistrarDomain(t.Context(), dns, "key", trunk); f.Grade != c[2] {
			t.Errorf("%v: %+v", c, f)
		}
	}
}
