package sip

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"

	"dragoman/dialects/sip/locate"
)

// Dial opens a TCP connection. It uses the source address from if the host has that address.
func Dial(ctx context.Context, from netip.Addr, to netip.AddrPort) (net.Conn, error) {
	if from.BitLen() == to.Addr().BitLen() && from.IsLoopback() == to.Addr().IsLoopback() {
		bound := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))}
		conn, err := bound.DialContext(ctx, "tcp", to.String())
		if failed, ok := errors.AsType[*os.SyscallError](err); !ok || failed.Syscall != "bind" {
			return conn, err
		}
	}
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

// dialTarget opens a TCP or TLS connection.
func (s *Server) dialTarget(ctx context.Context, from netip.Addr, t locate.Target) (net.Conn, error) {
	if s.cfg.Dial == nil {
		return nil, errors.ErrUnsupported
	}
	conn, err := s.cfg.Dial(ctx, from, t.Addr)
	if err != nil || t.Transport != viaTLS {
		return conn, err
	}
	config := &tls.Config{ServerName: t.Name}
	if s.cfg.TLSConfig != nil {
		config.RootCAs = s.cfg.TLSConfig.RootCAs
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}

// locateHost returns at least one target, or an error.
func (s *Server) locateHost(ctx context.Context, host string, port uint16, transport string) ([]locate.Target, error) {
	addr, err := netip.ParseAddr(host)
	switch {
	case err == nil:
		return []locate.Target{locate.At(addr, port, transport, host)}, nil
	case s.cfg.Locate == nil:
		return nil, err
	}
	return s.cfg.Locate(ctx, host, port, transport)
}

// streamSet holds the open connections.
type streamSet struct {
	mu     sync.Mutex
	trunks map[*flow]string // the trunk that has last used a connection; empty: none
}

func (s *streamSet) add(f *flow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trunks == nil {
		s.trunks = map[*flow]string{}
	}
	s.trunks[f] = ""
}

func (s *streamSet) remove(f *flow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.trunks, f)
}

func (s *streamSet) setTrunk(f *flow, trunk string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, open := s.trunks[f]; open {
		s.trunks[f] = trunk
	}
}

// find returns an open connection of a trunk that matches, or nil. If the trunk has a password, the address alone does
// not show that a connection is the trunk's.
func (s *streamSet) find(t trunk, matches func(*flow) bool) *flow {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f, name := range s.trunks {
		if (name == t.Name || name == "" && t.Username == "") && !f.isClosed() && matches(f) {
			return f
		}
	}
	return nil
}
