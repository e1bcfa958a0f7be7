package notify

import (
	"sync"
	"time"
)

// loginRounds limits a Mailer to one refused login for each delay in Config.Retries. Until the next round, every mail
// shares the result of that login.
type loginRounds struct {
	mu      sync.Mutex
	refused int       // consecutive rounds
	err     error     // of the last one
	opens   time.Time // slightly before the mails are due again, because the database's clock decides when a mail is due
}

// recordRefusal ends a round. A concurrent login belongs to the same round.
func (r *loginRounds) recordRefusal(err error, retries []time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(retries) == 0 || time.Now().Before(r.opens) {
		return
	}
	delay := retries[min(r.refused, len(retries)-1)]
	r.refused++
	r.err, r.opens = err, time.Now().Add(delay-delay/100)
}

func (r *loginRounds) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refused, r.err, r.opens = 0, nil, time.Time{}
}

// refusal returns the error of the last round, or nil if a login is allowed.
func (r *loginRounds) refusal() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.opens) {
		return r.err
	}
	return nil
}
