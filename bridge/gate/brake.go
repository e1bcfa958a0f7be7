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

// LoginLimiterConfig says when a Brake brakes. Zero fields are defaults.
type LoginLimiterConfig struct {
	Failures     int           // of one address within Window that brake it; default 10
	RoomFailures int           // at one room within Window that brake it; default 100
	Window       time.Duration // default 1 min
	Pause        time.Duration // how long it brakes, from the last failure; default 5 min. Meanwhile there is a try in each Failures-th part of it
	Size         int           // addresses and rooms that are remembered; default 20 000
}

// LoginLimiter is a gate in front of another, against those who guess: an address (of
// IPv6 the /64, which is one household) from which too many attempts have failed may
// only try now and then for a while, and is answered TooMany in between. At a room where
// too many have failed, whoever from, one failure is enough: many addresses together
// guess no faster. Clients without a valid address count as one.
//
// Only who guesses is held up: not who gives no secret, and not who gives one that was
// right before, from the same address. So an office is not locked out by one of its own.
//
// What it remembers is bounded: of more, those that failed longest ago are
// forgotten.
type LoginLimiter struct {
	gate bridge.Gate
	cfg  LoginLimiterConfig
	salt [16]byte // of what was right

	mu     sync.Mutex
	known  map[key]*list.Element // of *record
	recent list.List             // the last to fail in front
	right  map[[sha256.Size]byte]struct{}
	stats  LoginLimiterStats
}

var (
	_ bridge.Gate         = (*LoginLimiter)(nil)
	_ bridge.LoginLimiter = (*LoginLimiter)(nil)
)

// LoginLimiterStats is what a Brake has counted.
type LoginLimiterStats struct {
	Known     int    // addresses and rooms that are remembered
	Failures  uint64 // secrets and credentials that did not hold
	Refused   uint64 // attempts that were braked
	Forgotten uint64 // addresses and rooms that there was no place for
}

// key is an address or a room.
type key struct {
	from netip.Prefix
	room bridge.RoomID
}

// record is the failures of one address, or at one room.
type record struct {
	key
	count int       // within the window
	since time.Time // the window's begin
	until time.Time // braked until then
	next  time.Time // when it may try again though it is braked
}

// NewLoginLimiter puts a brake in front of a gate.
func NewLoginLimiter(g bridge.Gate, cfg LoginLimiterConfig) *LoginLimiter {
	b := &LoginLimiter{gate: g, cfg: cfg.usual(), known: map[key]*list.Element{}, right: map[[sha256.Size]byte]struct{}{}}
	rand.Read(b.salt[:]) // never fails since Go 1.24
	return b
}

// usual fills in what is zero.
func (c LoginLimiterConfig) usual() LoginLimiterConfig {
	c.Failures = cmp.Or(c.Failures, 10)
	c.RoomFailures = cmp.Or(c.RoomFailures, 100)
	c.Window = cmp.Or(c.Window, time.Minute)
	c.Pause = cmp.Or(c.Pause, 5*time.Minute)
	c.Size = cmp.Or(c.Size, 20_000)
	return c
}

// Configure changes when it brakes. What it remembers stays.
func (b *LoginLimiter) Configure(cfg LoginLimiterConfig) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cfg = cfg.usual()
}

// Admit answers TooMany to a user who has to wait before another try, and otherwise what
// the gate behind answers. Credentials that do not hold count as a failure.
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

// Try implements bridge.Brake.
func (b *LoginLimiter) Try(c bridge.Credentials) error {
	if c.Secret == "" || !b.braked(c, time.Now()) {
		return nil
	}
	return bridge.Errorf(bridge.TooMany, "there were too many attempts: try again in a minute")
}

// Opened implements bridge.Brake.
func (b *LoginLimiter) Opened(c bridge.Credentials) {
	if c.Secret == "" {
		return
	}
	sum := b.sum(c)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.right) >= b.cfg.Size {
		clear(b.right) // they are right once more, then
	}
	b.right[sum] = struct{}{}
}

// sum stands for a secret, where it was given and by whom.
func (b *LoginLimiter) sum(c bridge.Credentials) (sum [sha256.Size]byte) {
	h := hmac.New(sha256.New, b.salt[:])
	h.Write(fmt.Appendf(nil, "%q %q %q %q", addressOf(c.Remote).from, c.Room, c.User, string(c.Secret)))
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
	b.count(addressOf(c.Remote), b.cfg.Failures, now)
	if c.Room != "" {
		b.count(key{room: c.Room}, b.cfg.RoomFailures, now)
	}
}

// Stats returns what was counted.
func (b *LoginLimiter) Stats() LoginLimiterStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.stats
	s.Known = b.recent.Len()
	return s
}

// pause is how long a braked address waits between two tries: it guesses as often as if
// it was shut out for the whole time after each round of failures.
func (b *LoginLimiter) pause() time.Duration { return b.cfg.Pause / time.Duration(b.cfg.Failures) }

// braked reports whether an attempt is refused.
func (b *LoginLimiter) braked(c bridge.Credentials, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	from := b.find(addressOf(c.Remote))
	if from == nil {
		return false
	}
	refused := now.Before(from.until)
	if room := b.find(key{room: c.Room}); !refused && room != nil {
		// An address that failed within the room's pause has had its try.
		refused = now.Before(room.until) && now.Sub(from.since) < b.cfg.Window+b.cfg.Pause
	}
	if !refused {
		return false
	}
	if _, right := b.right[b.sum(c)]; right {
		return false
	}
	if !now.Before(from.next) {
		from.next = now.Add(b.pause())
		return false
	}
	b.stats.Refused++
	return true
}

func (b *LoginLimiter) find(k key) *record {
	if e, ok := b.known[k]; ok {
		return e.Value.(*record)
	}
	return nil
}

// count notes a failure.
func (b *LoginLimiter) count(k key, most int, now time.Time) {
	e, ok := b.known[k]
	if !ok {
		for b.recent.Len() >= b.cfg.Size {
			oldest := b.recent.Back()
			b.recent.Remove(oldest)
			delete(b.known, oldest.Value.(*record).key)
			b.stats.Forgotten++
		}
		e = b.recent.PushFront(&record{key: k, since: now})
		b.known[k] = e
	}
	b.recent.MoveToFront(e)
	r := e.Value.(*record)
	if now.Sub(r.since) >= b.cfg.Window {
		r.count, r.since = 0, now
	}
	r.next = now.Add(b.pause())
	if r.count++; r.count >= most {
		r.until = now.Add(b.cfg.Pause)
	}
}

// addressOf is how an address is remembered.
func addressOf(a netip.Addr) key {
	a = a.Unmap().WithZone("")
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return key{}
	}
	return key{from: p}
}
