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
	withExpiry      = "expiry"      // sign-ins last for shortLoginLife
	withoutRefusals = "no_refusals" // the server must accept each request of the host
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
	for _, word := range slices.Concat([]string{withCluster, withKeptChat, withWaitingRoom, withExpiry}, listGuests()) {
		if rapid.Bool().Draw(t, word) {
			head = append(head, word)
		}
	}
	r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "theme"), 0))
	theme, leads := themes[r.IntN(len(themes))], head
	if theme == browserTheme { // few persons, so that most steps concern the shared browser
		head = slices.DeleteFunc(head, func(id string) bool { return id != chair && slices.Contains(listGuests(), id) })
	}
	if theme == accountTheme || theme == browserTheme {
		leads = []string{"view2", "max1", "max2", "cleo"}
		head = append(slices.DeleteFunc(head, func(id string) bool { return slices.Contains(leads, id) }), leads...)
	}
	g := generator{cast: head, verbs: weighVerbs(theme), lead: pickPerson(r, leads), salt: r.Uint64()}
	bursts := rapid.Custom(g.drawBurst)
	opening := "share " + g.lead
	if theme == browserTheme {
		opening = "expire, switch-guest | admit-all"
	}
	parts := append([]string{strings.Join(head, " "), opening}, rapid.SliceOfN(bursts, 4, 16).Draw(t, "bursts")...)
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
	"stop-microphone stop-camera stop-screen share camera mute clear-chat",
	accountTheme,
	browserTheme,
}

// These themes also add the persons who have accounts.
const (
	accountTheme = "ban lift-bans force-mute switch-user sign-in join-all poll vote-all"
	browserTheme = "switch-guest expire ban reload stall-all"
)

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
		if slices.ContainsFunc(actions, func(a action) bool { return a.name == v.name }) && r.IntN(3) == 0 {
			steps = append(steps, drawFault(r, v, words, focus)...)
		}
		steps = append(steps, strings.Join(words, " "))
		if v.name == "end" || v.name == "debrief" { // the further bursts need participants
			return strings.Join(steps, ", ") + " | join-all, wait 3s, admit-all"
		}
		if slices.Contains(faults, v.name) && r.IntN(2) == 0 {
			sender := pickPerson(r, g.cast)
			steps = append(steps, []string{"say " + sender, "whisper " + sender + " " + words[1]}[r.IntN(2)])
		}
		if wait := []string{"", "", "", "100ms", "1s", "3s"}[r.IntN(6)]; wait != "" {
			steps = append(steps, "wait "+wait)
		}
	}
	return strings.Join(steps, ", ")
}

// faults are the verbs after which a client reconnects.
var faults = []string{"reset", "stall", "stall-reset", "roam"}

// drawFault returns steps that disconnect the target of an action, or else another person.
func drawFault(r *rand.Rand, v verb, words []string, who string) []string {
	if strings.HasPrefix(v.parameters, "p") {
		who = words[1]
	}
	return []string{faults[r.IntN(len(faults))] + " " + who, "wait 1s"}[:1+r.IntN(2)]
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
