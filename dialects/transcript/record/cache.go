package record

// cacheSize is the minimum number of entries that a cache holds. The oldest are evicted, so that a transcript of
// days needs no more memory than one of minutes.
const cacheSize = 1 << 15

// cache stores the most recently used entries, in two generations.
type cache[V any] struct{ young, old map[string]V }

func newCache[V any]() *cache[V] { return &cache[V]{young: map[string]V{}, old: map[string]V{}} }

func (c *cache[V]) get(key string) (V, bool) {
	if v, ok := c.young[key]; ok {
		return v, true
	}
	v, ok := c.old[key]
	if ok {
		c.put(key, v)
	}
	return v, ok
}

func (c *cache[V]) put(key string, v V) {
	if len(c.young) >= cacheSize {
		c.old, c.young = c.young, map[string]V{}
	}
	c.young[key] = v
}
