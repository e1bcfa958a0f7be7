package sip

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"dragoman/dialects/sip/locate"
)

// nextHop is the destination of a call's requests (RFC 3261, 12.2.1.1; RFC 3263, 4). A call never changes its transport,
// so keys in the SDP do not leave TLS.
type nextHop struct {
	hop        *flow
	hopKnown   bool             // false: the next request starts with a search
	hopFound   <-chan *flow     // the result of the running search; nil: there is none
	tried      []netip.AddrPort // the hops that have failed for the current request
	hopRefusal *sip.Response    // that has started the search; it is final if no hop is left
	patience   time.Time        // when a silent hop counts as failed
}

const (
	hopTimeout    = 3 * time.Second // for a hop's first response, and to connect to it
	lookupTimeout = 2 * time.Second
	maxHops       = 8 // tried in turn for one request
	// dialledLife is the time after which a connection that a call has opened is closed, unless the trunk uses it.
	dialledLife = 2 * transactionTimeout
)

// adoptFlow follows a trunk that sends a request from another address or on a new connection.
func (c *call) adoptFlow(f *flow) {
	if f.transport != c.flow.transport {
		return
	}
	f.keepOpen(c.trunk.Name)
	switch {
	case f.transport == viaUDP:
		c.hopKnown = c.hopKnown && f.remote == c.flow.remote
	case c.request.msg == nil:
		c.hop = f
	}
	c.flow = f
}

// setTarget applies the Contact header, which may be nil, of a target refresh.
func (c *call) setTarget(contact *sip.ContactHeader) {
	if contact == nil {
		return
	}
	if c.flow.transport == viaUDP && contact.Address.HostPort() != c.target.HostPort() {
		c.hopKnown = false
	}
	c.target = contact.Address
}

// sendRequest sends a request and starts repeating it. A failure shows as a timeout.
func (c *call) sendRequest(ctx context.Context, req *sip.Request) {
	c.request.start(req)
	c.tried, c.hopRefusal, c.patience = nil, nil, time.Now().Add(hopTimeout)
	if c.hopKnown && !c.hop.isClosed() {
		c.hop.write(req)
	} else {
		c.searchHop(ctx)
	}
}

// resendRequest repeats the request, and replaces a hop that is closed or silent. It reports false at the timeout.
func (c *call) resendRequest(ctx context.Context) bool {
	if !c.request.resend(c.hop) {
		return false
	}
	if ctx.Err() != nil && c.hop.remote != c.flow.remote { // a shutdown does not wait for hopTimeout
		c.flow.write(c.request.msg)
	}
	if c.hopFound == nil && (c.hop.isClosed() || time.Now().After(c.patience)) {
		c.tried = append(c.tried, c.hop.remote)
		c.searchHop(ctx)
	}
	return true
}

// resendAnswer repeats the 2xx response to an INVITE, on another connection if necessary (RFC 3261, 18.2.2).
func (c *call) resendAnswer(ctx context.Context) {
	f := c.flow
	if f.isClosed() {
		f = c.hop
	}
	if !c.answer.resend(f) {
		c.end("no ACK arrived")
	} else if f.isClosed() {
		c.searchHop(ctx)
	}
}

var failOverStatuses = []int{sip.StatusForbidden, sip.StatusNotFound, sip.StatusCallTransactionDoesNotExists, sip.StatusServiceUnavailable}

// failOver reports whether a response makes the request go to another hop. An address may have several clients, so a
// hop other than the call's source may lead to one that does not know the call.
func (c *call) failOver(ctx context.Context, m message) bool {
	if !c.request.matches(m.res) {
		return false
	}
	// An earlier hop may only have been slow. A response by UDP need not come from the port that has received the request.
	responder := c.hop
	if m.flow.transport == c.flow.transport && (m.flow.transport != viaUDP || slices.Contains(c.tried, m.flow.remote)) {
		responder = m.flow
	}
	if !slices.Contains(failOverStatuses, m.res.StatusCode) || responder.remote == c.flow.remote || len(c.tried) >= maxHops {
		c.hop, c.hopFound, c.patience = responder, nil, c.request.deadline
		return false
	}
	if m.res.CSeq().MethodName == sip.INVITE {
		responder.write(c.newACK(c.request.msg, m.res))
	}
	c.tried, c.hopRefusal = append(c.tried, responder.remote), m.res
	c.searchHop(ctx)
	return true
}

// searchHop starts a search, unless one is running. The call goes on meanwhile, so that a kick is not delayed.
func (c *call) searchHop(ctx context.Context) {
	if c.hopFound != nil {
		return
	}
	search := hopSearch{server: c.server, trunk: c.trunk, invite: c.invite.flow, latest: c.flow, skip: slices.Clone(c.tried), timeout: lookupTimeout}
	search.via = viaTarget(c.invite.flow, c.invite.req.Via())
	if c.confirmed { // otherwise the INVITE may be forged
		uri := c.target
		if route := c.invite.req.RecordRoute(); route != nil {
			uri = route.Address
		}
		search.host, search.port = strings.Trim(uri.Host, "[]"), validPort(uri.Port)
	}
	if ctx.Err() != nil {
		search.timeout = shutdownGrace / 2
	}
	found := make(chan *flow, 1)
	c.hopFound = found
	c.server.spawn(func() { found <- search.run() })
}

// onHopFound sends the request to a new hop. If there is none, the next search starts over, and it returns the
// last hop's refusal, if any.
func (c *call) onHopFound(f *flow) (final *sip.Response) {
	final, c.hopRefusal = c.hopRefusal, nil
	if c.hopFound = nil; f == nil {
		c.tried = nil
		return final
	}
	c.hop, c.hopKnown, c.patience = f, true, time.Now().Add(hopTimeout)
	if c.request.msg != nil {
		f.write(c.request.msg)
	}
	return nil
}

// hopSearch finds a flow for a call's request, in a goroutine of its own.
type hopSearch struct {
	server         *Server
	trunk          trunk
	invite, latest *flow  // of the call's first and latest request
	host           string // of the first route, or else the Contact; may be empty
	port           uint16
	via            locate.Target
	skip           []netip.AddrPort
	timeout        time.Duration // of the DNS lookups
}

// run returns nil if no hop is left.
func (h hopSearch) run() *flow {
	if h.latest.transport != viaUDP {
		return h.findStream()
	}
	if targets := h.locateTargets(); len(targets) > 0 && targets[0].Addr != h.latest.remote {
		return h.server.datagramFlow(addrPortOf(h.latest.local).Addr(), targets[0].Addr)
	}
	if slices.Contains(h.skip, h.latest.remote) {
		return nil
	}
	return h.latest
}

// locateTargets returns the untried addresses of the host that are within the trunk's networks.
func (h hopSearch) locateTargets() []locate.Target {
	if h.host == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(h.server.sockets, h.timeout)
	defer cancel()
	all, _ := h.server.locateHost(ctx, h.host, h.port, h.latest.transport) // the call's source remains
	all = slices.DeleteFunc(all, func(t locate.Target) bool {
		return slices.Contains(h.skip, t.Addr) || !h.trunk.allowsDestination(h.invite.remote.Addr(), t.Addr.Addr())
	})
	return all[:min(len(all), maxHops)]
}

// findStream prefers an open connection to a new one, which a NAT or a firewall may block.
func (h hopSearch) findStream() *flow {
	if !h.latest.isClosed() && !slices.Contains(h.skip, h.latest.remote) {
		return h.latest
	}
	if f := h.findOpenStream(h.latest.remote.Addr()); f != nil {
		return f
	}
	targets := h.locateTargets()
	if !slices.Contains(h.skip, h.via.Addr) && !slices.Contains(targets, h.via) {
		targets = append(targets, h.via)
	}
	for _, t := range targets {
		if f := h.findOpenStream(t.Addr.Addr()); f != nil {
			return f
		}
	}
	for _, t := range targets {
		if f := h.connect(t); f != nil {
			return f
		}
	}
	return nil
}

func (h hopSearch) findOpenStream(to netip.Addr) *flow {
	return h.server.streams.find(h.trunk, func(f *flow) bool {
		return f.transport == h.latest.transport && f.remote.Addr() == to && !slices.Contains(h.skip, f.remote)
	})
}

func (h hopSearch) connect(t locate.Target) *flow {
	s := h.server
	release, ok := s.admitConnection(t.Addr.Addr(), true, true)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.sockets, hopTimeout)
	defer cancel()
	conn, err := s.dialTarget(ctx, addrPortOf(h.invite.local).Addr(), t)
	if err != nil {
		if s.sockets.Err() == nil && s.refusals.allow(t.Addr.Addr(), "connect") {
			s.env.Log.Warn("SIP connection to a trunk failed", "trunk", h.trunk.Name, "remote", t.Addr, "err", err)
		}
		return nil
	}
	_ = conn.SetReadDeadline(time.Now().Add(dialledLife))                                    // fails only if the connection is closed
	f := &flow{transport: t.Transport, local: h.invite.local, handshake: h.invite.handshake} // for the Contact of further calls
	s.serveConnection(conn, f, release)
	s.streams.setTrunk(f, h.trunk.Name)
	return f
}
