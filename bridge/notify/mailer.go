package notify

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/mail"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Mailer sends mail. It is safe for concurrent use.
type Mailer struct {
	cfg    Config
	from   *mail.Address
	o      Options
	log    *slog.Logger
	mails  persist.Mails
	holder string // this Mailer's lease id in the store
	login  loginMemory

	in            chan []persist.QueuedMail // newly queued mails
	work          chan []persist.QueuedMail // batches for the senders
	again         chan time.Duration        // the delay until a failed mail's retry
	staged        chan struct{}             // signals mails that may never reach in; capacity 1
	ctx           context.Context           // when it is done, no new work starts
	stop          context.CancelFunc
	sessionCtx    context.Context // aborts SMTP sessions; cancelled shortly after ctx
	abortSessions context.CancelFunc
	tasks         sync.WaitGroup
	close         sync.Once

	mu      sync.Mutex
	waiters map[string]chan error // by mail id: the caller that waits for the result. Capacity 1

	counting channelLock // keeps waiting consistent with the store
	waiting  int64
	recounts atomic.Int64 // how often waiting was read from the store

	held, sent, retried, givenUp, refused, forsaken atomic.Int64
}

var _ persist.Mailer = (*Mailer)(nil)

// A channelLock is a mutex that may be held during a store call. A goroutine that waits for a sync.Mutex stops the clock of
// testing/synctest, on which the store's retries depend. Its capacity must be 1.
type channelLock chan struct{}

func (l channelLock) Lock()   { l <- struct{}{} }
func (l channelLock) Unlock() { <-l }

// Timeouts of a Mailer.
const (
	leaseTime         = time.Minute      // a node loses its mails if it does not renew its lease for this long
	pollInterval      = 5 * time.Minute  // maximum time between polls of the store, where other nodes may leave mail
	pollRetryInterval = 10 * time.Second // time until the next poll after a store error
	closeGrace        = time.Second      // time that an SMTP session gets to finish during Close
)

// keepFailed is how long a sender can see that an invitation has failed.
const keepFailed = 7 * 24 * time.Hour

// batch is the maximum number of mails per connection.
const batch = 50

// New starts a Mailer for the queue in mails. Call Close to stop it. The configuration must be valid and name a
// server.
func New(cfg Config, mails persist.Mails, o Options) *Mailer {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	m := &Mailer{
		cfg: cfg, o: o, log: o.Log, mails: mails, holder: rand.Text(),
		in: make(chan []persist.QueuedMail), work: make(chan []persist.QueuedMail),
		staged: make(chan struct{}, 1), again: make(chan time.Duration), waiters: map[string]chan error{},
	}
	m.login.turn, m.counting = make(chan struct{}, 1), make(channelLock, 1)
	from := cfg.Sender()
	m.from = &mail.Address{Name: from.Name, Address: from.Mail}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.sessionCtx, m.abortSessions = context.WithCancel(context.Background())
	m.tasks.Go(m.dispatch)
	for range cfg.Senders {
		m.tasks.Go(m.runSender)
	}
	return m
}

// Close stops sending and waits for the Mailer's goroutines. An unresponsive server does not block it.
func (m *Mailer) Close() {
	m.close.Do(func() {
		m.stop()
		defer time.AfterFunc(closeGrace, m.abortSessions).Stop()
		m.tasks.Wait()
		m.abortSessions()
		ctx, cancel := context.WithTimeout(context.Background(), closeGrace)
		defer cancel()
		if err := m.mails.Hold(ctx, m.holder, 0); err != nil {
			m.log.Warn("could not release the mail queue lease; it expires in one minute", "err", err)
		}
		m.forsaken.Add(m.held.Load())
	})
}

// Stats returns the current metrics.
func (m *Mailer) Stats() Stats {
	m.counting.Lock()
	waiting := m.waiting
	m.counting.Unlock()
	return Stats{
		Waiting: waiting, Sent: m.sent.Load(), Retried: m.retried.Load(),
		GivenUp: m.givenUp.Load(), Refused: m.refused.Load(), Forsaken: m.forsaken.Load(),
	}
}

// Poll makes the Mailer look for due mail in the store now.
func (m *Mailer) Poll() {
	select {
	case m.again <- 0:
	case <-m.ctx.Done():
	}
}

// Address implements persist.Addressed.
func (m *Mailer) Address() persist.Contact { return m.cfg.Sender() }

// ListUnsent implements persist.Tracking.
func (m *Mailer) ListUnsent(ctx context.Context, sender persist.AccountID) ([]persist.UnsentMail, error) {
	return m.mails.ListUnsent(ctx, sender)
}

// ListUninvited implements persist.Tracking.
func (m *Mailer) ListUninvited(ctx context.Context, topic string) ([]string, error) {
	return m.mails.ListUninvited(ctx, topic)
}

// awaitResult waits for a mail's delivery result. It returns nil if ctx is done while the mail is still queued.
func awaitResult(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-result: // arrived at the same time
		return err
	default:
		return nil
	}
}

// setWaiter registers the channel for a mail's delivery result, or removes it if result is nil.
func (m *Mailer) setWaiter(id string, result chan error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if result == nil {
		delete(m.waiters, id)
	} else {
		m.waiters[id] = result
	}
}

// sendResult passes a mail's delivery result to its waiter, if there is one.
func (m *Mailer) sendResult(id string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if result := m.waiters[id]; result != nil {
		result <- err
		delete(m.waiters, id)
	}
}

// CheckBudget implements persist.Budgeted.
func (m *Mailer) CheckBudget(sender persist.AccountID, remote netip.Addr) error {
	return m.o.Budget.Check(clientOf(sender, remote))
}

func clientOf(sender persist.AccountID, remote netip.Addr) bridge.Creator {
	if sender.IsZero() {
		return bridge.Creator{Remote: remote}
	}
	return bridge.Creator{User: bridge.UserID(sender.String()), Remote: remote}
}

// dispatch passes mails to the senders: new mails first, then those in the store that are due.
func (m *Mailer) dispatch() {
	var ready []persist.QueuedMail
	due := newAlarm()
	defer due.Stop()
	hold := time.NewTicker(leaseTime / 3)
	defer hold.Stop()
	for {
		look, work := due.C, m.work
		first := ready[:min(batch, len(ready))]
		if len(first) > 0 {
			look = nil
		} else {
			work = nil
		}
		select {
		case letters := <-m.in:
			ready = append(ready, letters...)
			due.setIfEarlier(0) // corrects waiting, and schedules a poll for the end of their lease
		case <-m.staged:
			due.setIfEarlier(leaseTime)
		case work <- first:
			ready = ready[len(first):]
		case pause := <-m.again:
			due.setIfEarlier(pause)
		case <-look:
			var next time.Duration
			ready, next = m.pollStore()
			due.set(next)
		case <-hold.C:
			if m.held.Load() > 0 {
				m.warn(m.mails.Hold(m.ctx, m.holder, leaseTime))
			}
		case <-m.ctx.Done():
			return
		}
	}
}

// pollStore leases the mails that are due, and returns the time until the next poll.
func (m *Mailer) pollStore() (letters []persist.QueuedMail, next time.Duration) {
	m.counting.Lock()
	letters, all, err := m.mails.Take(m.ctx, m.holder, leaseTime, batch*m.cfg.Senders)
	if err == nil {
		m.waiting = int64(all.Letters)
		m.recounts.Add(1)
	}
	m.counting.Unlock()
	if err != nil {
		m.warn(err)
		return nil, pollRetryInterval
	}
	m.held.Add(int64(len(letters)))
	switch {
	case len(letters) > 0:
		return letters, 0
	case all.Letters > 0:
		return nil, min(all.Next, pollInterval)
	}
	return nil, pollInterval
}

func (m *Mailer) warn(err error) {
	if err != nil && m.ctx.Err() == nil {
		m.log.Warn("cannot access the mail queue in the database", "err", err)
	}
}

// runSender sends the batches from the dispatcher.
func (m *Mailer) runSender() {
	for {
		select {
		case letters := <-m.work:
			for len(letters) > 0 && m.ctx.Err() == nil {
				letters = letters[m.sendBatch(letters):]
			}
			m.Poll() // the mails that have waited for these are due
		case <-m.ctx.Done():
			return
		}
	}
}

// prepareSend reports whether a leased mail may be sent now. Otherwise it is outdated, or waits for an earlier mail.
func (m *Mailer) prepareSend(l persist.QueuedMail) (ready bool) {
	m.updateStore(func(ctx context.Context) error {
		ok, err := m.mails.PrepareSend(ctx, l.ID)
		ready = ok && err == nil
		return err
	})
	if !ready && m.sessionCtx.Err() == nil {
		m.held.Add(-1)
		m.sendResult(l.ID, nil)
	}
	return ready
}

// recordResult records the result of a delivery attempt, before the next mail is sent.
func (m *Mailer) recordResult(l persist.QueuedMail, began time.Time, err error) {
	if err != nil && m.sessionCtx.Err() != nil {
		return // Close aborted the connection
	}
	if l.Tries > 0 {
		m.retried.Add(1)
	}
	tries := l.Tries + 1
	if m.o.Attempted != nil {
		m.o.Attempted(l.ID, tries, began, err)
	}
	pause, again := m.cfg.retryDelay(tries, l.Age)
	defer m.held.Add(-1)
	switch {
	case err == nil:
		m.sent.Add(1)
	case !isPermanent(err) && again:
		m.log.Info("mail delivery failed; will retry", "tries", tries, "in", pause, "err", err)
		m.updateStore(func(ctx context.Context) error { return m.mails.Later(ctx, l.ID, pause) })
		select {
		case m.again <- pause:
		case <-m.ctx.Done():
		}
		return
	default:
		m.givenUp.Add(1)
		m.log.Warn("mail delivery failed permanently; dropping the mail", "tries", tries, "err", err)
		err = &bridge.Error{Code: bridge.Unavailable, Msg: "the mail server did not accept the mail", Err: err}
	}
	m.updateStore(func(ctx context.Context) error { return m.dequeue(ctx, l.ID, err != nil) })
	m.sendResult(l.ID, err)
}

// dequeue removes a mail that was sent, or has failed permanently, from the queue.
func (m *Mailer) dequeue(ctx context.Context, id string, failed bool) (err error) {
	m.counting.Lock()
	defer m.counting.Unlock()
	if failed {
		err = m.mails.Fail(ctx, id, keepFailed, m.cfg.Queue)
	} else {
		err = m.mails.Drop(ctx, id)
	}
	if err == nil {
		m.waiting = max(m.waiting-1, 0)
	}
	return err
}

// storeRetryInterval is the time between attempts to update the store.
const storeRetryInterval = 5 * time.Second

// updateStore records a mail's state in the store, and retries until that succeeds. The sender waits, because the
// mail would otherwise be sent again, or out of order.
func (m *Mailer) updateStore(update func(context.Context) error) {
	for {
		err := update(m.sessionCtx)
		if err == nil || m.sessionCtx.Err() != nil {
			return
		}
		m.warn(err)
		select {
		case <-time.After(storeRetryInterval):
		case <-m.sessionCtx.Done():
		}
	}
}
