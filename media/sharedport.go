package media

import (
	"hash/crc32"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// SharePort adds ICE-TCP candidates with the port of another listener, which passes its connections to ServeTCP.
func (e *shared) SharePort(port uint16) { e.sharedPort.Store(uint32(port)) }

// ServeTCP takes over an ICE-TCP connection from another listener.
func (e *shared) ServeTCP(c net.Conn) {
	if e.tcp == nil {
		c.Close()
		return
	}
	e.tcp.Deliver(candidateConn{c, net.TCPAddrFromAddrPort(e.findTCPCandidate(c))})
}

// findTCPCandidate returns the local address of a candidate for a connection. Pion assigns connections by their local
// IP address, which behind a proxy may belong to another host.
func (e *shared) findTCPCandidate(c net.Conn) netip.AddrPort {
	if bound, _ := netip.ParseAddrPort(e.tcp.Addr().String()); !bound.Addr().IsUnspecified() {
		return bound
	}
	local, _ := netip.ParseAddrPort(c.LocalAddr().String())
	found := local
	for _, at := range e.port.Reach().Offered() {
		if at.Addr() == local.Addr() {
			return local
		}
		if found == local && at.Addr().Is4() == local.Addr().Is4() {
			found = at
		}
	}
	return found
}

// candidateConn is a connection with the local address of a candidate.
type candidateConn struct {
	net.Conn
	local net.Addr
}

// LocalAddr implements net.Conn.
func (c candidateConn) LocalAddr() net.Addr { return c.local }

// withSharedPort appends a candidate with the shared port, if any, for each address that has TCP candidates. It has a lower
// priority, and its own foundation, so that a client does not freeze it until the blocked port has failed (RFC 8445, 6.1.2.6).
func withSharedPort(candidates []string, port uint32) []string {
	const localPreferenceStep = 1 << 8 // RFC 8445, 5.1.2.1
	if port == 0 {
		return candidates
	}
	for _, candidate := range candidates {
		f := strings.Fields(candidate)
		f[5] = strconv.Itoa(int(port))
		address := " " + f[4] + " " + f[5] + " "
		isSame := func(other string) bool { return strings.Contains(other, " tcp ") && strings.Contains(other, address) }
		if f[2] != "tcp" || slices.ContainsFunc(candidates, isSame) {
			continue
		}
		priority, _ := strconv.Atoi(f[3]) // Pion has written it
		f[0] = strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(address))), 10)
		f[3] = strconv.Itoa(priority - localPreferenceStep)
		candidates = append(candidates, strings.Join(f, " "))
	}
	return candidates
}
