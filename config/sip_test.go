package config

import "testing"

func TestSIPHosts(t *testing.T) {
	for text, want := range map[string]int{"Tel.example.org": 0, "2001:db8::1": 0, "example.org:5060": 1, "sip:example.org": 2, "a b": 2} {
		c := Config{SIP: defaultSIP()}
		c.SIP.Listen, c.SIP.TLSName = ":5060", text
		c.SIP.Trunks = []SIPTrunk{{Name: "t", Addresses: []string{"192.0.2.1"}, Register: SIPRegister{Server: text, Username: "u"}}}
		var p Problems
		if c.checkSIP(&p); len(p) != want {
			t.Errorf("%q as sip.tls_name and as the registrar: %v", text, p)
		}
	}
}
