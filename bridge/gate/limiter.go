package gate

import (
	"cmp"
	"container/list"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"dragoman/bridge"
)

// LoginLimiterConfig holds the thresholds of a LoginLimiter. Zero fields select the defaults.
type LoginLimiterConfig struct {
	Failures     int           // failures from one address within Window that trigger the limit; default 10
	RoomFailures int           // failures at one room within Window that trigger the limit; default 100
	Window       time.Duration // default 1 min
	Pause        time.Duration // duration of the limit from the last failure; default 5 min. During it, one attempt is allowed per Pause/Failures
	Size         int           // maximum number of tracked addresses and rooms; default 20 000
}

// LoginLimiter wraps a gate and rate-limits password guessing. After too many failures from an address (for IPv6
// the /64, which is one household), it allows only occasional attempts for a while and returns TooMany for the
// others. After too many failures at a room, one failure is enough to limit an address, so that many addresses
// together guess no faster. Clients without a valid address count as one address.
//
// Requests without a secret are never limited, nor are secrets that were correct before from the same address. One
// user's guessing therefore does not lock out a whole office.
//
// The table is bounded: the entries with the oldest last failure are evicted.
type LoginLimiter struct {
	gate bridge.Gate
	cfg  LoginLimiterConfig
	salt [16]byte // HMAC key for the digests of correct secrets

	mu      sync.Mutex
	known   map[limiterKey]*list.Element // the elements hold a *failureRecord
	recent  list.List                    // most recent failure first
	correct map[[sha256.Size]byte]struct{}
	stats   LoginLimiterStats
}

var (
	_ bridge.Gate         = (*LoginLimiter)(nil)
	_ bridge.LoginLimiter = (*LoginLimiter)(nil)
)

// LoginLimiterStats holds the metrics of a LoginLimiter.
type LoginLimiterStats struct {
	Known     int    // tracked addresses and rooms
	Failures  uint64 // invalid secrets and credentials
	Refused   uint64 // rate-limited attempts
	Forgotten uint64 // addresses and rooms evicted from the full table
}

// limiterKey identifies an address or a room.
type limiterKey struct {
	from netip.Prefix
	room bridge.RoomID
}

// failureRecord counts the failures from one address or at one room.
type failureRecord struct {
	limiterKey
	count int       // within the window
	since time.Time // start of the window
	until time.Time // end of the rate limit
	next  time.Time // when the next attempt is allowed despite the limit
}

// NewLoginLimiter wraps a gate in a LoginLimiter.
func NewLoginLimiter(g bridge.Gate, cfg LoginLimiterConfig) *LoginLimiter {
	b := &LoginLimiter{gate: g, cfg: cfg.withDefaults(), known: map[limiterKey]*list.Element{}, correct: map[[sha256.Size]byte]struct{}{}}
	rand.Read(b.salt[:]) // never fails since Go 1.24
	return b
}

// withDefaults fills the zero fields.
func (c LoginLimiterConfig) withDefaults() LoginLimiterConfig {
	c.Failures = cmp.Or(c.Failures, 10)
	c.RoomFailures = cmp.Or(c.RoomFailures, 100)
	c.Window = cmp.Or(c.Window, time.Minute)
	c.Pause = cmp.Or(c.Pause, 5*time.Minute)
	c.Size = cmp.Or(c.Size, 20_000)
	return c
}

// Configure changes the thresholds. Recorded failures are kept.
func (b *LoginLimiter) Configure(cfg LoginLimiterConfig) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cfg = cfg.withDefaults()
}

// Admit returns TooMany while the client is rate-limited, and otherwise the result of the wrapped gate. Invalid
// credentials count as a failure.
func (b *LoginLimiter) Admit(ctx context.Context, c bridge.Credentials) (bridge.Grant, error) {
	if err := b.Try(c); err != nil {
		return bridge.Grant{}, err
	}
	g, err := b.gate.Admit(ctx, c)
	switch bridge.CodeOf(err) {
	case 0:
		if g.User != "" {
			b.Opened(c)
		}
	case bridge.Unauthenticated, bridge.WrongSecret:
		b.Failed(c)
	}
	return g, err
}

// Try implements bridge.LoginLimiter.
func (b *LoginLimiter) Try(c bridge.Credentials) error {
	if c.Secret == "" || !b.isLimited(c, time.Now()) {
		return nil
	}
	return bridge.Errorf(bridge.TooMany, "there were too many attempts: try again in a minute")
}

// Opened implements bridge.LoginLimiter.
func (b *LoginLimiter) Opened(c bridge.Credentials) {
	if c.Secret == "" {
		return
	}
	sum := b.digest(c)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.correct) >= b.cfg.Size {
		clear(b.correct) // each secret is recorded again after its next successful use
	}
	b.correct[sum] = struct{}{}
}

// digest returns the HMAC of a secret together with its address, room and user.
func (b *LoginLimiter) digest(c bridge.Credentials) (sum [sha256.Size]byte) {
	h := hmac.New(sha256.New, b.salt[:])
	h.Write(fmt.Appendf(nil, "%q %q %q %q", addressKey(c.Remote).from, c.Room, c.User, string(c.Secret)))
	h.Sum(sum[:0])
	return sum
}

// Failed counts a secret that the room has refused.
func (b *LoginLimiter) Failed(c bridge.Credentials) {
	b.gate.Failed(c)
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stats.Failures++
	b.countFailure(addressKey(c.Remote), b.cfg.Failures, now)
	if c.Room != "" {
		b.countFailure(limiterKey{room: c.Room}, b.cfg.RoomFailures, now)
	}
}

// Stats returns the current counters.
func (b *LoginLimiter) Stats() LoginLimiterStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.stats
	s.Known = b.recent.Len()
	return s
}

// retryInterval is the time between two attempts of a limited address. It gives the same guessing rate as a full
// lockout for Pause after each series of failures.
func (b *LoginLimiter) retryInterval() time.Duration {
	return b.cfg.Pause / time.Duration(b.cfg.Failures)
}

// isLimited reports whether an attempt must be refused.
func (b *LoginLimiter) isLimited(c bridge.Credentials, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	from := b.find(addressKey(c.Remote))
	if from == nil {
		return false
	}
	refused := now.Before(from.until)
	if room := b.find(limiterKey{room: c.Room}); !refused && room != nil {
		// While a room is rate-limited, each address gets one attempt. An address with a recent failure has used it.
		refused = now.Before(room.until) && now.Sub(from.since) < b.cfg.Window+b.cfg.Pause
	}
	if !refused {
		return false
	}
	if _, right := b.correct[b.digest(c)]; right {
		return false
	}
	if !now.Before(from.next) {
		from.next = now.Add(b.retryInterval())
		return false
	}
	b.stats.Refused++
	return true
}

func (b *LoginLimiter) find(k limiterKey) *failureRecord {
	if e, ok := b.known[k]; ok {
		return e.Value.(*failureRecord)
	}
	return nil
}

// countFailure records a failure, and starts the limit when there are most of them in the window.
func (b *LoginLimiter) countFailure(k limiterKey, most int, now time.Time) {
	e, ok := b.known[k]
	if !ok {
		for b.recent.Len() >= b.cfg.Size {
			oldest := b.recent.Back()
			b.recent.Remove(oldest)
			delete(b.known, oldest.Value.(*failureRecord).limiterKey)
			b.stats.Forgotten++
		}
		e = b.recent.PushFront(&failureRecord{limiterKey: k, since: now})
		b.known[k] = e
	}
	b.recent.MoveToFront(e)
	r := e.Value.(*failureRecord)
	if now.Sub(r.since) >= b.cfg.Window {
		r.count, r.since = 0, now
	}
	r.next = now.Add(b.retryInterval())
	if r.count++; r.count >= most {
		r.until = now.Add(b.cfg.Pause)
	}
}

// addressKey returns the key under which an address is tracked.
func addressKey(a netip.Addr) limiterKey {
	a = a.Unmap().WithZone("")
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return limiterKey{}
	}
	return limiterKey{from: p}
}
