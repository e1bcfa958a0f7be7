package sip

import (
	"context"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
)

// The timers of RFC 3261, 17.1.1.1.
const (
	timerT1            = 500 * time.Millisecond
	timerT2            = 4 * time.Second
	transactionTimeout = 64 * timerT1
)

// retransmitter repeats a request, or a 2xx response to an INVITE, until it is stopped. Its owner calls resend when
// the timer fires.
type retransmitter struct {
	msg      sip.Message // nil while stopped
	timer    *time.Timer
	interval time.Duration
	deadline time.Time
}

func newRetransmitter() retransmitter { return retransmitter{timer: newStoppedTimer()} }

// start starts repeating a message that was just sent.
func (r *retransmitter) start(msg sip.Message) {
	r.msg, r.interval, r.deadline = msg, timerT1, time.Now().Add(transactionTimeout)
	r.timer.Reset(timerT1)
}

func (r *retransmitter) stop() {
	r.msg = nil
	r.timer.Stop()
}

// resend repeats the message. It stops and reports false at the timeout.
func (r *retransmitter) resend(f *flow) bool {
	if !time.Now().Before(r.deadline) {
		r.stop()
		return false
	}
	if _, isResponse := r.msg.(*sip.Response); isResponse || f.transport == viaUDP { // RFC 3261, 13.3.1.4
		f.write(r.msg)
	}
	r.interval = min(2*r.interval, timerT2)
	r.timer.Reset(min(r.interval, time.Until(r.deadline)))
	return true
}

// matches reports whether m has the CSeq number of the repeated message.
func (r *retransmitter) matches(m sip.Message) bool {
	return r.msg != nil && r.msg.CSeq().SeqNo == m.CSeq().SeqNo
}

// shutdownGrace is how long a stopping server waits for the responses to its last requests.
const shutdownGrace = time.Second

// roundTrip sends a request outside of a dialog, and returns its final response, or nil. It refuses the requests in the
// mailbox.
func roundTrip(ctx context.Context, f *flow, req *sip.Request, mailbox <-chan message) *sip.Response {
	r := newRetransmitter()
	f.write(req)
	r.start(req)
	defer r.stop()
	var grace <-chan time.Time
	for stopping := ctx.Done(); ; {
		select {
		case m := <-mailbox:
			if m.req != nil {
				m.respond(sip.StatusCallTransactionDoesNotExists)
			} else if r.matches(m.res) && !m.res.IsProvisional() {
				return m.res
			}
		case <-r.timer.C:
			if f.isClosed() || !r.resend(f) {
				return nil
			}
		case <-stopping:
			stopping, grace = nil, time.After(shutdownGrace)
		case <-grace:
			return nil
		}
	}
}

// newRequest returns a request without a body. local is the address for its responses.
func newRequest(transport string, local, target sip.Uri, from sip.FromHeader, to sip.ToHeader, callID string, cseq sip.CSeqHeader) *sip.Request {
	req := sip.NewRequest(cseq.MethodName, target)
	via := &sip.ViaHeader{ProtocolName: "SIP", ProtocolVersion: "2.0", Transport: transport, Host: strings.Trim(local.Host, "[]"), Port: local.Port}
	via.Params.Add("branch", sip.GenerateBranch())
	via.Params.Add("rport", "")
	for _, h := range []sip.Header{via, new(sip.MaxForwardsHeader(70)), &from, &to, new(sip.CallIDHeader(callID)), &cseq} {
		req.AppendHeader(h)
	}
	req.SetBody(nil)
	return req
}
