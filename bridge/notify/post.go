package notify

import (
	"context"
	"crypto/rand"
	"net/netip"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// cancellationReserve is the number of cancellations by which the queue may exceed Config.Queue.
const cancellationReserve = 10_000

// Post implements persist.Mailer.
func (m *Mailer) Post(ctx context.Context, mails []persist.Mail) []error {
	if m.ctx.Err() != nil {
		m.refused.Add(int64(len(mails)))
		return slices.Repeat([]error{bridge.Errorf(bridge.Unavailable, "the server is shutting down")}, len(mails))
	}
	return m.Stage(ctx, mails).Send(ctx)
}

// stagedMails implements persist.StagedMails.
type stagedMails struct {
	mailer   *Mailer
	letters  []persist.QueuedMail
	errs     []error // for each of letters; nil if it is queued
	refunds  []func()
	recounts int64 // of the Mailer, before the mails were queued
}

// Stage implements persist.Staging. It must not wait for the Mailer's goroutines or locks, because they may be waiting
// for the caller's transaction.
func (m *Mailer) Stage(ctx context.Context, mails []persist.Mail) persist.StagedMails {
	s := &stagedMails{mailer: m, errs: make([]error, len(mails)), recounts: m.recounts.Load()}
	for i, one := range mails {
		if _, s.errs[i] = parseRecipient(one.To.Mail); s.errs[i] != nil {
			m.refused.Add(1)
		}
		one.To.Name = oneLine(one.To.Name) // not every database can store control characters
		s.letters = append(s.letters, persist.QueuedMail{ID: rand.Text(), Mail: one, Written: time.Now()})
	}
	s.queueKind(ctx, false)
	s.queueKind(ctx, true)
	select {
	case m.staged <- struct{}{}:
	default:
	}
	return s
}

// listAccepted returns the mails that have no error.
func (s *stagedMails) listAccepted() (accepted []persist.QueuedMail) {
	for i, l := range s.letters {
		if s.errs[i] == nil {
			accepted = append(accepted, l)
		}
	}
	return accepted
}

// queueKind queues either the cancellations or the other mails.
func (s *stagedMails) queueKind(ctx context.Context, cancels bool) {
	letters := slices.DeleteFunc(s.listAccepted(), func(l persist.QueuedMail) bool { return l.Cancels != cancels })
	if len(letters) == 0 {
		return
	}
	err := s.queueWithinBudget(ctx, letters)
	for i, l := range s.letters {
		if s.errs[i] == nil && l.Cancels == cancels {
			s.errs[i] = err
		}
	}
}

// queueWithinBudget queues all mails or none, so that the attendees of a meeting have the same information.
func (s *stagedMails) queueWithinBudget(ctx context.Context, letters []persist.QueuedMail) error {
	m, who := s.mailer, clientOf(letters[0].Sender, letters[0].Remote)
	budget, capacity := m.o.Budget, m.cfg.Queue
	if letters[0].Cancels {
		budget, capacity = m.o.Cancellations, capacity+cancellationReserve
		who.Remote = netip.Addr{} // another account at the address must not block them
	}
	if err := budget.TakeN(who, len(letters)); err != nil {
		m.log.Warn("cannot queue mail", "mails", len(letters), "account", string(who.User), "err", err)
		return err
	}
	refund := func() { budget.Add(who, -len(letters)) }
	if err := m.mails.Put(ctx, m.holder, leaseTime, letters, capacity); err != nil {
		refund()
		m.refused.Add(int64(len(letters)))
		m.log.Warn("cannot queue mail", "mails", len(letters), "err", err)
		return err
	}
	s.refunds = append(s.refunds, refund)
	return nil
}

// Discard implements persist.StagedMails.
func (s *stagedMails) Discard() {
	for _, refund := range s.refunds {
		refund()
	}
}

// Send implements persist.StagedMails.
func (s *stagedMails) Send(ctx context.Context) []error {
	m, letters := s.mailer, s.listAccepted()
	if len(letters) == 0 {
		return s.errs
	}
	results := map[string]chan error{}
	for _, l := range letters {
		results[l.ID] = make(chan error, 1)
		m.setWaiter(l.ID, results[l.ID])
		defer m.setWaiter(l.ID, nil)
	}
	m.counting.Lock()
	if m.recounts.Load() == s.recounts { // otherwise it may include them already
		m.waiting += int64(len(letters))
	}
	m.counting.Unlock()
	m.held.Add(int64(len(letters)))
	select {
	case m.in <- letters:
	case <-m.ctx.Done(): // another process sends them
		return s.errs
	}
	for i, l := range s.letters {
		if s.errs[i] == nil {
			s.errs[i] = awaitResult(ctx, results[l.ID])
		}
	}
	return s.errs
}
