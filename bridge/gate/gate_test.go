package gate_test

import (
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

func TestAllowAll(t *testing.T) {
	var g bridge.Gate = gate.AllowAll{}
	grant, err := g.Admit(t.Context(), bridge.Credentials{User: "ann"})
	if err != nil || !reflect.DeepEqual(grant, bridge.Principal{User: "open:ann", Name: "ann"}) {
		t.Errorf("granted %+v, %v", grant, err)
	}
	if grant, err = g.Admit(t.Context(), bridge.Credentials{Secret: "x"}); err != nil || !reflect.DeepEqual(grant, bridge.Principal{}) {
		t.Errorf("granted %+v, %v", grant, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err = g.Admit(ended, bridge.Credentials{}); bridge.CodeOf(err) != bridge.Unavailable {
		t.Errorf("%v", err)
	}
}

// DenyAll refuses every login with Forbidden, which does not count as a failed attempt.
func TestDenyAll(t *testing.T) {
	var g bridge.Gate = gate.DenyAll{}
	grant, err := g.Admit(t.Context(), bridge.Credentials{User: "ann", Secret: "x"})
	if bridge.CodeOf(err) != bridge.Forbidden || !reflect.DeepEqual(grant, bridge.Principal{}) {
		t.Errorf("granted %+v, %v", grant, err)
	}
	g.Failed(bridge.Credentials{})
}

// passwordGate admits clients with the secret "word", and counts the failures.
type passwordGate struct{ failed *atomic.Int32 }

func (s passwordGate) Admit(_ context.Context, c bridge.Credentials) (bridge.Principal, error) {
	switch c.Secret {
	case "word":
		return bridge.Principal{Name: c.User}, nil
	case "broken":
		return bridge.Principal{}, bridge.Errorf(bridge.Internal, "broken")
	}
	return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "no")
}

func (s passwordGate) Failed(bridge.Credentials) { s.failed.Add(1) }

// limiterClient makes login attempts at a LoginLimiter and checks the results.
type limiterClient struct {
	t *testing.T
	b *gate.LoginLimiter
}

func (k limiterClient) expectCode(want bridge.Code, from, room, secret string) {
	k.t.Helper()
	c := bridge.Credentials{Room: bridge.RoomID(room), Secret: bridge.Secret(secret)}
	if from != "" {
		c.Remote = netip.MustParseAddr(from)
	}
	if _, err := k.b.Admit(k.t.Context(), c); bridge.CodeOf(err) != want {
		k.t.Errorf("%s at %s: %v, want %v", from, room, err, want)
	}
}

func newLimiterClient(t *testing.T, cfg gate.LoginLimiterConfig) (k limiterClient, failed *atomic.Int32) {
	failed = new(atomic.Int32)
	return limiterClient{t, gate.NewLoginLimiter(passwordGate{failed}, cfg)}, failed
}

func TestLimiterByAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, failed := newLimiterClient(t, gate.LoginLimiterConfig{Failures: 3})
		for range 2 {
			k.expectCode(bridge.Unauthenticated, "192.0.2.1", "r", "guess")
		}
		time.Sleep(time.Minute) // synctest: the window has passed
		for range 2 {
			k.expectCode(bridge.Unauthenticated, "192.0.2.1", "r", "guess")
		}
		k.expectCode(0, "192.0.2.1", "r", "word")
		k.expectCode(bridge.Internal, "192.0.2.1", "r", "broken") // does not count as a failure
		k.expectCode(bridge.Unauthenticated, "::ffff:192.0.2.1", "", "guess")
		k.expectCode(bridge.TooMany, "192.0.2.1", "r", "word")
		k.expectCode(0, "192.0.2.2", "r", "word")
		time.Sleep(100 * time.Second) // synctest: a third of the pause
		k.expectCode(0, "192.0.2.1", "other", "word")
		k.expectCode(bridge.TooMany, "192.0.2.1", "other", "words")
		time.Sleep(200 * time.Second) // synctest
		for range 2 {
			k.expectCode(bridge.Unauthenticated, "192.0.2.1", "r", "guess")
		}
		if failed.Load() != 7 {
			t.Errorf("the wrapped gate saw %d failures, want 7", failed.Load())
		}
		if s := k.b.Stats(); s != (gate.LoginLimiterStats{Known: 2, Failures: 7, Refused: 2}) {
			t.Errorf("%+v", s)
		}
	})
}

// One user's guessing does not lock out an office. Secrets that were correct before, and requests without a
// secret, pass. Other secrets get occasional attempts.
func TestLimiterAdmitsKnownSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig{})
		c := bridge.Credentials{Remote: netip.MustParseAddr("192.0.2.1"), Room: "r", Secret: "right"}
		answers := func(want bridge.Code, secret bridge.Secret) {
			t.Helper()
			c.Secret = secret
			if err := b.Try(c); bridge.CodeOf(err) != want {
				t.Errorf("%q: %v, want %v", string(secret), err, want)
			}
		}
		b.Opened(c)
		for range 10 {
			answers(0, "wrong")
			b.Failed(c)
		}
		answers(bridge.TooMany, "wrong")
		answers(0, "right")
		answers(0, "")
		answers(bridge.TooMany, "never given")
		time.Sleep(30 * time.Second) // synctest
		answers(0, "never given")
		answers(bridge.TooMany, "wrong")
		c.Room = "other"
		answers(bridge.TooMany, "right")
	})
}

func TestLimiterGroupsIPv6Prefix(t *testing.T) {
	k, _ := newLimiterClient(t, gate.LoginLimiterConfig{Failures: 2})
	k.expectCode(bridge.Unauthenticated, "2001:db8::1", "", "guess")
	k.expectCode(bridge.Unauthenticated, "2001:db8::2", "", "guess")
	k.expectCode(bridge.TooMany, "2001:db8::3%eth0", "", "word")
	k.expectCode(0, "2001:db8:0:1::1", "", "word")
	k.expectCode(bridge.Unauthenticated, "", "", "guess")
	k.expectCode(bridge.Unauthenticated, "", "", "guess")
	k.expectCode(bridge.TooMany, "", "", "word")
}

// When many addresses guess at one room, only the addresses that have failed are limited.
func TestLimiterByRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := newLimiterClient(t, gate.LoginLimiterConfig{Failures: 3, RoomFailures: 20})
		from := func(i int) string { return fmt.Sprintf("198.51.100.%d", i) }
		for i := range 20 {
			k.expectCode(bridge.Unauthenticated, from(i), "r", "guess")
		}
		for i := range 20 {
			k.expectCode(bridge.TooMany, from(i), "r", "word")
			k.expectCode(0, from(i), "other", "word")
		}
		k.expectCode(0, "192.0.2.1", "r", "word")
		k.expectCode(bridge.Unauthenticated, "192.0.2.1", "r", "guess")
		k.expectCode(bridge.TooMany, "192.0.2.1", "r", "guess")
		time.Sleep(6 * time.Minute) // synctest
		k.expectCode(0, from(1), "r", "word")
	})
}

func TestLimiterEvictsOldest(t *testing.T) {
	k, _ := newLimiterClient(t, gate.LoginLimiterConfig{Failures: 1, Size: 3})
	for i := range 5 {
		k.expectCode(bridge.Unauthenticated, fmt.Sprintf("192.0.2.%d", i), "", "guess")
	}
	for i := range 5 {
		want := bridge.Code(0)
		if i > 1 {
			want = bridge.TooMany
		}
		k.expectCode(want, fmt.Sprintf("192.0.2.%d", i), "", "word")
	}
	if s := k.b.Stats(); s.Known != 3 || s.Forgotten != 2 {
		t.Errorf("%+v", s)
	}
}

func TestLimiterIsConcurrencySafe(t *testing.T) {
	k, _ := newLimiterClient(t, gate.LoginLimiterConfig{Size: 10})
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() {
			for j := range 200 {
				c := bridge.Credentials{Remote: netip.AddrFrom4([4]byte{10, byte(i), 0, byte(j)}), Room: "r"}
				_, _ = k.b.Admit(t.Context(), c)
			}
		})
	}
	all.Wait()
	if s := k.b.Stats(); s.Known > 10 || s.Failures != 800 {
		t.Errorf("%+v", s)
	}
}

func TestCheck(t *testing.T) {
	weak, err := bcrypt.GenerateFromPassword([]byte("word"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	hashed := gate.Hash("word")
	// From the reference implementation: echo -n password | argon2 somesalt -id -t 2 -m 16 -p 1
	const reference = "$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc"
	for _, r := range []struct {
		stored, given bridge.Secret
		want          bool
	}{
		{"word", "word", true},
		{"word", "Word", false},
		{"word", "", false},
		{"", "", true},
		{"$1$x", "$1$x", true},
		{hashed, "word", true},
		{hashed, "Word", false},
		{hashed, hashed, false},
		{bridge.Secret(weak), "word", true},
		{bridge.Secret(weak), "Word", false},
		{bridge.Secret(weak), bridge.Secret(weak), false},
		{reference, "password", true},
		{reference, "Password", false},
		{"$2a$10$short", "$2a$10$short", false},
		{"$argon2id$", "$argon2id$", false},
	} {
		if have := gate.Check(r.stored, r.given); have != r.want {
			t.Errorf("%q against %q: %v", string(r.given), string(r.stored), have)
		}
	}
	if again := gate.Hash("word"); string(again) == string(hashed) || !strings.HasPrefix(string(again), "$argon2id$v=19$m=19456,t=2,p=1$") {
		t.Errorf("hashed as %q", string(again))
	}
}

func TestValid(t *testing.T) {
	const tail = "$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc"
	strong := "$2a$31$" + strings.Repeat("a", 53)
	for stored, want := range map[string]bool{
		"":                                      true,
		"plain":                                 true,
		"$1$other":                              true,
		"$argon2id$v=19$m=65536,t=2,p=1" + tail: true,
		"$argon2id$v=16$m=65536,t=2,p=1" + tail: false,
		"$argon2id$v=19$m=9999999,t=2,p=1" + tail:    false,
		"$argon2id$v=19$m=65536,t=99,p=1" + tail:     false,
		"$argon2id$v=19$m=65536,t=2,p=0" + tail:      false,
		"$argon2id$v=19$m=65536,t=2" + tail:          false,
		"$argon2id$v=19$m=65536,t=2,p=1$x$x":         false,
		"$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ": false,
		"$argon2id$v=19$m=65536,t=2,p=1$$":           false,
		"$argon2id$v=19$m=65536,t=2,p=1,x=1" + tail:  false,
		"$argon2id$":                        false,
		"$2a$10$":                           false,
		strong:                              false,
		"$2y$10$" + strings.Repeat("a", 53): true,
	} {
		err := gate.Valid(bridge.Secret(stored))
		if (err == nil) != want || err != nil && (bridge.CodeOf(err) != bridge.BadRequest || strings.Contains(err.Error(), stored)) {
			t.Errorf("%s: %v", stored, err)
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add("$argon2id$v=19$m=8,t=1,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5Q", "x")
	f.Add("$2a$04$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "x")
	f.Fuzz(func(t *testing.T, stored, given string) {
		if err := gate.Valid(bridge.Secret(stored)); err != nil && gate.Check(bridge.Secret(stored), bridge.Secret(given)) {
			t.Errorf("the invalid hash %q matches %q", stored, given)
		}
	})
}
