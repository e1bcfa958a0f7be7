package notify

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/mail"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Mailer sends mail. Its methods may be called from any goroutine.
type Mailer struct {
	cfg    Config
	from   *mail.Address
	o      Options
	log    *slog.Logger
	mails  persist.Mails
	holder string // who we are to the store

	in    chan []persist.QueuedMail // new ones
	work  chan []persist.QueuedMail // for the senders
	again chan time.Duration        // until a letter is due that has failed
	ctx   context.Context           // nothing new is begun after it
	stop  context.CancelFunc
	cut   context.Context // of conversations: it ends a little later
	end   context.CancelFunc
	tasks sync.WaitGroup
	close sync.Once

	mu   sync.Mutex
	told map[string]chan error // by letter: who waits to hear how it went. Capacity 1

	counting sync.Mutex // what waits changes in the store and here together
	waiting  int64

	held, sent, retried, givenUp, refused, forsaken atomic.Int64
}

var _ persist.Mailer = (*Mailer)(nil)

// Times of a Mailer.
const (
	holdTime = time.Minute      // a node that says nothing for so long has lost its letters
	lookTime = 5 * time.Minute  // at most, between looks into the store: other nodes may leave something
	failTime = 10 * time.Second // until the next one when the store has not answered
	partTime = time.Second      // that a conversation has to end when the Mailer does
)

// batch is how many letters one connection carries.
const batch = 50

// New makes a Mailer for what waits in mails, which Close ends. The configuration
// has to be valid and to name a server.
func New(cfg Config, mails persist.Mails, o Options) *Mailer {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	m := &Mailer{
		cfg: cfg, o: o, log: o.Log, mails: mails, holder: rand.Text(),
		in: make(chan []persist.QueuedMail), work: make(chan []persist.QueuedMail),
		again: make(chan time.Duration), told: map[string]chan error{},
	}
	from := cfg.Sender()
	m.from = &mail.Address{Name: from.Name, Address: from.Mail}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.cut, m.end = context.WithCancel(context.Background())
	m.tasks.Go(m.dispatch)
	for range cfg.Senders {
		m.tasks.Go(m.sender)
	}
	return m
}

// Close ends all sending and waits until nothing of the Mailer runs any more. A
// server that says nothing does not hold it up.
func (m *Mailer) Close() {
	m.close.Do(func() {
		m.stop()
		defer time.AfterFunc(partTime, m.end).Stop()
		m.tasks.Wait()
		m.end()
		ctx, cancel := context.WithTimeout(context.Background(), partTime)
		defer cancel()
		if err := m.mails.Hold(ctx, m.holder, 0); err != nil {
			m.log.Warn("mail that waits is free in a minute only", "err", err)
		}
		m.forsaken.Add(m.held.Load())
	})
}

// Stats returns what was counted.
func (m *Mailer) Stats() Stats {
	m.counting.Lock()
	waiting := m.waiting
	m.counting.Unlock()
	return Stats{
		Waiting: waiting, Sent: m.sent.Load(), Retried: m.retried.Load(),
		GivenUp: m.givenUp.Load(), Refused: m.refused.Load(), Forsaken: m.forsaken.Load(),
	}
}

// Post implements persist.Mailer.
func (m *Mailer) Post(ctx context.Context, mails []persist.Mail) []error {
	errs := make([]error, len(mails))
	results := make([]chan error, len(mails)) // nil: the mail was not queued
	var letters []persist.QueuedMail
	for i, one := range mails {
		if _, errs[i] = envelope(one.To.Mail); errs[i] != nil {
			m.refused.Add(1)
			continue
		}
		one.To.Name = oneLine(one.To.Name) // not every database keeps control characters
		results[i] = make(chan error, 1)
		letters = append(letters, persist.QueuedMail{ID: rand.Text(), Mail: one, Written: time.Now()})
		m.listen(letters[len(letters)-1].ID, results[i])
	}
	if len(letters) == 0 {
		return errs
	}
	defer func() {
		for _, l := range letters {
			m.listen(l.ID, nil)
		}
	}()
	err := m.queue(ctx, letters)
	for i, result := range results {
		switch {
		case result == nil:
		case err != nil:
			errs[i] = err
		default:
			errs[i] = outcome(ctx, result)
		}
	}
	return errs
}

// outcome waits for how a letter went; nil, too, for one that still waits.
func outcome(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-result: // known by now
		return err
	default:
		return nil
	}
}

// listen notes who waits for the outcome of a letter; nil: nobody.
func (m *Mailer) listen(id string, result chan error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if result == nil {
		delete(m.told, id)
	} else {
		m.told[id] = result
	}
}

// tell says how a letter went, if somebody waits for that.
func (m *Mailer) tell(id string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if result := m.told[id]; result != nil {
		result <- err
		delete(m.told, id)
	}
}

// queue keeps letters and gives them to the dispatcher. What that does not take any
// more, another process does.
func (m *Mailer) queue(ctx context.Context, letters []persist.QueuedMail) error {
	if m.ctx.Err() != nil {
		m.refused.Add(int64(len(letters)))
		return bridge.Errorf(bridge.Unavailable, "the server is shutting down")
	}
	m.counting.Lock()
	err := m.mails.Put(ctx, m.holder, holdTime, letters, m.cfg.Queue)
	if err == nil {
		m.waiting += int64(len(letters))
	}
	m.counting.Unlock()
	if err != nil {
		m.refused.Add(int64(len(letters)))
		m.log.Warn("mail is not taken", "mails", len(letters), "err", err)
		return err
	}
	m.held.Add(int64(len(letters)))
	select {
	case m.in <- letters:
	case <-m.ctx.Done():
	}
	return nil
}

// dispatch hands letters to the senders: new ones, and when there are none of them,
// those in the store that are due.
func (m *Mailer) dispatch() {
	var ready []persist.QueuedMail
	due := newAlarm()
	defer due.Stop()
	hold := time.NewTicker(holdTime / 3)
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
			due.within(holdTime) // if we lose them
		case work <- first:
			ready = ready[len(first):]
		case pause := <-m.again:
			due.within(pause)
		case <-look:
			var next time.Duration
			ready, next = m.look()
			due.set(next)
		case <-hold.C:
			if m.held.Load() > 0 {
				m.warn(m.mails.Hold(m.ctx, m.holder, holdTime))
			}
		case <-m.ctx.Done():
			return
		}
	}
}

// look takes what is due, and says when to look again.
func (m *Mailer) look() (letters []persist.QueuedMail, next time.Duration) {
	m.counting.Lock()
	letters, all, err := m.mails.Take(m.ctx, m.holder, holdTime, batch*m.cfg.Senders)
	if err == nil {
		m.waiting = int64(all.Letters)
	}
	m.counting.Unlock()
	if err != nil {
		m.warn(err)
		return nil, failTime
	}
	m.held.Add(int64(len(letters)))
	switch {
	case len(letters) > 0:
		return letters, 0
	case all.Letters > 0:
		return nil, min(all.Next, lookTime)
	}
	return nil, lookTime
}

func (m *Mailer) warn(err error) {
	if err != nil && m.ctx.Err() == nil {
		m.log.Warn("the store does not answer about mail", "err", err)
	}
}

// sender sends what the dispatcher gives it.
func (m *Mailer) sender() {
	for {
		select {
		case letters := <-m.work:
			for len(letters) > 0 && m.ctx.Err() == nil {
				letters = letters[m.converse(letters):]
			}
		case <-m.ctx.Done():
			return
		}
	}
}

// settle notes how a letter went, before the next one is sent.
func (m *Mailer) settle(l persist.QueuedMail, began time.Time, err error) {
	if err != nil && m.cut.Err() != nil {
		return // we have hung up ourselves
	}
	if l.Tries > 0 {
		m.retried.Add(1)
	}
	tries := l.Tries + 1
	if m.o.Attempted != nil {
		m.o.Attempted(l.ID, tries, began, err)
	}
	pause, again := m.cfg.pause(tries, l.Age)
	defer m.held.Add(-1)
	switch {
	case err == nil:
		m.sent.Add(1)
	case !isFinal(err) && again:
		m.log.Info("a mail is tried again", "tries", tries, "in", pause, "err", err)
		m.note(func(ctx context.Context) error { return m.mails.Later(ctx, l.ID, pause) })
		select {
		case m.again <- pause:
		case <-m.ctx.Done():
		}
		return
	default:
		m.givenUp.Add(1)
		m.log.Warn("a mail was given up", "tries", tries, "err", err)
		err = &bridge.Error{Code: bridge.Unavailable, Msg: "the mail server does not take it", Err: err}
	}
	m.note(func(ctx context.Context) error {
		m.counting.Lock()
		defer m.counting.Unlock()
		err := m.mails.Drop(ctx, l.ID)
		if err == nil {
			m.waiting--
		}
		return err
	})
	m.tell(l.ID, err)
}

// noteTime is between tries to tell the store something.
const noteTime = 5 * time.Second

// note tells the store what became of a letter. Until it knows, the sender waits:
// otherwise it would send the same again.
func (m *Mailer) note(tell func(context.Context) error) {
	for {
		err := tell(m.cut)
		if err == nil || m.cut.Err() != nil {
			return
		}
		m.warn(err)
		select {
		case <-time.After(noteTime):
		case <-m.cut.Done():
		}
	}
}
