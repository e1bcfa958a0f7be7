package listen

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"

	"dragoman/media/handoff"
)

// Media receives the connections of a shared port that are not HTTP.
type Media struct {
	ICE  func(c net.Conn)
	TURN func(c net.Conn, settle func()) // calls settle when the client has authenticated or left
}

// sharedPort sorts connections by their first bytes, before and after the TLS handshake. It accepts those of HTTP.
type sharedPort struct {
	*handoff.Listener
	group   *Group
	binding Binding
	proxies []netip.Prefix // may send a PROXY header
}

// share serves media on a listener, and returns a listener for its HTTP connections.
func (g *Group) share(l net.Listener, b Binding, trusted []netip.Prefix) net.Listener {
	if b.TLS != nil {
		b.TLS = b.TLS.Clone()
		b.TLS.NextProtos = append(slices.Clone(b.TLS.NextProtos), "stun.turn") // RFC 7443
	}
	p := &sharedPort{handoff.New(l.Addr()), g, b, trusted}
	g.acceptAll(l, b.Name, p.dispatch)
	return p
}

// dispatch passes a connection to the server of its protocol. Only HTTP takes a slot: media has its own limits.
func (p *sharedPort) dispatch(raw net.Conn) {
	settle := p.group.unidentified.add(raw)
	slot := &slotConn{Conn: raw, slots: p.binding.Slots}
	keep := context.AfterFunc(p.group.base, func() { raw.Close() })
	c, hasHeader := p.readProxyHeader(slot)
	c, found := identify(c, p.binding.TLS)
	keep()
	if found == protocolTURN {
		p.binding.Media.TURN(c, settle)
		return
	}
	settle()
	switch cfg := p.group.cfg; {
	case found == protocolNone:
		raw.Close()
	case found == protocolICE:
		p.binding.Media.ICE(c)
	case hasHeader && cfg.ReturnTo != "":
		p.group.returnToProxy(c)
	case hasHeader && !cfg.ProxyProtocol: // the request has bypassed the proxy's HTTP rules
		raw.Close()
	default:
		p.serveHTTP(c, slot)
	}
}

func (p *sharedPort) serveHTTP(c net.Conn, slot *slotConn) {
	slot.slots.evictIdle()
	if slot.occupy() {
		p.Deliver(c)
	} else {
		c.Close()
	}
}

// readProxyHeader applies the PROXY header of a trusted proxy, and reports whether there is one.
func (p *sharedPort) readProxyHeader(c net.Conn) (net.Conn, bool) {
	peer := parseAddress(c.RemoteAddr().String())
	if !slices.ContainsFunc(p.proxies, func(network netip.Prefix) bool { return network.Contains(peer) }) {
		return c, false
	}
	proxied := proxyproto.NewConn(c, proxyproto.WithPolicy(proxyproto.USE)) // the header is optional
	return proxied, proxied.ProxyHeader() != nil
}

type protocol int

const (
	protocolNone protocol = iota // reading has failed
	protocolHTTP                 // or an unknown one, which net/http refuses
	protocolTLS
	protocolICE
	protocolTURN
)

// identify returns a connection's protocol, and the connection from which to read it. keys is nil without TLS.
func identify(c net.Conn, keys *tls.Config) (net.Conn, protocol) {
	outer := newBufferedConn(c)
	switch found := outer.peekProtocol(); {
	case keys != nil && found == protocolTLS:
		secure := tls.Server(outer, keys)
		inner := newBufferedConn(secure)
		found = inner.peekProtocol()
		return decryptedConn{inner, secure, inner.hasPrefix("PRI * HTTP")}, found
	case keys != nil && found == protocolHTTP:
		return tls.Server(outer, keys), found // net/http responds that the port needs HTTPS
	default:
		return outer, found
	}
}

// peekProtocol waits for the first bytes. TURN starts with a STUN header (RFC 8489, 5); ICE-TCP puts a length of two
// bytes before it (RFC 4571).
func (p *bufferedConn) peekProtocol() protocol {
	const magicCookie = "\x21\x12\xa4\x42"
	switch head, err := p.in.Peek(10); { // the first message of each protocol is longer
	case err != nil:
		return protocolNone
	case head[0] == tlsHandshakeRecord:
		return protocolTLS
	case string(head[4:8]) == magicCookie:
		return protocolTURN
	case string(head[6:10]) == magicCookie:
		return protocolICE
	}
	return protocolHTTP
}

// hasPrefix reports whether the buffered bytes start with a text. It does not read.
func (p *bufferedConn) hasPrefix(text string) bool {
	head, _ := p.in.Peek(min(len(text), p.in.Buffered()))
	return string(head) == text
}

// decryptedConn is a TLS connection whose first bytes are buffered.
type decryptedConn struct {
	net.Conn
	secure     *tls.Conn
	hasPreface bool // of HTTP/2
}

// ConnectionState lets net/http select the protocol and set Request.TLS. A WebSocket client that shares its TLS
// configuration with an HTTP client offers HTTP/2, but then sends HTTP/1.1.
func (c decryptedConn) ConnectionState() tls.ConnectionState {
	state := c.secure.ConnectionState()
	if state.NegotiatedProtocol == alpnHTTP2 && !c.hasPreface {
		state.NegotiatedProtocol = ""
	}
	return state
}
