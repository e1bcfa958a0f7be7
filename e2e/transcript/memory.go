package transcript

import (
	"crypto/sha256"
	"encoding/json"
)

// cacheSize is the minimum number of entries that a cache holds. The oldest are evicted, so that a recording of
// days needs no more memory than one of minutes.
const cacheSize = 1 << 15

// cache stores the most recently used entries, in two generations.
type cache[V any] struct{ young, old map[string]V }

func newCache[V any]() *cache[V] { return &cache[V]{young: map[string]V{}, old: map[string]V{}} }

func (m *cache[V]) get(key string) (V, bool) {
	if v, ok := m.young[key]; ok {
		return v, true
	}
	v, ok := m.old[key]
	if ok {
		m.put(key, v)
	}
	return v, ok
}

func (m *cache[V]) put(key string, v V) {
	if len(m.young) >= cacheSize {
		m.old, m.young = m.young, map[string]V{}
	}
	m.young[key] = v
}

// keyOf returns the cache key of a string or number. Long strings are hashed.
func keyOf(v any) string {
	const long = 64
	switch v := v.(type) {
	case string:
		if len(v) > long {
			sum := sha256.Sum256([]byte(v))
			return string(sum[:])
		}
		return v
	case json.Number:
		return "#" + v.String()
	}
	return ""
}
