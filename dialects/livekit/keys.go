package livekit

import (
	"slices"
	"sync/atomic"
)

// keyring holds the API keys, which a reload replaces while connections use them.
type keyring struct {
	dev bool
	all atomic.Pointer[[]Key]
}

// EffectiveKeys returns the keys that a node accepts: the configured ones or, in development mode, a well-known one.
func (c Config) EffectiveKeys(dev bool) []Key {
	if dev && len(c.Keys) == 0 {
		return []Key{{"devkey", "secret"}}
	}
	return c.Keys
}

func (kr *keyring) set(c Config) {
	keys := c.EffectiveKeys(kr.dev)
	kr.all.Store(&keys)
}

func (kr *keyring) find(name string) (Key, bool) {
	all := *kr.all.Load()
	i := slices.IndexFunc(all, func(k Key) bool { return k.Key == name })
	if i < 0 {
		return Key{}, false
	}
	return all[i], true
}

// UsesKeys reports whether a mounted dialect accepts exactly the keys of c.
func (d *Dialect) UsesKeys(c Config) bool {
	return slices.Equal(*d.keys.all.Load(), c.EffectiveKeys(d.keys.dev))
}

// SetKeys replaces the keys of a mounted dialect with those of c. Participants stay connected.
func (d *Dialect) SetKeys(c Config) { d.keys.set(c) }
