package sip

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
)

// dialog is the SIP state of a call (RFC 3261, 12).
type dialog struct {
	invite              message // the first one
	flow                *flow   // of the latest request
	localTag            string
	contact, target     sip.Uri // the local and the remote Contact
	remoteSeq, localSeq uint32
	confirmed           bool          // the other side has shown that it receives responses
	mayStartRTP         chan struct{} // closed when confirmed is set
	closed              bool          // the other side knows that the call has ended

	answer       retransmitter // the 2xx response that waits for its ACK
	awaitsAnswer bool          // that response has an offer
	request      retransmitter // the re-INVITE, UPDATE or BYE that waits for its response
	lastACK      *sip.Request
	offeredTo    bridge.Peer // the peer when the request was sent
	retries      bool        // sessionTimer repeats a request that got status 491
	needsOffer   bool        // the caller does not know the current peer

	sessionTimer *time.Timer
	expiry       sessionExpiry
}

// refuse sends an error response within the dialog.
func (c *call) refuse(m message, status int, headers ...sip.Header) {
	res := m.newResponse(status, nil, headers...)
	res.To().Params.Add("tag", c.localTag)
	_ = m.tx.Respond(res) // the client gives up if the response is lost
}

func (c *call) isFromTrunk(m message) bool {
	from := m.flow.remote.Addr()
	return from == c.invite.flow.remote.Addr() || contains(c.trunk.Networks, from)
}

func (c *call) onMessage(ctx context.Context, m message) {
	switch trusted := c.isFromTrunk(m); {
	case !trusted && m.req != nil:
		c.server.forbid(m, refusedThirdParty)
	case !trusted:
	case m.res != nil:
		if !c.failOver(ctx, m) {
			c.onResponse(ctx, m.res)
		}
	case m.req.IsAck():
		c.adoptFlow(m.flow)
		c.onACK(ctx, m.req)
		c.confirm(ctx)
	case m.req.CSeq().SeqNo < c.remoteSeq:
		m.respond(sip.StatusInternalServerError, warning("the request is out of order"))
	default:
		c.remoteSeq = m.req.CSeq().SeqNo
		c.adoptFlow(m.flow)
		if m.req.Method != sip.BYE {
			c.confirm(ctx) // the ACK may be lost
		}
		c.onRequest(ctx, m)
	}
}

// confirm starts the entry at the first request that has the local tag. The source address of a datagram can be forged,
// but the forger does not receive the tag.
func (c *call) confirm(ctx context.Context) {
	if !c.confirmed && c.why == "" {
		c.confirmed = true
		close(c.mayStartRTP)
		c.startEntry(ctx)
	}
}

func (c *call) onRequest(ctx context.Context, m message) {
	switch m.req.Method {
	case sip.BYE:
		m.respond(sip.StatusOK)
		c.closed = true
		c.end(endedByCaller)
	case sip.INVITE, sip.UPDATE:
		c.onSessionRequest(ctx, m)
	case sip.INFO:
		c.onInfo(ctx, m)
	case sip.PRACK:
		m.respond(sip.StatusCallTransactionDoesNotExists)
	case sip.OPTIONS:
		m.respond(sip.StatusOK, allowHeader())
	default:
		m.respond(sip.StatusMethodNotAllowed, allowHeader())
	}
}

// onSessionRequest handles a re-INVITE or an UPDATE.
func (c *call) onSessionRequest(ctx context.Context, m message) {
	negotiates := m.req.IsInvite() || sdpOf(m.req) != ""
	switch {
	case negotiates && m.flow.transport != viaTLS && c.invite.flow.transport == viaTLS:
		m.respond(sip.StatusForbidden, warning("the call requires TLS"))
	case negotiates && (c.awaitsAnswer || c.request.msg != nil && len(c.request.msg.Body()) > 0):
		m.respond(sip.StatusRequestPending)
	case c.checkSessionRequest(m):
		c.negotiate(ctx, m)
	}
}

// checkSessionRequest refuses an INVITE or UPDATE with unacceptable headers, and reports whether it is acceptable.
func (c *call) checkSessionRequest(m message) bool {
	_, bodyErr := parseBody(m.req)
	switch expiry, valid := parseSessionExpiry(m.req); {
	case unsupportedExtensions(m.req) != "":
		c.refuse(m, sip.StatusBadExtension, sip.NewHeader("Unsupported", unsupportedExtensions(m.req)))
	case errors.Is(bodyErr, errUnsupportedBody):
		c.refuse(m, sip.StatusUnsupportedMediaType, sip.NewHeader("Accept", acceptedTypes))
	case bodyErr != nil:
		c.server.count.junk.Add(1)
		c.refuse(m, sip.StatusBadRequest, warning("the multipart body is invalid"))
	case !valid:
		c.refuse(m, sip.StatusBadRequest, warning("the Session-Expires header is invalid"))
	case expiry.interval != 0 && expiry.interval < minSessionInterval:
		c.refuse(m, statusIntervalTooSmall, sip.NewHeader("Min-SE", seconds(minSessionInterval)))
	default:
		return true
	}
	return false
}

// negotiate sends the final response to an INVITE or UPDATE, and reports whether that was a success. An INVITE
// without an offer gets one.
func (c *call) negotiate(ctx context.Context, m message) bool {
	var sdp bridge.SDP
	var err error
	offer := sdpOf(m.req)
	if offer != "" {
		sdp, err = c.peer.Answer(ctx, offer)
	} else if m.req.IsInvite() {
		sdp, err = c.peer.Offer(ctx)
	}
	if err != nil {
		c.refuseOffer(m, err)
		return false
	}
	expiry, _ := parseSessionExpiry(m.req) // checkSessionRequest has validated it
	res := m.newResponse(sip.StatusOK, []byte(sdp), append(c.sessionHeaders(sdp), expiry.responseHeaders()...)...)
	res.To().Params.Add("tag", c.localTag)
	if m.tx.Respond(res) != nil { // cancelled
		return false
	}
	c.setTarget(m.req.Contact())
	if sdp != "" {
		c.keys.onNegotiation()
	}
	if m.req.IsInvite() {
		c.awaitsAnswer = offer == ""
		c.answer.start(res)
	}
	c.expiry, c.needsOffer = expiry, c.needsOffer && sdp == ""
	c.startSessionTimer()
	return true
}

// refuseOffer does not pass on the error's text, which may quote a key of the SDP.
func (c *call) refuseOffer(m message, err error) {
	c.log.Info("SDP offer refused", "code", bridge.CodeOf(err))
	switch bridge.CodeOf(err) {
	case bridge.NotSupported:
		c.refuse(m, sip.StatusNotAcceptableHere, warning("offer Opus, G722, PCMA or PCMU; SRTP requires TLS"))
	case bridge.BadRequest:
		c.server.count.junk.Add(1)
		c.refuse(m, sip.StatusBadRequest, warning("the SDP is invalid"))
	default:
		c.refuse(m, sip.StatusInternalServerError)
	}
}

// sessionHeaders returns the headers of an INVITE or UPDATE, or of its 2xx response. sdp may be empty.
func (c *call) sessionHeaders(sdp bridge.SDP) []sip.Header {
	all := []sip.Header{&sip.ContactHeader{Address: c.contact}, allowHeader(), sip.NewHeader("Supported", "timer")}
	if sdp != "" {
		all = append(all, sip.NewHeader("Content-Type", typeSDP))
	}
	return all
}

func (c *call) onACK(ctx context.Context, ack *sip.Request) {
	if !c.answer.matches(ack) {
		return
	}
	c.answer.stop()
	if c.awaitsAnswer && !c.needsOffer && c.peer.Accept(ctx, sdpOf(ack)) != nil {
		c.end("the ACK has no acceptable SDP answer")
	}
	c.awaitsAnswer = false
	c.offerIfNeeded(ctx)
}

// newDialogRequest returns a request within the dialog.
func (c *call) newDialogRequest(method sip.RequestMethod, seq uint32) *sip.Request {
	first := c.invite.req
	from := first.To().AsFrom()
	from.Params = from.Params.Clone()
	from.Params.Add("tag", c.localTag)
	req := newRequest(c.flow.transport, c.contact, c.target, from, first.From().AsTo(), first.CallID().Value(), sip.CSeqHeader{SeqNo: seq, MethodName: method})
	for _, h := range first.GetHeaders("Record-Route") {
		req.AppendHeader(sip.NewHeader("Route", h.Value()))
	}
	return req
}

// offerIfNeeded offers a new peer to the caller, as soon as no other negotiation is in progress.
func (c *call) offerIfNeeded(ctx context.Context) {
	if c.needsOffer && c.why == "" && c.request.msg == nil && c.answer.msg == nil {
		c.sendSessionRequest(ctx)
	}
}

// sendSessionRequest refreshes the session, by UPDATE if that suffices and the caller allows it.
func (c *call) sendSessionRequest(ctx context.Context) {
	method, sdp := sip.UPDATE, bridge.SDP("")
	if c.needsOffer || !slices.Contains(headerTokens(c.invite.req, "Allow"), "update") {
		var err error
		if sdp, err = c.peer.Offer(ctx); err != nil {
			c.end("could not create an SDP offer")
			return
		}
		method = sip.INVITE
	}
	c.localSeq++
	req := c.newDialogRequest(method, c.localSeq)
	for _, h := range append(c.sessionHeaders(sdp), c.expiry.requestHeaders()...) {
		req.AppendHeader(h)
	}
	req.SetBody([]byte(sdp))
	c.sendRequest(ctx, req)
	c.offeredTo = c.peer
}

// glareDelay is the time after which a request that has crossed the caller's is sent again (RFC 3261, 14.1).
const glareDelay = time.Second

func (c *call) onResponse(ctx context.Context, res *sip.Response) {
	if res.IsProvisional() {
		return
	}
	if !c.request.matches(res) {
		if c.lastACK != nil && c.lastACK.CSeq().SeqNo == res.CSeq().SeqNo {
			c.hop.write(c.lastACK) // the response is repeated until an ACK arrives
		}
		return
	}
	sent := c.request.msg
	c.request.stop()
	if res.IsSuccess() {
		c.setTarget(res.Contact())
	}
	if sent.CSeq().MethodName == sip.INVITE {
		c.acknowledge(ctx, sent, res)
	}
	switch status := res.StatusCode; {
	case status == sip.StatusRequestPending:
		c.sessionTimer.Reset(glareDelay)
		c.retries = true
	case status == sip.StatusCallTransactionDoesNotExists || status == sip.StatusRequestTimeout || !res.IsSuccess() && c.needsOffer:
		c.end("the caller refused a re-INVITE or UPDATE")
	default:
		c.startSessionTimer()
		c.offerIfNeeded(ctx)
	}
}

// newACK returns the ACK for the final response to a re-INVITE.
func (c *call) newACK(invite sip.Message, res *sip.Response) *sip.Request {
	ack := c.newDialogRequest(sip.ACK, res.CSeq().SeqNo)
	if !res.IsSuccess() {
		ack.ReplaceHeader(invite.Via().Clone()) // it belongs to the INVITE's transaction
	}
	return ack
}

// acknowledge sends the ACK for the final response to a re-INVITE, and applies its answer.
func (c *call) acknowledge(ctx context.Context, invite sip.Message, res *sip.Response) {
	c.lastACK = c.newACK(invite, res)
	c.hop.write(c.lastACK) // a lost ACK is requested again
	if !res.IsSuccess() || c.offeredTo != c.peer {
		return
	}
	c.keys.onNegotiation()
	if c.needsOffer = false; c.peer.Accept(ctx, sdpOf(res)) != nil {
		c.end("the response to a re-INVITE has no acceptable SDP answer")
	}
}

// hangUp sends BYE and waits for the response.
func (c *call) hangUp(ctx context.Context) {
	c.localSeq++
	c.answer.stop()
	c.sendRequest(ctx, c.newDialogRequest(sip.BYE, c.localSeq))
	var grace <-chan time.Time
	for stopping := ctx.Done(); c.request.msg != nil; {
		select {
		case m := <-c.mailbox:
			if m.req != nil {
				m.respond(sip.StatusCallTransactionDoesNotExists)
			} else if c.isFromTrunk(m) && !c.failOver(ctx, m) && c.request.matches(m.res) && !m.res.IsProvisional() {
				c.request.stop()
			}
		case f := <-c.hopFound:
			if c.onHopFound(f) != nil {
				c.request.stop()
			}
		case <-c.request.timer.C:
			c.resendRequest(ctx)
		case <-stopping:
			stopping, grace = nil, time.After(shutdownGrace)
		case <-grace:
			c.request.stop()
		}
	}
}
