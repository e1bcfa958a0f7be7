package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"dragoman/bridge"
)

// Registration is an account at a provider that sends calls only to registered devices (RFC 3261, 10).
type Registration struct {
	Server    string // host and port; empty: no registration
	Transport string // udp, tcp or tls
	Domain    string // empty: the server's host
	Username  string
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
	trunk       string
	mailbox     chan message
	callID, tag string
	seq         uint32
	expiry      time.Duration
	flow        *flow
	lost        <-chan struct{} // closed when the connection ends; nil for UDP
	disconnect  func()
}

func newRegistrar(s *Server, t Trunk) *registrar {
	return &registrar{
		Registration: t.Register, server: s, trunk: t.Name, mailbox: make(chan message, mailboxSize), callID: rand.Text(), tag: rand.Text(),
		expiry: registerExpiry, disconnect: func() {},
	}
}

func (r *registrar) key() string { return mailboxKey(r.callID, r.tag) }

// run registers until ctx ends, and then removes the registration. A connection lasts until sockets ends.
func (r *registrar) run(ctx, sockets context.Context) {
	log, registered := r.server.env.Log.With("trunk", r.trunk, "server", r.Server), false
	for ctx.Err() == nil {
		granted, err := r.register(ctx, sockets)
		if err != nil && ctx.Err() == nil {
			log.Warn("SIP registration failed", "err", err)
		} else if err == nil && !registered {
			log.Info("SIP registration succeeded")
		}
		if registered = err == nil; !registered {
			pause(ctx, registerRetry)
			continue
		}
		r.server.count.registered.Add(1)
		r.keepAlive(ctx, max(granted/2, time.Second))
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
			_ = r.flow.send([]byte("\r\n\r\n")) // lost reports a closed connection
		case <-r.lost:
			r.flow = nil
			pause(ctx, time.Second)
			return
		case <-refresh:
			return
		case <-ctx.Done():
			return
		}
	}
}

// register creates or refreshes the registration, and returns its lifetime.
func (r *registrar) register(ctx, sockets context.Context) (time.Duration, error) {
	if r.flow == nil {
		if err := r.connect(ctx, sockets); err != nil {
			return 0, err
		}
	}
	res, err := r.exchange(ctx, r.expiry)
	if err == nil && res.StatusCode == sip.StatusIntervalToBrief {
		r.expiry = max(r.expiry, parseSeconds(headerValue(res, "Min-Expires")))
		res, err = r.exchange(ctx, r.expiry)
	}
	switch {
	case err != nil:
		r.flow = nil
		return 0, err
	case !res.IsSuccess():
		return 0, fmt.Errorf("the server responded with status %d", res.StatusCode)
	}
	granted := cmp.Or(parseSeconds(headerValue(res, "Expires")), r.expiry)
	for _, h := range res.GetHeaders("Contact") {
		if c, ok := h.(*sip.ContactHeader); ok && c.Address.HostPort() == new(r.server.localURI(r.flow)).HostPort() {
			granted = cmp.Or(parseSeconds(c.Params.GetOr("expires", "")), granted)
		}
	}
	return min(granted, r.expiry), nil
}

func parseSeconds(text string) time.Duration {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return time.Duration(n) * time.Second
}

// connect resolves the server, and opens a connection unless the transport is UDP. Calls arrive on the same flow.
func (r *registrar) connect(ctx, sockets context.Context) error {
	r.disconnect()
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	transport, dial := strings.ToUpper(r.Transport), new(net.Dialer).DialContext
	switch transport {
	case viaTLS:
		dial = new(tls.Dialer).DialContext
	case viaTCP:
	default:
		to, err := net.ResolveUDPAddr("udp", r.Server)
		if err == nil {
			r.flow = r.server.datagramFlow(to)
		}
		return err
	}
	conn, err := dial(ctx, "tcp", r.Server)
	if err != nil {
		return err
	}
	f, open := r.server.serveConnection(sockets, conn, transport, func() {})
	r.flow, r.lost, r.disconnect = f, open.Done(), func() { _ = conn.Close() } // it may be closed already
	return nil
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
	challenge, err := digest.ParseChallenge(headerValue(res, question))
	if err != nil {
		return nil, fmt.Errorf("invalid challenge: %w", err)
	}
	req = r.newRegister(expiry)
	credentials, err := digest.Digest(challenge, digest.Options{
		Method: string(sip.REGISTER), URI: req.Recipient.String(), Username: r.Username, Password: string(r.Password),
	})
	if err != nil {
		return nil, err
	}
	req.AppendHeader(sip.NewHeader(answer, credentials.String()))
	return r.roundTrip(ctx, req)
}

func (r *registrar) roundTrip(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	pending := newRetransmitter()
	pending.send(r.flow, req)
	if res := pending.await(ctx, r.flow, r.mailbox); res != nil {
		return res, nil
	}
	return nil, errors.New("the server does not respond")
}

func (r *registrar) newRegister(expiry time.Duration) *sip.Request {
	host := r.Server[:max(0, strings.LastIndex(r.Server, ":"))]
	domain := sip.Uri{Scheme: "sip", Host: cmp.Or(r.Domain, host)}
	account, contact := domain, r.server.localURI(r.flow)
	account.User, contact.User = r.Username, r.Username
	from := sip.FromHeader{Address: account}
	from.Params.Add("tag", r.tag)
	r.seq++
	req := r.server.newRequest(r.flow, domain, from, sip.ToHeader{Address: account}, r.callID, sip.CSeqHeader{SeqNo: r.seq, MethodName: sip.REGISTER})
	req.AppendHeader(&sip.ContactHeader{Address: contact})
	req.AppendHeader(sip.NewHeader("Expires", seconds(expiry)))
	return req
}
