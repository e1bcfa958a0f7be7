package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	"dragoman/bridge"
)

// Key is one key of the API.
type Key struct {
	Name     string
	Hash     [sha256.Size]byte // of the key
	ReadOnly bool
}

// activeKey is a key from its addition until its removal.
type activeKey struct {
	Key
	afterRemoval func(f func()) (stop func() bool) // as context.AfterFunc
	remove       func()
}

// noKey admits the requests of an open API. No key has its hash.
var noKey = Key{Name: "anybody"}

func activateKey(k Key) activeKey {
	ctx, cancel := context.WithCancel(context.Background())
	return activeKey{k, func(f func()) func() bool { return context.AfterFunc(ctx, f) }, cancel}
}

func (k Key) grantsSame(other Key) bool { return k.Hash == other.Hash && k.ReadOnly == other.ReadOnly }

// SetKeys replaces the API keys. It ends the streams of each key that is removed, or whose ReadOnly changes.
// Calls must not overlap.
func (d *Dialect) SetKeys(keys []Key) {
	if d.cfg.Open && len(keys) == 0 {
		keys = []Key{noKey}
	}
	var before, after []activeKey
	if current := d.keys.Load(); current != nil {
		before = slices.Clone(*current)
	}
	for _, k := range keys {
		i := slices.IndexFunc(before, func(old activeKey) bool { return old.grantsSame(k) })
		if i < 0 {
			after = append(after, activateKey(k))
			continue
		}
		before[i].Name = k.Name
		after = append(after, before[i])
		before = slices.Delete(before, i, i+1)
	}
	d.keys.Store(&after)
	for _, removed := range before {
		removed.remove()
	}
}

// findKey returns the key that a request presents.
func (d *Dialect) findKey(r *http.Request) (activeKey, error) {
	keys := *d.keys.Load()
	if d.cfg.Open && keys[0].Key == noKey {
		if !isLocalHost(r.Host) {
			// Without keys, only the Host header protects against DNS rebinding.
			return activeKey{}, bridge.Errorf(bridge.Forbidden, "without admin.keys the API accepts requests for localhost only, not for %q", r.Host)
		}
		return keys[0], nil
	}
	given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return activeKey{}, bridge.Errorf(bridge.Unauthenticated, "the API needs a key: send the header Authorization: Bearer KEY")
	}
	sum := sha256.Sum256([]byte(strings.TrimSpace(given)))
	for _, k := range keys {
		if subtle.ConstantTimeCompare(sum[:], k.Hash[:]) == 1 {
			return k, nil
		}
	}
	return activeKey{}, bridge.Errorf(bridge.Unauthenticated, "invalid API key")
}
