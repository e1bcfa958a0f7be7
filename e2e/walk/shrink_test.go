package walk

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// shrinker searches for the shortest plan that breaks a rule.
type shrinker struct {
	rule   string
	best   plan
	played map[plan][]finding // rapid needs a repeatable result, which a race does not have
}

// shrinkSeed lets rapid draw and shrink a seed's plan. Rapid needs more attempts than fit into its time, so the result
// is then pruned.
func shrinkSeed(t *testing.T, seed int, found []finding) {
	flag.Set("rapid.seed", strconv.Itoa(seed))
	flag.Set("rapid.checks", "1")
	flag.Set("rapid.nofailfile", "true")
	first := plans.Example(seed)
	s := &shrinker{rule: found[0].rule, best: first, played: map[plan][]finding{first: found}}
	t.Run("rapid", func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			if s.fails(t, plans.Draw(rt, "plan")) {
				rt.Fatal(s.rule)
			}
		})
	})
	t.Run("shrunk", func(t *testing.T) {
		for range 2 {
			s.prune(t)
		}
		t.Error(describeFailure(s.best, s.played[s.best]))
	})
}

func (s *shrinker) fails(t *testing.T, p plan) bool {
	if _, ok := s.played[p]; !ok {
		s.played[p] = playInBubble(t, p)
	}
	fails := slices.ContainsFunc(s.played[p], func(f finding) bool { return f.rule == s.rule })
	if fails && len(p) < len(s.best) {
		s.best = p
	}
	return fails
}

// prune tries to delete each option, guest, burst and step. The first two make the further attempts cheaper.
func (s *shrinker) prune(t *testing.T) {
	head, _, _ := strings.Cut(string(s.best), "|")
	for _, word := range strings.Fields(head)[1:] {
		shorter := s.best.without(func(_, _ int, step string) bool { return slices.Contains(strings.Fields(step), word) })
		s.fails(t, plan(strings.Replace(string(shorter), " "+word, "", 1)))
	}
	for burst := range slices.Backward(s.best.bursts()) {
		s.fails(t, s.best.without(func(b, _ int, _ string) bool { return b == burst }))
	}
	for burst, text := range slices.Backward(s.best.bursts()) {
		for step := range slices.Backward(strings.Split(text, ",")) {
			s.fails(t, s.best.without(func(b, i int, _ string) bool { return b == burst && i == step }))
		}
	}
}

func (p plan) without(drops func(burst, index int, step string) bool) plan {
	head, _, _ := strings.Cut(string(p), " |")
	for b, burst := range p.bursts() {
		separator := " | "
		for i, step := range strings.Split(burst, ",") {
			if !drops(b, i, step) {
				head += separator + strings.TrimSpace(step)
				separator = ", "
			}
		}
	}
	return plan(head)
}
