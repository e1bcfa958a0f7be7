package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/sip/locate"
)

// checkSIP checks the ports, the trunks and the prompts of dial-in.
func checkSIP(ctx context.Context, c *checkup) []Finding {
	s := c.cfg.SIP
	if !s.Enabled() {
		return nil
	}
	var found []Finding
	for _, at := range [][3]string{{"sip.listen", "udp", s.Listen}, {"sip.listen", "tcp", s.Listen}, {"sip.tls_listen", "tcp", s.TLSListen}} {
		if at[2] != "" {
			found = append(found, checkSIPPort(ctx, c, at[0], at[1], at[2]))
		}
	}
	if s.RTPPorts != "" {
		found = append(found, checkRTPPorts(ctx, s))
	}
	if len(s.Trunks) == 0 && !c.cfg.Dev {
		found = append(found, Finding{"sip.trunks", "warn", "is empty: only trunks created through LiveKit's API can call", "add the provider or the PBX to sip.trunks"})
	}
	if s.Number == "" && !c.cfg.Dev {
		found = append(found, Finding{"sip.number", "warn", "not set: invitations do not mention dial-in", "set sip.number to the number that callers dial"})
	}
	if err := serve.CheckSIPPrompts(s.Prompts); err != nil {
		found = append(found, Finding{"sip.prompts", "fail", err.Error(), "correct the directory, or remove sip.prompts"})
	}
	return found
}

// checkSIPPort checks that a port is free or, if the node is running, in use.
func checkSIPPort(ctx context.Context, c *checkup, key, network, address string) Finding {
	place, err := network+" "+address, tryListen(ctx, network, address)
	switch _, port, _ := net.SplitHostPort(address); {
	case port == "0":
		return Finding{key, "ok", place + " selects a free port", ""}
	case c.running && err == nil:
		return Finding{key, "warn", "the running node does not listen on " + place, "restart the node"}
	case c.running:
		return Finding{key, "ok", place + " is open", ""}
	case err == nil:
		return Finding{key, "ok", place + " is free", ""}
	case c.cfg.Dev && address == config.DevSIPListen:
		return Finding{key, "warn", place + " is in use, so dial-in is off", listenAdvice(key, err)}
	}
	return Finding{key, "fail", fmt.Sprintf("cannot listen on %s: %v", place, err), listenAdvice(key, err)}
}

// checkRTPPorts counts the ports that calls can use now.
func checkRTPPorts(ctx context.Context, s config.SIP) Finding {
	const what = "sip.rtp_ports"
	host, free := "", 0
	if a := serve.SIPInterface(s); a.IsValid() {
		host = a.String()
	}
	first, last, _ := s.PortRange() // validated
	isFree := func(port int) bool { return tryListen(ctx, "udp", net.JoinHostPort(host, strconv.Itoa(port))) == nil }
	for port := int(first) + int(first)%2; port <= int(last) && free < s.MaxCalls; port += 2 {
		if isFree(port) && (port == int(last) || isFree(port+1)) {
			free++
		}
	}
	switch {
	case free == 0:
		return Finding{what, "fail", "no pair of UDP ports in " + s.RTPPorts + " is free", "choose another range"}
	case free < s.MaxCalls:
		text := fmt.Sprintf("%s has free ports for %d calls, but sip.max_calls is %d", s.RTPPorts, free, s.MaxCalls)
		return Finding{what, "warn", text, "widen the range to two ports per call, or lower sip.max_calls"}
	}
	return Finding{what, "ok", fmt.Sprintf("udp %s has free ports for %d calls; the firewall must admit the trunks to them", s.RTPPorts, s.MaxCalls), ""}
}

// checkRegistrarDomain checks that a registrar without a port has a server in its trunk's networks.
func checkRegistrarDomain(ctx context.Context, dns *net.Resolver, key string, t config.SIPTrunk) Finding {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	domain, transport := t.Register.Server, strings.ToUpper(t.Register.Transport)
	if transport == "" && t.RequireSRTP {
		transport = locate.TLS
	}
	servers, err := locate.Resolver{DNS: dns}.Locate(ctx, domain, 0, transport)
	if err != nil {
		return Finding{key, "warn", "cannot resolve " + domain + ": " + err.Error(), "correct " + key}
	}
	networks, _ := config.ParseNetworks(t.Addresses) // validated
	for _, s := range servers {
		if len(networks) == 0 || slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(s.Addr.Addr()) }) {
			return Finding{key, "ok", fmt.Sprintf("%s resolves to %s (%s); the registration is not tested", domain, s.Addr, s.Transport), ""}
		}
	}
	return Finding{key, "warn", fmt.Sprintf("%s resolves to %s, outside the trunk's networks", domain, servers[0].Addr), "add the provider's networks to the trunk's addresses"}
}
