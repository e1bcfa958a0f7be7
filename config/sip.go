package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// SIP is dial-in by telephone, through SIP trunks.
type SIP struct {
	// Telephone number that callers dial, as shown in invitations, such as +49301234567. Empty: invitations do not
	// mention dial-in.
	Number string
	// Address and port for SIP over UDP and TCP, such as :5060. Empty: none; development mode uses 127.0.0.1:5060
	// if that is free.
	Listen string
	// Address and port for SIP over TLS, such as :5061, with the certificate of tls.mode. Only such calls can use
	// SRTP. Empty: none.
	TLSListen string
	// Host name or IP address in the Contact header of calls over TLS. It must lead to this node only. Empty: the name
	// of the certificate that the trunk has called.
	TLSName string
	// IP address at which trunks reach this node, for the Contact header and the SDP. Empty: the address in listen,
	// or else the one that media.advertise selects.
	Address string
	// Range of UDP ports for RTP and RTCP. Each call uses two. Empty: any free port.
	RTPPorts string
	// Sources from which calls are accepted. Empty: none, except for trunks created through LiveKit's API, and
	// loopback addresses in development mode.
	Trunks []SIPTrunk
	// Directory with Ogg Opus files that replace the spoken prompts of the same name. Empty: the built-in prompts
	// in the first of languages.
	Prompts string
	// Mute callers when they join. They unmute with the key 1.
	StartMuted bool
	// Put callers' whole numbers into the attributes and room names of LiveKit dispatch rules.
	ShowNumbers bool
	// Maximum number of concurrent calls on this node. Must be positive.
	MaxCalls int
	// Time after which a call is ended. Must be positive.
	MaxDuration time.Duration
	// Time without RTP or RTCP after which a call that is not on hold is ended. Must be positive.
	RTPTimeout time.Duration
}

// SIPTrunk is a provider or a PBX. It needs addresses, a username or both.
type SIPTrunk struct {
	// Unique name of the trunk, shown in the log.
	Name string
	// IP addresses or networks (192.0.2.0/24) from which the trunk sends SIP. Empty: any, with username.
	Addresses []string
	// IP addresses or networks from which the trunk sends RTP. Empty: addresses, or else the address that sent the
	// call.
	MediaAddresses []string
	// User name with which the trunk authenticates each call (digest authentication). Empty: none.
	Username string
	// Password for username. Set both or neither.
	Password bridge.Secret
	// Refuse calls without TLS and SRTP.
	RequireSRTP bool `yaml:"require_srtp"`
	// Calling numbers that many persons use, such as that of a switchboard. Each of their calls counts as another
	// person for bans and forced mutes. Empty: none.
	SharedNumbers []string
	Register      SIPRegister
}

// SIPRegister is an account at a provider that sends calls only to registered devices.
type SIPRegister struct {
	// The provider's registrar: a host and port, such as sip.example.org:5060, or a domain whose NAPTR, SRV or address
	// records lead into the trunk's addresses. Empty: no registration.
	Server string
	// Transport to the registrar. Empty: as the DNS records select, or else udp. One of: udp, tcp, tls.
	Transport string
	// Domain of the account. Empty: the host of server.
	Domain string
	// User name of the account. Required if server is set.
	Username string
	// Name with which the account authenticates. Empty: username.
	Login string
	// Password of the account. Empty: none.
	Password bridge.Secret
}

// DevSIPListen is sip.listen in development mode.
const DevSIPListen = "127.0.0.1:5060"

func defaultSIP() SIP {
	return SIP{RTPPorts: "20000-20999", StartMuted: true, MaxCalls: 200, MaxDuration: 12 * time.Hour, RTPTimeout: 30 * time.Second}
}

// Enabled reports whether the node accepts calls.
func (s SIP) Enabled() bool { return s.Listen != "" || s.TLSListen != "" }

// PortRange returns the bounds of RTPPorts. Both are 0 if that is empty; ok is false if it is invalid.
func (s SIP) PortRange() (first, last uint16, ok bool) {
	if s.RTPPorts == "" {
		return 0, 0, true
	}
	from, to, _ := strings.Cut(s.RTPPorts, "-")
	a, errFirst := strconv.ParseUint(strings.TrimSpace(from), 10, 16)
	b, errLast := strconv.ParseUint(strings.TrimSpace(to), 10, 16)
	return uint16(a), uint16(b), errFirst == nil && errLast == nil && a > 0 && a+a%2 <= b
}

func (c *Config) checkSIP(p *Problems) {
	s := c.SIP
	for _, l := range [][2]string{{"sip.listen", s.Listen}, {"sip.tls_listen", s.TLSListen}} {
		if l[1] != "" {
			p.checkAddress(l[0], l[1])
		}
	}
	if s.TLSListen != "" && c.TLS.Mode == "off" {
		p.addf("sip.tls_listen", "needs a certificate: set tls.mode")
	}
	if a, err := netip.ParseAddr(s.Address); s.Address != "" && (err != nil || a.IsUnspecified()) {
		p.addf("sip.address", "%q is not an IP address", s.Address)
	}
	if s.TLSName != "" && !isSIPHost(s.TLSName) {
		p.addf("sip.tls_name", "%q is not a host name or an IP address", s.TLSName)
	}
	if _, _, ok := s.PortRange(); !ok {
		p.addf("sip.rtp_ports", "%q is not a range with an even port, such as 20000-20999", s.RTPPorts)
	}
	if len(s.Trunks) > 0 && !s.Enabled() {
		p.addf("sip.listen", "is missing: sip.trunks needs it or sip.tls_listen")
	}
	p.positive("sip.max_calls", int64(s.MaxCalls))
	p.positive("sip.max_duration", int64(s.MaxDuration))
	p.positive("sip.rtp_timeout", int64(s.RTPTimeout))
	s.checkTrunks(p)
}

func (s SIP) checkTrunks(p *Problems) {
	names := map[string]bool{"": true}
	for i, t := range s.Trunks {
		path := fmt.Sprintf("sip.trunks[%d]", i)
		if names[t.Name] {
			p.addf(path+".name", "is missing or not unique")
		}
		names[t.Name] = true
		t.check(p, path)
		t.Register.check(p, path+".register", s.Listen != "")
	}
}

func (t SIPTrunk) check(p *Problems, path string) {
	p.checkNetworks(path+".addresses", t.Addresses)
	p.checkNetworks(path+".media_addresses", t.MediaAddresses)
	if len(t.Addresses) == 0 && t.Username == "" {
		p.addf(path+".addresses", "is missing: a trunk needs addresses, or username and password")
	}
	if (t.Username == "") != (t.Password == "") {
		p.addf(path+".username", "must be set together with password")
	}
}

func (r SIPRegister) check(p *Problems, path string, hasUDP bool) {
	if r == (SIPRegister{}) {
		return
	}
	if !isSIPHost(r.Server) {
		p.checkAddress(path+".server", r.Server)
	}
	if r.Username == "" {
		p.addf(path+".username", "is missing")
	}
	if r.Transport != "" {
		p.oneOf(path+".transport", r.Transport, "udp", "tcp", "tls")
	}
	if !hasUDP && (r.Transport == "" || r.Transport == "udp") {
		p.addf(path+".transport", "udp needs sip.listen")
	}
}

// isSIPHost reports whether text is a host name or an IP address, without a port.
func isSIPHost(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil || text != "" && strings.Trim(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz0123456789.-") == ""
}
