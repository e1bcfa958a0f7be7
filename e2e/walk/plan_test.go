package walk

import (
	"math/rand/v2"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// The options of a plan.
const (
	withCluster     = "cluster"
	withKeptChat    = "keep_chat"
	withWaitingRoom = "waiting_room"
)

// plan is a meeting as text, such as "cluster spreed1 | stall spreed1, say host | kick spreed1". The first part has the
// options and the guests. Each further part is a burst, whose steps are concurrent unless a wait separates them.
type plan string

func (p plan) has(word string) bool {
	head, _, _ := strings.Cut(string(p), "|")
	return slices.Contains(strings.Fields(head), word)
}

func (p plan) bursts() []string { return strings.Split(string(p), "|")[1:] }

// plans generates meetings. Removing a guest or a step leaves the other steps as they are, so plans shrink well.
var plans = rapid.Custom(func(t *rapid.T) plan {
	head := []string{host}
	for _, word := range slices.Concat([]string{withCluster, withKeptChat, withWaitingRoom}, listGuests()) {
		if rapid.Bool().Draw(t, word) {
			head = append(head, word)
		}
	}
	r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "theme"), 0))
	g := generator{cast: head, verbs: weighVerbs(themes[r.IntN(len(themes))]), lead: pickPerson(r, head), salt: r.Uint64()}
	bursts := rapid.Custom(g.drawBurst)
	parts := append([]string{strings.Join(head, " ")}, rapid.SliceOfN(bursts, 4, 16).Draw(t, "bursts")...)
	return plan(strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " | "))
})

func listGuests() (ids []string) {
	for _, r := range roles[1:] {
		ids = append(ids, r.id)
	}
	return ids
}

// themes lists sets of verbs that are more frequent together in a plan. Most faults need several steps of one set.
var themes = []string{
	"",
	"open-groups close-groups assign visit reset",
	"open-groups visit leave join-all reload",
	"send-back admit-all kick join-all stall",
	"drain crash outage say hand",
	"poll vote hand give-name lower-hand roam",
}

type generator struct {
	cast  []string
	verbs []verb // each as often as its weight
	lead  string // the focus of half of the bursts
	salt  uint64
}

// drawBurst draws steps of which about half concern one person.
func (g generator) drawBurst(t *rapid.T) string {
	seed := g.salt + rapid.Uint64().Draw(t, "focus")
	focus := pickPerson(rand.New(rand.NewPCG(seed, 0)), g.cast)
	if seed%2 == 0 {
		focus = g.lead
	}
	var steps []string
	for _, number := range rapid.SliceOfN(rapid.Uint64(), 0, 10).Draw(t, "steps") {
		r := rand.New(rand.NewPCG(seed, number+1)) // rapid itself prefers small numbers
		v := g.verbs[r.IntN(len(g.verbs))]
		words := []string{v.name}
		for _, parameter := range v.parameters {
			choices := []string{focus, pickPerson(r, g.cast)}
			if parameter == 'n' {
				choices = []string{"0", "1", "2"}
			}
			words = append(words, choices[r.IntN(len(choices))])
		}
		steps = append(steps, strings.Join(words, " "))
		if slices.Contains([]string{"reset", "stall", "roam"}, v.name) && r.IntN(2) == 0 {
			sender := pickPerson(r, g.cast)
			steps = append(steps, []string{"say " + sender, "whisper " + sender + " " + words[1]}[r.IntN(2)])
		}
		if wait := []string{"", "", "", "100ms", "1s", "3s"}[r.IntN(6)]; wait != "" {
			steps = append(steps, "wait "+wait)
		}
	}
	return strings.Join(steps, ", ")
}

func pickPerson(r *rand.Rand, cast []string) string {
	order := r.Perm(len(roles))
	first := slices.IndexFunc(order, func(i int) bool { return slices.Contains(cast, roles[i].id) })
	return roles[order[first]].id
}

func weighVerbs(theme string) (weighted []verb) {
	for _, v := range verbs {
		if slices.Contains(strings.Fields(theme), v.name) {
			v.weight += 12
		}
		weighted = append(weighted, slices.Repeat([]verb{v}, v.weight)...)
	}
	return weighted
}
