package record

// cacheSize is the minimum number of entries that a cache holds. The oldest are evicted, so that a transcript of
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
