package sip

import (
	"context"
	"log/slog"
	"time"

	"github.com/emiago/sipgo/sip"
)

const (
	mailboxSize = 64 // messages that wait for one call; further requests get status 503
	// transactionsPerCall bounds the server transactions together with Config.MaxCalls. Each lasts 32 s, also after
	// its call.
	transactionsPerCall = 100
)

// dispatcher routes messages to transactions, calls and registrations. One goroutine owns its tables, and never blocks.
type dispatcher struct {
	s            *Server
	transactions map[string]*sip.ServerTx
	mailboxes    map[string]chan message
}

// run returns when ctx and all calls have ended.
func (d *dispatcher) run(ctx context.Context) {
	sweep := time.NewTicker(time.Second)
	defer sweep.Stop()
	for stopping := ctx.Done(); stopping != nil || len(d.mailboxes) > 0; {
		select {
		case m := <-d.s.inbox:
			d.dispatch(m)
		case c := <-d.s.admitted:
			d.startCall(ctx, c)
		case key := <-d.s.ended:
			d.closeMailbox(key)
		case <-sweep.C:
			d.evictTransactions()
		case <-stopping:
			stopping = nil
		}
	}
	for _, tx := range d.transactions {
		tx.Terminate()
	}
}

// open routes the messages for a key to a mailbox while its reader runs.
func (d *dispatcher) open(key string, mailbox chan message, read func()) {
	d.mailboxes[key] = mailbox
	d.s.spawn(func() {
		read()
		d.s.ended <- key
	})
}

func (d *dispatcher) closeMailbox(key string) {
	mailbox := d.mailboxes[key]
	delete(d.mailboxes, key)
	for len(mailbox) > 0 {
		if m := <-mailbox; m.req != nil {
			m.respond(sip.StatusCallTransactionDoesNotExists)
		}
	}
}

func (d *dispatcher) evictTransactions() {
	for key, tx := range d.transactions {
		if hasEnded(tx) {
			delete(d.transactions, key)
		}
	}
}

func hasEnded(tx *sip.ServerTx) bool {
	select {
	case <-tx.Done():
		return true
	default:
		return false
	}
}

// transactionKey returns the key of a request's transaction, or of the INVITE that a CANCEL refers to. It is empty if
// the request has neither a branch nor a From tag.
func transactionKey(m message) string {
	req := m.req
	if req.IsCancel() {
		req = req.Clone()
		req.CSeq().MethodName = sip.INVITE
	}
	key, err := sip.ServerTxKeyMake(req)
	if err != nil {
		return ""
	}
	return m.flow.remote.Addr().String() + " " + key
}

func (d *dispatcher) dispatch(m message) {
	if m.res != nil {
		d.post(d.mailboxes[mailboxKey(m.res.CallID().Value(), m.res.From().Params.GetOr("tag", ""))], m)
		return
	}
	key, tag := transactionKey(m), m.req.To().Params.GetOr("tag", "")
	tx, mailbox := d.transactions[key], d.mailboxes[mailboxKey(m.req.CallID().Value(), tag)]
	switch {
	case key == "":
		d.s.count.junk.Add(1)
		m.respond(sip.StatusBadRequest)
	case tx != nil && !hasEnded(tx):
		d.continueTransaction(tx, mailbox, m)
	case m.req.IsAck():
		d.post(mailbox, m)
	case m.req.IsCancel() || tag != "" && mailbox == nil:
		m.respond(sip.StatusCallTransactionDoesNotExists)
	case tag == "":
		d.post(d.s.pending, m)
	case d.startTransaction(&m):
		d.post(mailbox, m)
	}
}

// continueTransaction handles a retransmission, an ACK or a CANCEL.
func (d *dispatcher) continueTransaction(tx *sip.ServerTx, mailbox chan message, m message) {
	switch {
	case m.req.IsCancel():
		m.respond(sip.StatusOK)
	case m.req.IsAck():
		d.post(mailbox, m) // some clients acknowledge a 2xx response within the INVITE's transaction
	}
	_ = tx.Receive(m.req) // fails only for another method, which has another key
}

// post queues a message for a mailbox, which may be nil.
func (d *dispatcher) post(mailbox chan<- message, m message) {
	select {
	case mailbox <- m:
	default:
		if m.req != nil && !m.req.IsAck() {
			d.refuseForLimit(m, "too many requests are waiting")
		}
	}
}

func (d *dispatcher) refuseForLimit(m message, why string) {
	d.s.count.limited.Add(1)
	d.s.env.Log.Debug("SIP request refused", "remote", m.flow.remote.Addr(), "reason", why)
	m.respond(sip.StatusServiceUnavailable, warning(why))
}

// startTransaction sets m.tx, or refuses the request.
func (d *dispatcher) startTransaction(m *message) bool {
	if len(d.transactions) >= transactionsPerCall*d.s.cfg.MaxCalls {
		d.refuseForLimit(*m, "too many transactions (sip.max_calls)")
		return false
	}
	key := transactionKey(*m)
	m.tx = sip.NewServerTx(key, m.req, m.flow, slog.New(slog.DiscardHandler))
	d.transactions[key] = m.tx
	return m.tx.Init() == nil
}

func (d *dispatcher) startCall(ctx context.Context, c *call) {
	switch tx := d.transactions[transactionKey(c.invite)]; {
	case tx != nil && !hasEnded(tx): // a retransmission that waited for the admitter together with the original
	case ctx.Err() != nil:
		c.invite.respond(sip.StatusServiceUnavailable)
	case d.s.count.calls.Load() >= int64(d.s.cfg.MaxCalls):
		d.s.env.Log.Warn("call refused: too many calls (sip.max_calls)", "trunk", c.trunk.Name)
		d.refuseForLimit(c.invite, "too many calls (sip.max_calls)")
	case d.startTransaction(&c.invite):
		d.s.count.calls.Add(1)
		d.open(mailboxKey(c.invite.req.CallID().Value(), c.localTag), c.mailbox, func() { c.run(ctx) })
	}
}
