package gate

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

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
// Requests without a guessable secret are never limited, nor are secrets that were correct before from the same address.
// A verified person is counted apart from the guests at its address. One user's guessing therefore does not lock out a
// whole office.
//
// The table is bounded: the entries with the oldest last failure are evicted.
type LoginLimiter struct {
	gate bridge.Gate
	cfg  LoginLimiterConfig
	salt [16]byte // HMAC key for the digests of correct secrets

	mu      sync.Mutex
	known   *simplelru.LRU[limiterKey, *failureRecord] // ordered by the last failure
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

// limiterKey identifies an address, a person or a room.
type limiterKey struct {
	from     netip.Prefix
	verified bool // with from: all verified persons at the address
	person   string
	room     bridge.RoomID
}

// personsPerAddress is the number of persons' limits that the verified persons at one address have together. It bounds a
// guesser who can register accounts.
const personsPerAddress = 4

// clientKeys returns the keys under which a client's failures count.
func clientKeys(c bridge.Credentials) []limiterKey {
	address := addressKey(c.Remote)
	if c.Person == "" {
		return []limiterKey{address}
	}
	return []limiterKey{{person: c.Person}, {from: address.from, verified: true}}
}

// failureRecord counts the failures from one address or at one room.
type failureRecord struct {
	count int       // within the window
	since time.Time // start of the window
	until time.Time // end of the rate limit
	next  time.Time // when the next attempt is allowed despite the limit
}

// NewLoginLimiter wraps a gate in a LoginLimiter.
func NewLoginLimiter(g bridge.Gate, cfg LoginLimiterConfig) *LoginLimiter {
	l := &LoginLimiter{gate: g, cfg: cfg.withDefaults(), correct: map[[sha256.Size]byte]struct{}{}}
	l.known, _ = simplelru.NewLRU(l.cfg.Size, func(limiterKey, *failureRecord) { l.stats.Forgotten++ }) // the size is positive
	rand.Read(l.salt[:])                                                                                // never fails since Go 1.24
	return l
}

// withDefaults fills the zero fields.
func (c LoginLimiterConfig) withDefaults() LoginLimiterConfig {
	c.Failures = cmp.Or(c.Failures, 10)
	c.RoomFailures = cmp.Or(c.RoomFailures, 100)
	c.Window = cmp.Or(c.Window, time.Minute)
	c.Pause = cmp.Or(c.Pause, 5*time.Minute)
	c.Size = cmp.Or(max(c.Size, 0), 20_000)
	return c
}

// Configure changes the thresholds. Recorded failures are kept.
func (l *LoginLimiter) Configure(cfg LoginLimiterConfig) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cfg = cfg.withDefaults()
	l.known.Resize(l.cfg.Size)
}

// Admit returns TooMany while the client is rate-limited, and otherwise the result of the wrapped gate. Invalid
// credentials count as a failure.
func (l *LoginLimiter) Admit(ctx context.Context, c bridge.Credentials) (bridge.Principal, error) {
	if err := l.Try(c); err != nil {
		return bridge.Principal{}, err
	}
	g, err := l.gate.Admit(ctx, c)
	switch bridge.CodeOf(err) {
	case 0:
		if g.User != "" {
			l.Opened(c)
		}
	case bridge.Unauthenticated, bridge.WrongSecret:
		l.Failed(c)
	}
	return g, err
}

// Try implements bridge.LoginLimiter.
func (l *LoginLimiter) Try(c bridge.Credentials) error {
	if c.Secret == "" || c.Unguessable || !l.isLimited(c, time.Now()) {
		return nil
	}
	return bridge.Errorf(bridge.TooMany, "there were too many attempts: try again in a minute")
}

// Opened implements bridge.LoginLimiter.
func (l *LoginLimiter) Opened(c bridge.Credentials) {
	if c.Secret == "" || c.Unguessable {
		return
	}
	sum := l.digest(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.correct) >= l.cfg.Size {
		clear(l.correct) // each secret is recorded again after its next successful use
	}
	l.correct[sum] = struct{}{}
}

// digest returns the HMAC of a secret together with its address, room and user.
func (l *LoginLimiter) digest(c bridge.Credentials) (sum [sha256.Size]byte) {
	h := hmac.New(sha256.New, l.salt[:])
	h.Write(fmt.Appendf(nil, "%q %q %q %q", addressKey(c.Remote).from, c.Room, c.User, string(c.Secret)))
	h.Sum(sum[:0])
	return sum
}

// Failed counts a secret that the room has refused.
func (l *LoginLimiter) Failed(c bridge.Credentials) {
	l.gate.Failed(c)
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Failures++
	if c.Unguessable {
		return
	}
	for _, k := range clientKeys(c) {
		most := l.cfg.Failures
		if k.verified {
			most *= personsPerAddress
		}
		l.countFailure(k, most, now)
	}
	if c.Room != "" {
		l.countFailure(limiterKey{room: c.Room}, l.cfg.RoomFailures, now)
	}
}

// Stats returns the current counters.
func (l *LoginLimiter) Stats() LoginLimiterStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Known = l.known.Len()
	return s
}

// retryInterval is the time between two attempts of a limited address. It gives the same guessing rate as a full
// lockout for Pause after each series of failures.
func (l *LoginLimiter) retryInterval() time.Duration {
	return l.cfg.Pause / time.Duration(l.cfg.Failures)
}

// isLimited reports whether an attempt must be refused.
func (l *LoginLimiter) isLimited(c bridge.Credentials, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(clientKeys(c), func(k limiterKey) bool { return l.isKeyLimited(k, c, now) })
}

func (l *LoginLimiter) isKeyLimited(k limiterKey, c bridge.Credentials, now time.Time) bool {
	from, ok := l.known.Peek(k)
	if !ok {
		return false
	}
	refused := now.Before(from.until)
	if room, ok := l.known.Peek(limiterKey{room: c.Room}); !refused && ok {
		// While a room is rate-limited, each address gets one attempt. An address with a recent failure has used it.
		refused = now.Before(room.until) && now.Sub(from.since) < l.cfg.Window+l.cfg.Pause
	}
	if !refused {
		return false
	}
	if _, right := l.correct[l.digest(c)]; right {
		return false
	}
	if !now.Before(from.next) {
		from.next = now.Add(l.retryInterval())
		return false
	}
	l.stats.Refused++
	return true
}

// countFailure records a failure, and starts the limit when there are most of them in the window.
func (l *LoginLimiter) countFailure(k limiterKey, most int, now time.Time) {
	r, ok := l.known.Get(k)
	if !ok {
		r = &failureRecord{since: now}
		l.known.Add(k, r)
	}
	if now.Sub(r.since) >= l.cfg.Window {
		r.count, r.since = 0, now
	}
	r.next = now.Add(l.retryInterval())
	if r.count++; r.count >= most {
		r.until = now.Add(l.cfg.Pause)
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
