package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"net/netip"
	"time"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// call is one telephone call. One goroutine runs it.
type call struct {
	server  *Server
	log     *slog.Logger
	mailbox chan message

	trunk  trunk
	digest string // the response that has authenticated the call; empty: none
	caller identity
	called string
	rules  []persist.CallRoute

	session *bridge.Session
	peer    bridge.Peer
	why     string // the reason for which the call ends; empty while it runs

	keys       keyFilter
	restarting bool // the node has announced its shutdown

	dialog
	nextHop
	entry
	meeting
}

func newCall(s *Server, invite message, t trunk) *call {
	return &call{
		server: s, log: s.env.Log.With("trunk", t.Name, "remote", invite.flow.remote.Addr()), mailbox: make(chan message, mailboxSize), trunk: t,
		dialog: dialog{
			invite: invite, flow: invite.flow, localTag: rand.Text(), remoteSeq: invite.req.CSeq().SeqNo,
			answer: newRetransmitter(), request: newRetransmitter(), sessionTimer: newStoppedTimer(),
			contact: s.contactFor(invite), mayStartRTP: make(chan struct{}),
		},
		nextHop: nextHop{hop: invite.flow, hopKnown: invite.flow.transport != viaUDP},
		entry:   entry{entryTimer: newStoppedTimer()},
		meeting: meeting{closingTimer: newStoppedTimer()},
	}
}

func newStoppedTimer() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}

// end makes the call end after the current message or event.
func (c *call) end(why string) { c.why = cmp.Or(c.why, why) }

// leaveTimeout bounds leaving a room.
const leaveTimeout = 5 * time.Second

func (c *call) run(ctx context.Context) {
	c.log = c.log.With("call", c.localTag[:8], "caller", dialects.CallerName(c.caller.number))
	answered := c.answerCall(ctx)
	if answered {
		c.server.count.answered.Add(1)
		c.log.Info("call answered", "transport", c.flow.transport)
		c.serve(ctx)
		c.log.Info("call ended", "reason", c.why)
	}
	if c.session != nil {
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		if c.why == endedByCaller {
			c.session.EndAdmission(leaving, bridge.EndAdmission{})
		}
		_ = c.session.Leave(leaving, c.leaveReason(ctx)) // the peer is closed even if the room is unreachable
	}
	c.server.count.calls.Add(-1)
	if answered && !c.closed {
		c.hangUp(ctx)
	}
}

// Reasons for the end of a call.
const (
	endedByCaller = "the caller hung up"
	endedByRTP    = "no RTP arrived (sip.rtp_timeout)"
)

func (c *call) leaveReason(ctx context.Context) bridge.Reason {
	switch {
	case c.why == endedByCaller:
		return bridge.ByWish
	case ctx.Err() != nil:
		return bridge.ByShutdown
	}
	return bridge.ByLoss
}

func (c *call) serve(ctx context.Context) {
	limit := time.NewTimer(c.server.cfg.MaxDuration)
	defer limit.Stop()
	for c.why == "" {
		var ready <-chan struct{}
		if c.confirmed { // until then, keys stay queued
			ready = c.session.Ready()
		}
		select {
		case m := <-c.mailbox:
			c.onMessage(ctx, m)
		case <-ready:
			c.drainEvents(ctx)
		case <-c.answer.timer.C:
			c.resendAnswer(ctx)
		case f := <-c.hopFound:
			if res := c.onHopFound(f); res != nil {
				c.onResponse(ctx, res)
			}
		case <-c.request.timer.C:
			if !c.resendRequest(ctx) {
				c.end("no response to a re-INVITE or UPDATE arrived")
			}
		case <-c.sessionTimer.C:
			c.onSessionTimer(ctx)
		case <-c.entryTimer.C:
			c.onEntryTimer(ctx)
		case <-c.closingTimer.C:
			c.play(promptClosing)
		case <-limit.C:
			c.server.count.limited.Add(1)
			c.end("the call lasted too long (sip.max_duration)")
		case <-ctx.Done():
			c.end("the node is shutting down")
		}
	}
}

// answerCall joins the entry room and sends the final response to the INVITE. It reports whether the call is established.
func (c *call) answerCall(ctx context.Context) bool {
	m := c.invite
	if m.req.Contact() == nil {
		c.refuse(m, sip.StatusBadRequest, warning("the Contact header is missing"))
		return false
	}
	if c.trunk.RequireSRTP && c.flow.transport != viaTLS {
		c.server.reportRefusal(c.flow.remote.Addr(), refusedUnencrypted)
		c.refuse(m, sip.StatusNotAcceptableHere, warning("the trunk requires TLS and SRTP"))
		return false
	}
	if !c.checkSessionRequest(m) {
		return false
	}
	var err error
	c.session, err = c.server.env.Host.Join(ctx, bridge.JoinRequest{
		Room: c.server.entryRoom, Kind: bridge.Phone, Dialect: Name, Remote: c.pseudoAddress(),
		Shows:  bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsWaiting | bridge.ShowsRecording | bridge.ShowsMoves,
		Create: &bridge.Spec{Invited: true, EmptyTimeout: time.Second, Settings: bridge.Settings{Unlisted: true, Max: c.server.cfg.MaxCalls}},
		Grant:  bridge.Grant{Kind: bridge.GrantServer, Role: bridge.Listener},
	})
	if err == nil {
		c.session.SelectOtherRooms(bridge.OtherRoomsNever)
		err = c.checkLoad(ctx)
	}
	if err == nil {
		userAgent := ""
		if h := m.req.GetHeader("User-Agent"); h != nil {
			userAgent = h.Value()
		}
		c.session.SetClient(userAgent) // also an empty one, or the call would not be counted
		err = c.connect(ctx)
	}
	if err != nil {
		c.log.Warn("call refused", "err", err)
		c.refuse(m, sip.StatusServiceUnavailable, warning(bridge.MessageOf(err)))
		return false
	}
	return c.negotiate(ctx, m)
}

// pseudoAddress identifies the caller to bans and forced mutes.
func (c *call) pseudoAddress() netip.Addr {
	return c.server.env.IDs.PseudoAddress(c.caller.person)
}

// connect creates the call's peer.
func (c *call) connect(ctx context.Context) error {
	cfg, sender := c.server.cfg, c.invite.flow.remote.Addr()
	o := &bridge.PlainOptions{
		Address: c.server.publicAddress(c.invite.flow), Listen: cfg.RTPAddress, FirstPort: cfg.FirstPort, LastPort: cfg.LastPort, Networks: c.trunk.mediaNetworks(sender),
		Confirmed: c.mayStartRTP,
	}
	if !o.Listen.IsValid() {
		if o.Listen = netip.IPv6Unspecified(); o.Address.Is4() {
			o.Listen = netip.IPv4Unspecified()
		}
	}
	if c.trunk.RequireSRTP {
		o.SRTP = bridge.RequireSRTP
	} else if c.invite.flow.transport == viaTLS {
		o.SRTP = bridge.AllowSRTP
	}
	peer, err := c.session.Connect(ctx, bridge.PeerOptions{Plain: o, Mix: true, Waits: true, Timeout: cfg.RTPTimeout})
	if err != nil {
		return err
	}
	c.peer, c.noticeQueued, c.public.queued = peer, false, false
	return nil
}

func (c *call) drainEvents(ctx context.Context) {
	events, err := c.session.Drain(ctx)
	for _, e := range events {
		if c.why == "" {
			c.onEvent(ctx, e)
		}
	}
	if err != nil {
		c.end(bridge.MessageOf(err))
	}
}

func (c *call) onEvent(ctx context.Context, e bridge.Event) {
	switch e := e.(type) {
	case bridge.PeerDTMF:
		c.onKey(ctx, e.Key, keyByRTP)
	case bridge.PeerRefused:
		c.reportRefusedRTP(e.Addr)
	case bridge.Restarting:
		c.announceRestart(!e.At.IsZero())
	case bridge.PeerPlayed:
		c.onPlayed(ctx, e.Name)
	case bridge.PeerChanged:
		if e.State == bridge.PeerFailed {
			c.end(endedByRTP)
		}
	case bridge.Kicked:
		c.end("a moderator removed the caller")
	case bridge.Ended, bridge.Relocated:
		c.end("the room has ended")
	case bridge.SessionMoved:
		c.onMoved(ctx, e)
	default:
		if !c.self.ID.IsZero() { // earlier events are those of the entry room
			c.onRoomEvent(ctx, e)
		}
	}
}

func (c *call) onKey(ctx context.Context, key bridge.Secret, source keySource) {
	if c.keys.isDuplicate(key, source) {
		return
	}
	switch c.stage {
	case askingID, askingPIN, askingRulePIN:
		c.onEntryKey(ctx, key)
	case joined:
		c.onMeetingKey(ctx, key)
	}
}
