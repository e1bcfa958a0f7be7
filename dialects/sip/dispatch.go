package sip

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/emiago/sipgo/sip"
)

const (
	mailboxSize = 64 // messages that wait for one call; further requests get status 503
	// transactionsPerCall bounds the server transactions of one call, and times Config.MaxCalls those of the server.
	// Each lasts up to 32 s, also after its call.
	transactionsPerCall = 100
)

// dispatcher routes messages to transactions, calls and registrations. One goroutine owns its tables, and never blocks.
type dispatcher struct {
	server       *Server
	transactions map[string]*transaction
	mailboxes    map[string]chan message
	inDialog     map[string]int       // the number of transactions, by the key of their mailbox
	usedDigests  map[string]time.Time // the digest responses that have admitted a call, until their nonce has expired
}

func newDispatcher(s *Server) *dispatcher {
	return &dispatcher{
		server: s, transactions: map[string]*transaction{}, mailboxes: map[string]chan message{}, inDialog: map[string]int{},
		usedDigests: map[string]time.Time{},
	}
}

// transaction is a server transaction.
type transaction struct {
	*sip.ServerTx
	dialog string // the key of its mailbox
	acked  bool
}

// run returns when ctx and all calls have ended.
func (d *dispatcher) run(ctx context.Context) {
	sweep := time.NewTicker(time.Second)
	defer sweep.Stop()
	for stopping := ctx.Done(); stopping != nil || len(d.mailboxes) > 0; {
		select {
		case m := <-d.server.inbox:
			d.dispatch(m)
		case c := <-d.server.admitted:
			d.startCall(ctx, c)
		case key := <-d.server.ended:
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
	d.server.spawn(func() {
		read()
		d.server.ended <- key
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
			d.evictTransaction(key)
		}
	}
	maps.DeleteFunc(d.usedDigests, func(_ string, used time.Time) bool { return time.Since(used) > nonceLife })
}

func (d *dispatcher) evictTransaction(key string) {
	tx := d.transactions[key]
	if tx == nil {
		return
	}
	delete(d.transactions, key)
	if d.inDialog[tx.dialog]--; d.inDialog[tx.dialog] == 0 {
		delete(d.inDialog, tx.dialog)
	}
}

func hasEnded(tx *transaction) bool {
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
	dialog := mailboxKey(m.req.CallID().Value(), tag)
	tx, mailbox := d.transactions[key], d.mailboxes[dialog]
	switch {
	case key == "":
		d.server.count.junk.Add(1)
		m.respond(sip.StatusBadRequest)
	case tx != nil && !hasEnded(tx):
		d.continueTransaction(tx, mailbox, m)
	case m.req.IsAck():
		d.post(mailbox, m)
	case m.req.IsCancel() || tag != "" && mailbox == nil:
		m.respond(sip.StatusCallTransactionDoesNotExists)
	case tag == "":
		d.post(d.server.pending, m)
	case d.startTransaction(&m, dialog):
		d.post(mailbox, m)
	}
}

// continueTransaction handles a retransmission, an ACK or a CANCEL.
func (d *dispatcher) continueTransaction(tx *transaction, mailbox chan message, m message) {
	switch {
	case m.req.IsCancel():
		m.respond(sip.StatusOK)
	case m.req.IsAck():
		d.post(mailbox, m) // some clients acknowledge a 2xx response within the INVITE's transaction
		if tx.acked {
			return // sipgo would start a goroutine for each repetition
		}
		tx.acked = true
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
	d.server.count.limited.Add(1)
	d.server.reportRefusal(m.flow.remote.Addr(), why)
	m.respond(sip.StatusServiceUnavailable, warning(why))
}

// startTransaction sets m.tx, or refuses the request. At a limit, a BYE proceeds without a transaction, so that a
// call can always end.
func (d *dispatcher) startTransaction(m *message, dialog string) bool {
	var why string
	switch {
	case d.inDialog[dialog] >= transactionsPerCall:
		why = "too many requests in this call"
	case max(len(d.transactions), len(d.usedDigests)) >= transactionsPerCall*d.server.cfg.MaxCalls:
		why = "too many transactions (sip.max_calls)"
	default:
		key := transactionKey(*m)
		d.evictTransaction(key) // an ended one
		m.tx = sip.NewServerTx(key, m.req, m.flow, slog.New(slog.DiscardHandler))
		d.transactions[key] = &transaction{ServerTx: m.tx, dialog: dialog}
		d.inDialog[dialog]++
		return m.tx.Init() == nil
	}
	if m.req.Method != sip.BYE {
		d.refuseForLimit(*m, why)
	}
	return m.req.Method == sip.BYE
}

func (d *dispatcher) startCall(ctx context.Context, c *call) {
	dialog := mailboxKey(c.invite.req.CallID().Value(), c.localTag)
	_, replayed := d.usedDigests[c.digest]
	switch tx := d.transactions[transactionKey(c.invite)]; {
	case tx != nil && !hasEnded(tx): // a retransmission that waited for the admitter together with the original
	case replayed:
		d.server.challenge(c.invite, true)
	case ctx.Err() != nil:
		c.invite.respond(sip.StatusServiceUnavailable)
	case d.server.count.calls.Load() >= int64(d.server.cfg.MaxCalls):
		d.refuseForLimit(c.invite, "too many calls (sip.max_calls)")
	case d.startTransaction(&c.invite, dialog):
		if c.digest != "" {
			d.usedDigests[c.digest] = time.Now()
		}
		d.server.count.calls.Add(1)
		d.open(dialog, c.mailbox, func() { c.run(ctx) })
	}
}
