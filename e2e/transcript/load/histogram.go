package load

import (
	"maps"
	"math"
	"slices"
	"time"
)

// bucketGrowth is the ratio of adjacent buckets. Less than 4 400 buckets cover all durations.
const bucketGrowth = 1.01

// histogram counts durations in bounded memory. The zero value is empty.
type histogram struct {
	buckets  map[int]int
	count    int
	min, max time.Duration
}

func (h *histogram) add(d time.Duration) {
	if h.count == 0 {
		h.buckets, h.min = map[int]int{}, d
	}
	h.buckets[int(math.Round(math.Log(float64(max(d, 1)))/math.Log(bucketGrowth)))]++
	h.count, h.min, h.max = h.count+1, min(h.min, d), max(h.max, d)
}

// percentile uses the nearest rank, and has an error of at most 0.5 %.
func (h *histogram) percentile(p int) Duration {
	rank := (h.count*p + 99) / 100
	for _, bucket := range slices.Sorted(maps.Keys(h.buckets)) {
		if rank -= h.buckets[bucket]; rank <= 0 {
			return Duration(min(max(time.Duration(math.Pow(bucketGrowth, float64(bucket))), h.min), h.max))
		}
	}
	return 0
}

func (h *histogram) summarize() Percentiles {
	return Percentiles{h.count, Duration(h.min), h.percentile(50), h.percentile(90), h.percentile(99), Duration(h.max)}
}
