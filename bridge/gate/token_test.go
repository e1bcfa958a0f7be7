package gate

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// The introspection cache is bounded. It evicts the expired entries first, or else all.
func TestIntrospectionCacheIsBounded(t *testing.T) {
	var c introspectionCache
	now := time.Now()
	key := func(n int) (k [sha256.Size]byte) {
		binary.BigEndian.PutUint64(k[:], uint64(n))
		return k
	}
	for n := range maxCacheEntries {
		until := now.Add(time.Minute)
		if n >= maxCacheEntries/2 {
			until = now.Add(time.Second)
		}
		c.put(key(n), introspectionResult{until: until}, now)
	}
	later := now.Add(2 * time.Second)
	c.put(key(maxCacheEntries), introspectionResult{until: later.Add(time.Minute)}, later)
	if len(c.of) != maxCacheEntries/2+1 {
		t.Errorf("%d answers are left", len(c.of))
	}
	if _, ok := c.get(key(1), later); !ok {
		t.Error("a valid entry was evicted")
	}
	if _, ok := c.get(key(maxCacheEntries-1), later); ok {
		t.Error("an expired entry is still cached")
	}
	for n := range maxCacheEntries {
		c.put(key(maxCacheEntries+n), introspectionResult{until: later.Add(time.Minute)}, later)
		if len(c.of) > maxCacheEntries {
			t.Fatalf("there are %d", len(c.of))
		}
	}
	if _, ok := c.get(key(2*maxCacheEntries-1), later); !ok {
		t.Error("the newest entry was evicted")
	}
	if _, ok := c.get(key(2*maxCacheEntries-1), later.Add(time.Minute)); ok {
		t.Error("an expired entry is still cached")
	}
}

func TestHas(t *testing.T) {
	if (&claims{}).has("shoe_size") {
		t.Error("has reports an unknown claim as present")
	}
}

// FuzzKindOf checks that a token recognized as a JWT has three parts and a header, and that no input breaks the
// claims decoder.
func FuzzKindOf(f *testing.F) {
	for _, head := range []string{
		`{"alg":"RS256","typ":"JWT"}`, `{"alg":"ES256","typ":"application/AT+JWT","kid":"x"}`, `{"alg":"none"}`,
		`{"typ":"JWT"}`, `{"alg":5}`, `{"alg":"x","typ":[]}`, `[]`, `null`, `{`, ``,
	} {
		f.Add(base64.RawURLEncoding.EncodeToString([]byte(head)) + ".e30.x")
		f.Add(base64.URLEncoding.EncodeToString([]byte(head)) + ".e30.x")
	}
	f.Add("e30.e30.x.x.x")
	f.Add("..")
	f.Add(`{"protected":"e30"}`)
	f.Fuzz(func(t *testing.T, token string) {
		kind, is := kindOf(bridge.Secret(token))
		parts := strings.Split(token, ".")
		var head map[string]any
		raw, err := base64.RawURLEncoding.DecodeString(parts[0])
		if err == nil {
			err = json.Unmarshal(raw, &head)
		}
		switch {
		case !is && kind != "":
			// A header without an algorithm may still have a type.
			if err != nil {
				t.Errorf("%q is %q: %v", token, kind, err)
			}
		case is && (len(parts) != 3 || err != nil || len(head) == 0):
			t.Errorf("%q is a JWT", token)
		}
		if kind != strings.ToLower(kind) {
			t.Errorf("%q is of type %q", token, kind)
		}
		var c claims
		if json.Unmarshal(raw, &c) == nil {
			g := c.grant("user")
			if len(g.Name) > bridge.MaxName || g.Profile == nil {
				t.Errorf("granted %+v", g)
			}
		}
	})
}
