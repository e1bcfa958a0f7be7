package sip

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// handshake describes the TLS handshake of an accepted connection. It is complete before the first message arrives.
type handshake struct {
	serverName string            // that the client has requested; may be empty
	leaf       *x509.Certificate // of this node; nil: unknown
}

// acceptTLS is tls.Server, and records the handshake.
func acceptTLS(conn net.Conn, config *tls.Config) (net.Conn, *handshake) {
	h := &handshake{}
	return tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		h.serverName = hello.ServerName
		if config.GetCertificate != nil {
			if cert, _ := config.GetCertificate(hello); cert != nil { // the handshake reports an error
				h.leaf = cert.Leaf
			}
		}
		return config, nil
	}}), h
}

// certifiedName returns a name of the certificate, preferably the one that was called. It returns "" if the client has
// called an IP address, because no name is then known to lead to this node.
func (h *handshake) certifiedName(called string) string {
	isAddress := func(host string) bool { return net.ParseIP(strings.Trim(host, "[]")) != nil }
	if h.leaf == nil || isAddress(cmp.Or(h.serverName, called)) {
		return ""
	}
	for _, name := range slices.Concat([]string{h.serverName, called}, h.leaf.DNSNames) {
		if !strings.Contains(name, "*") && h.leaf.VerifyHostname(name) == nil {
			return name
		}
	}
	return ""
}

// publicAddress returns the address under which the other end of a flow reaches this node.
func (s *Server) publicAddress(f *flow) netip.Addr {
	chosen, local := s.cfg.Address(f.remote.Addr()), addrPortOf(f.local).Addr()
	// A private address that receives a public trunk's call is behind a NAT.
	if s.cfg.Advertises != nil && local.IsPrivate() == chosen.IsPrivate() && s.cfg.Advertises(local) {
		return local
	}
	return chosen
}

// localURI returns the URI under which the other end of a flow reaches this node.
func (s *Server) localURI(f *flow) sip.Uri {
	u := sip.Uri{Scheme: "sip", Host: s.publicAddress(f).String(), Port: int(addrPortOf(f.local).Port())}
	if strings.Contains(u.Host, ":") {
		u.Host = "[" + u.Host + "]"
	}
	if f.transport != viaUDP {
		u.UriParams.Add("transport", strings.ToLower(f.transport))
	}
	return u
}

// contactFor returns the local Contact of a call. A client that reconnects verifies the certificate against it.
func (s *Server) contactFor(invite message) sip.Uri {
	u := s.localURI(invite.flow)
	if h := invite.flow.handshake; h != nil {
		u.Host = cmp.Or(s.cfg.TLSName, h.certifiedName(invite.req.Recipient.Host), u.Host)
	}
	if invite.flow.transport == viaTLS && requiresSIPS(invite.req) {
		u.Scheme, u.UriParams = "sips", nil
	}
	return u
}

// requiresSIPS reports whether the response to an INVITE needs a SIPS URI as its Contact (RFC 3261, 12.1.1).
func requiresSIPS(invite *sip.Request) bool {
	if invite.Recipient.IsEncrypted() {
		return true
	}
	if route := invite.RecordRoute(); route != nil {
		return route.Address.IsEncrypted()
	}
	return invite.Contact() != nil && invite.Contact().Address.IsEncrypted()
}
