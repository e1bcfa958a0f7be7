package gate

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
)

// SweepInterval is how often a node checks the logins and grants of its open sessions.
const SweepInterval = 2 * time.Second

// sweepTimeout bounds the store queries of one sweep. The next sweep continues where it stopped.
const sweepTimeout = 10 * time.Second

// loginWatch is the login of one open session.
type loginWatch struct {
	login  Login
	notify func()

	// Only Run accesses these fields.
	generation string // in which the login was last found valid; empty: not checked yet
	outdated   bool   // the previous sweep found the login outdated
}

// Watch calls notify once, from another goroutine, when the login is revoked, or the user file no
// longer has its user and password. notify must not block. The watch ends with ctx or when stop is
// called.
func (r *Revocations) Watch(ctx context.Context, l Login, notify func()) (stop func()) {
	if r == nil || l.User == "" {
		return func() {}
	}
	w := &loginWatch{login: l, notify: notify}
	r.mu.Lock()
	r.watches[w] = struct{}{}
	r.mu.Unlock()
	detach := context.AfterFunc(ctx, func() { r.remove(w) })
	return func() {
		detach()
		r.remove(w)
	}
}

func (r *Revocations) remove(w *loginWatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.watches, w)
}

// Run checks the watched logins and the guarded sessions every SweepInterval until ctx ends. Sessions stay open while the
// store is unavailable.
func (r *Revocations) Run(ctx context.Context) {
	ticker := time.NewTicker(SweepInterval)
	defer ticker.Stop()
	warnings := rate.Sometimes{Interval: warnInterval}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		r.sweepOutdated()
		if err := r.sweepRevoked(ctx); err != nil && ctx.Err() == nil {
			warnings.Do(func() { r.log.Warn("revocation check failed; open sessions are kept", "err", err) })
		}
	}
}

func (r *Revocations) snapshot() []*loginWatch {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.watches))
}

// sweepOutdated ends the watches whose user and password are missing from their user file in two consecutive
// sweeps. One is not enough: a file that is rewritten in place is empty for a moment.
func (r *Revocations) sweepOutdated() {
	for _, w := range r.snapshot() {
		outdated := w.login.isOutdated()
		if outdated && w.outdated {
			r.remove(w)
			w.notify()
		}
		w.outdated = outdated
	}
}

// sweepRevoked applies the stored revocations.
func (r *Revocations) sweepRevoked(ctx context.Context) error {
	watches, sessions := r.snapshot(), r.sessionsByName()
	if len(watches)+len(sessions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	r.sweepOutdatedSignIns(ctx, sessions)
	value, err := r.tickets().Get(ctx, generationTicket)
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil // there has been no revocation
	}
	if err != nil {
		return err
	}
	if err := r.sweepLogins(ctx, string(value), watches); err != nil {
		return err
	}
	return r.sweepGrants(ctx, string(value), sessions)
}

// sweepLogins ends the watches of revoked logins. It reads a user's record only for a new watch or after a revocation.
func (r *Revocations) sweepLogins(ctx context.Context, generation string, watches []*loginWatch) (err error) {
	var unread []string
	for _, w := range watches {
		if w.generation != generation {
			unread = append(unread, loginNamePrefix+string(w.login.User))
		}
	}
	batch := r.readBatch(ctx, unread)
	records := map[bridge.UserID]revocation{}
	for _, w := range watches {
		if w.generation == generation {
			continue
		}
		rec, ok := records[w.login.User]
		if !ok {
			if rec, err = r.loadFrom(ctx, batch, revocationTicket(w.login.User)); err != nil {
				return err
			}
			records[w.login.User] = rec
		}
		w.generation = generation
		if rec.covers(w.login.Issued) {
			r.remove(w)
			w.notify()
		}
	}
	return nil
}
