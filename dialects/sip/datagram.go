package sip

import (
	"bytes"
	"context"
	"math"
	"net"
	"net/netip"
	"strings"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
	"dragoman/dialects/sip/locate"
)

// datagramFlow returns a flow that sends from a local address (RFC 3581, 4), which may be invalid.
func (s *Server) datagramFlow(from netip.Addr, to netip.AddrPort) *flow {
	local := s.udp.LocalAddr()
	if from.IsValid() {
		local = net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, addrPortOf(local).Port()))
	}
	return &flow{
		transport: viaUDP, remote: to, local: local, keepOpen: func(string) {}, close: func() {},
		send: func(data []byte) { _ = s.udp.Send(data, from, to) }, // a failure is like a lost datagram
	}
}

func (s *Server) readDatagrams(ctx context.Context) {
	buf := make([]byte, sip.ParseMaxMessageLength)
	for {
		n, local, remote, err := s.udp.Receive(buf)
		switch {
		case err != nil && !bridge.Sleep(ctx, retryDelay):
			return
		case err == nil && len(bytes.Trim(buf[:n], "\r\n\x00 ")) > 0: // not a keep-alive
			msg, err := s.parser.ParseSIP(bytes.Clone(buf[:n]))
			s.deliver(ctx, s.datagramFlow(local, remote), msg, err)
		}
	}
}

// applyVia records a request's source in its Via header, and returns the flow for its responses (RFC 3261, 18.2). Only
// the port is taken from the header, so that no header can direct a response to another host.
func (s *Server) applyVia(source *flow, via *sip.ViaHeader) *flow {
	from := source.remote.Addr().WithZone("")
	named, _ := netip.ParseAddr(strings.Trim(via.Host, "[]")) // invalid for a host name
	if named != from {
		via.Params.Add("received", from.String())
	}
	to := viaTarget(source, via).Addr
	if source.transport != viaUDP || via.Params.Has("rport") || to == source.remote {
		return source
	}
	f := s.datagramFlow(addrPortOf(source.local).Addr(), to)
	if named == from {
		return f
	}
	// The sender may be behind a NAT, which forwards only the source port. A listed address gets a copy at each port.
	// Other addresses do not, because that would amplify forged requests.
	if _, listed := s.routes.Load().knows(from); !listed {
		return source
	}
	sendToVia := f.send
	f.send = func(data []byte) {
		sendToVia(data)
		source.send(data)
	}
	return f
}

// viaTarget returns the source address of a request, with the port of its Via header.
func viaTarget(source *flow, via *sip.ViaHeader) locate.Target {
	return locate.At(source.remote.Addr(), validPort(via.Port), source.transport, strings.Trim(via.Host, "[]"))
}

// validPort returns a header's port, or 0 if it is out of range.
func validPort(port int) uint16 {
	if port < 0 || port > math.MaxUint16 {
		return 0
	}
	return uint16(port)
}
