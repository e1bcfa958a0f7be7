package replay

import (
	"context"
	"slices"

	"dragoman/dialects/transcript"
)

// Of two Spreed clients, the one with the lower ID calls, and a server may rely on that. A transcript of one dialect
// therefore requires the recorded order. Each ID gets its own share of the server's range of IDs, so that an early ID
// leaves room for the later ones.
const (
	samplesPerRank = 4
	drawsPerRank   = 200 // fewer than one client in a million needs more
)

// ranking holds the required order of the IDs.
type ranking struct {
	lower, higher map[string][]string // the neighbours of each variable
	sample        []string            // of the server's IDs, sorted
	ascending     bool                // the server's IDs are not random
}

func newRanking(s *transcript.Script) *ranking {
	r := &ranking{lower: map[string][]string{}, higher: map[string][]string{}}
	link := func(low, high any) {
		a, b := transcript.Stringify(low), transcript.Stringify(high)
		r.higher[a], r.lower[b] = append(r.higher[a], b), append(r.lower[b], a)
	}
	for i := range s.Steps {
		transcript.ForEachObject(s.Steps[i].Msg.V, func(m map[string]any) {
			lower, _ := m["$above"].([]any)
			for _, other := range lower {
				link(other, m["$cap"])
			}
			higher, _ := m["$below"].([]any)
			for _, other := range higher {
				link(m["$cap"], other)
			}
		})
	}
	return r
}

// rankOf returns a variable's position in the longest ordered sequence that contains it, and that sequence's length.
func (r *ranking) rankOf(name string) (rank, of int) {
	rank = longestChain(r.lower, name, map[string]int{})
	return rank, rank + 1 + longestChain(r.higher, name, map[string]int{})
}

func longestChain(next map[string][]string, from string, lengths map[string]int) int {
	if _, seen := lengths[from]; !seen {
		lengths[from] = 0
		for _, to := range next[from] {
			n := 1 + longestChain(next, to, lengths)
			lengths[from] = max(lengths[from], n)
		}
	}
	return lengths[from]
}

// accept reports whether an ID is in the share of a rank. The first IDs only form the sample.
func (r *ranking) accept(id string, rank, of int) bool {
	at, _ := slices.BinarySearch(r.sample, id)
	if size := samplesPerRank * (len(r.lower) + 3); len(r.sample) < size {
		r.ascending = len(r.sample) == 0 || r.ascending && at == len(r.sample)
		r.sample = slices.Insert(r.sample, at, id)
		return false
	}
	return r.ascending || at*of/(len(r.sample)+1) == rank
}

// findRanked returns the ranked variable that a pattern captures, or "", and its value in a frame.
func (r *ranking) findRanked(pattern, frame any) (name, id string) {
	p, _ := pattern.(map[string]any)
	name = transcript.Stringify(p["$cap"])
	hasNeighbours := p["$cap"] != nil && len(r.lower[name])+len(r.higher[name]) > 0
	if hasNeighbours || p["$above"] != nil || p["$below"] != nil {
		id, _ = frame.(string)
		return name, id
	}
	fields, _ := frame.(map[string]any)
	for key, sub := range p {
		if name, id = r.findRanked(sub, fields[key]); name != "" {
			return name, id
		}
	}
	return "", ""
}

// redialUntilSorted reconnects until the server assigns an ID of the recorded rank. It returns the connection, or nil if
// reconnecting failed. A client that has already sent a message is not reconnected.
func (t *trial) redialUntilSorted(ctx context.Context, e *trialConn, s *transcript.Step) *trialConn {
	if e.hasSent {
		return e
	}
	name, _ := t.ranking.findRanked(s.Msg.V, nil)
	if name == "" {
		return e
	}
	rank, of := t.ranking.rankOf(name)
	for n := 0; e != nil && n < drawsPerRank*of+len(t.ranking.sample); n++ {
		t.receiveUntil(ctx, orDefault(s.Within, tryTimeout), func() bool { return len(e.waiting) > 0 || e.over })
		if len(e.waiting) == 0 {
			break
		}
		if _, id := t.ranking.findRanked(s.Msg.V, e.waiting[0].value); id == "" || t.ranking.accept(id, rank, of) {
			break
		}
		e = t.redial(ctx, e)
	}
	return e
}
