package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"dragoman/bridge"
	"dragoman/dialects/sip/locate"
)

// Registration is an account at a provider that sends calls only to registered devices (RFC 3261, 10).
type Registration struct {
	Server    string // a host, with or without a port; empty: no registration
	Transport string // udp, tcp or tls; empty: as DNS selects, or else udp
	Domain    string // empty: the server's host
	Username  string
	Login     string // empty: Username
	Password  bridge.Secret
}

const (
	registerExpiry  = 10 * time.Minute
	registerRetry   = 30 * time.Second
	keepAlivePeriod = 25 * time.Second // shorter than the UDP timeout of most NATs
)

// registrar keeps one registration alive.
type registrar struct {
	Registration
	server      *Server
	trunk       Trunk
	mailbox     chan message
	callID, tag string
	seq         uint32
	expiry      time.Duration
	flow        *flow   // nil: no server is selected
	connections []*flow // oldest first; one to a server that refuses a REGISTER stays open for its calls
	encrypted   bool    // a registration has used TLS, so DNS cannot select another transport
}

func newRegistrar(s *Server, t Trunk) *registrar {
	return &registrar{
		Registration: t.Register, server: s, trunk: t, mailbox: make(chan message, mailboxSize), callID: rand.Text(), tag: rand.Text(),
		expiry: registerExpiry,
	}
}

func (r *registrar) key() string { return mailboxKey(r.callID, r.tag) }

// run registers until ctx ends, and then removes the registration.
func (r *registrar) run(ctx context.Context) {
	log, registered := r.server.env.Log.With("trunk", r.trunk.Name, "server", r.Server), false
	for ctx.Err() == nil {
		granted, err := r.register(ctx)
		if err != nil && ctx.Err() == nil {
			log.Warn("SIP registration failed", "err", err)
		} else if err == nil && !registered {
			log.Info("SIP registration succeeded")
		}
		if registered = err == nil; !registered {
			r.flow = nil // the server may be retired
			bridge.Sleep(ctx, registerRetry)
			continue
		}
		r.encrypted = r.flow.transport == viaTLS
		r.server.count.registered.Add(1)
		r.keepAlive(ctx, granted/2)
		r.server.count.registered.Add(-1)
	}
	if registered {
		_, _ = r.exchange(ctx, 0) // the registration expires anyway
	}
}

// keepAlive keeps the flow open for a duration, or until it is lost.
func (r *registrar) keepAlive(ctx context.Context, d time.Duration) {
	for refresh := time.After(d); ; {
		select {
		case <-time.After(keepAlivePeriod):
			r.flow.send([]byte("\r\n\r\n"))
		case <-r.flow.closed:
			r.flow = nil
			bridge.Sleep(ctx, time.Second)
			return
		case <-refresh:
			return
		case <-ctx.Done():
			return
		}
	}
}

// register creates or refreshes the registration, and returns its lifetime. It stays with one server until that fails,
// and then tries the others (RFC 3263, 4.3).
func (r *registrar) register(ctx context.Context) (granted time.Duration, err error) {
	previous := r.flow
	if previous != nil {
		if granted, err = r.refresh(ctx); r.flow != nil {
			return granted, err
		}
	}
	targets, err := r.locateServers(ctx)
	if i := slices.IndexFunc(targets, func(t locate.Target) bool { return previous != nil && t.Addr == previous.remote }); i >= 0 {
		targets = slices.Concat(targets[:i], targets[i+1:], targets[i:i+1])
	}
	for _, t := range targets {
		if r.flow, err = r.connect(ctx, t); err != nil {
			continue
		}
		if granted, err = r.refresh(ctx); r.flow != nil {
			break
		}
	}
	return granted, err
}

// locateServers returns at least one server, or an error. The servers of a domain must be in the trunk's networks,
// whereas a host with a port is the operator's own choice.
func (r *registrar) locateServers(ctx context.Context) ([]locate.Target, error) {
	ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
	defer cancel()
	host, port := locate.SplitHostPort(r.Server)
	transport := strings.ToUpper(r.Transport)
	if transport == "" && port == 0 && r.trunk.RequireSRTP {
		transport = viaTLS
	}
	all, err := r.server.locateHost(ctx, host, port, transport)
	if err == nil && r.encrypted && all[0].Transport != viaTLS {
		return nil, errors.New("the DNS records no longer select TLS; set sip.trunks[].register.transport")
	}
	if err != nil || port != 0 || len(r.trunk.Networks) == 0 {
		return all, err
	}
	first := all[0].Addr.Addr()
	if all = slices.DeleteFunc(all, func(t locate.Target) bool { return !contains(r.trunk.Networks, t.Addr.Addr()) }); len(all) == 0 {
		return nil, fmt.Errorf("the registrar's address %s is not in sip.trunks[].addresses", first)
	}
	return all, nil
}

// refresh registers at the selected server, and deselects a server that fails.
func (r *registrar) refresh(ctx context.Context) (time.Duration, error) {
	res, err := r.exchange(ctx, r.expiry)
	if err == nil && res.StatusCode == sip.StatusIntervalToBrief {
		r.expiry = max(r.expiry, parseSeconds(headerValue(res, "Min-Expires")))
		res, err = r.exchange(ctx, r.expiry)
	}
	switch {
	case err != nil:
		if ctx.Err() == nil { // during a shutdown, calls need the connection for their BYE
			r.flow.close()
			r.flow = nil
		}
		return 0, err
	case !res.IsSuccess():
		if res.StatusCode/100 == 5 || res.StatusCode == sip.StatusRequestTimeout {
			r.flow = nil
		}
		return 0, fmt.Errorf("the server responded with status %d", res.StatusCode)
	}
	return min(r.grantedExpiry(res), r.expiry), nil
}

// grantedExpiry returns the lifetime of this node's binding (RFC 3261, 10.2.4). If the registrar has changed the Contact,
// any binding may be that one, so the shortest lifetime in the response applies.
func (r *registrar) grantedExpiry(res *sip.Response) time.Duration {
	usual, local := cmp.Or(parseSeconds(headerValue(res, "Expires")), r.expiry), r.server.localURI(r.flow)
	var own []time.Duration
	shortest := usual
	for _, h := range res.GetHeaders("Contact") {
		c, ok := h.(*sip.ContactHeader)
		if !ok {
			continue
		}
		expiry := cmp.Or(parseSeconds(c.Params.GetOr("expires", "")), usual)
		shortest = min(shortest, expiry)
		if strings.EqualFold(c.Address.HostPort(), local.HostPort()) {
			own = append(own, expiry)
		}
	}
	if len(own) == 0 {
		return shortest
	}
	return slices.Min(own)
}

func parseSeconds(text string) time.Duration {
	n, err := strconv.ParseUint(strings.Trim(text, `"`), 10, 32)
	if err != nil {
		return 0
	}
	return time.Duration(n) * time.Second
}

// connect returns a flow to a server. Calls arrive on the same flow.
func (r *registrar) connect(ctx context.Context, t locate.Target) (*flow, error) {
	s := r.server
	from := s.cfg.Address(t.Addr.Addr())
	if t.Transport == viaUDP {
		if s.udp == nil {
			return nil, errors.New("UDP needs sip.listen")
		}
		return s.datagramFlow(from, t.Addr), nil
	}
	r.connections = slices.DeleteFunc(r.connections, (*flow).isClosed)
	if i := slices.IndexFunc(r.connections, func(f *flow) bool { return f.remote == t.Addr && f.transport == t.Transport }); i >= 0 {
		return r.connections[i], nil
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	conn, err := s.dialTarget(ctx, from, t)
	if err != nil {
		return nil, err
	}
	f := &flow{transport: t.Transport}
	s.serveConnection(conn, f, func() {})
	f.keepOpen(r.trunk.Name)
	if r.connections = append(r.connections, f); len(r.connections) > maxHops {
		r.connections[0].close()
	}
	return f, nil
}

// exchange sends a REGISTER, answers one challenge, and returns the final response.
func (r *registrar) exchange(ctx context.Context, expiry time.Duration) (*sip.Response, error) {
	if r.flow == nil {
		return nil, net.ErrClosed
	}
	req := r.newRegister(expiry)
	res, err := r.roundTrip(ctx, req)
	if err != nil || res.StatusCode != sip.StatusUnauthorized && res.StatusCode != sip.StatusProxyAuthRequired {
		return res, err
	}
	question, answer := "WWW-Authenticate", "Authorization"
	if res.StatusCode == sip.StatusProxyAuthRequired {
		question, answer = "Proxy-Authenticate", "Proxy-Authorization"
	}
	challenge, err := digest.ParseChallenge(normalizeDigest(headerValue(res, question)))
	if err != nil {
		return nil, fmt.Errorf("invalid challenge: %w", err)
	}
	for i, qop := range challenge.QOP {
		challenge.QOP[i] = strings.ToLower(strings.TrimSpace(qop))
	}
	req = r.newRegister(expiry)
	credentials, err := digest.Digest(challenge, digest.Options{
		Method: string(sip.REGISTER), URI: req.Recipient.String(), Username: cmp.Or(r.Login, r.Username), Password: string(r.Password),
	})
	if err != nil {
		return nil, err
	}
	req.AppendHeader(sip.NewHeader(answer, credentials.String()))
	return r.roundTrip(ctx, req)
}

func (r *registrar) roundTrip(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	if res := roundTrip(ctx, r.flow, req, r.mailbox); res != nil {
		return res, nil
	}
	return nil, errors.New("the server does not respond")
}

func (r *registrar) newRegister(expiry time.Duration) *sip.Request {
	host, _ := locate.SplitHostPort(r.Server)
	user, userDomain, _ := strings.Cut(r.Username, "@")
	domain := sip.Uri{Scheme: "sip", Host: cmp.Or(r.Domain, userDomain, host)}
	account, contact := domain, r.server.localURI(r.flow)
	account.User, contact.User = user, user
	from := sip.FromHeader{Address: account}
	from.Params.Add("tag", r.tag)
	r.seq++
	req := newRequest(r.flow.transport, contact, domain, from, sip.ToHeader{Address: account}, r.callID, sip.CSeqHeader{SeqNo: r.seq, MethodName: sip.REGISTER})
	req.AppendHeader(&sip.ContactHeader{Address: contact})
	req.AppendHeader(sip.NewHeader("Expires", seconds(expiry)))
	return req
}
