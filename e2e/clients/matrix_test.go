//go:build clients

package clients

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"
)

// view is the result of probe.observe: the content that a page presents to its user.
type view struct {
	Tones  []int // page numbers
	Tiles  []tile
	Chat   []string // each with its sender's name
	Dialog string
}

// tile is a video element that shows a page's colour.
type tile struct {
	Number int
	Screen bool
	Name   string
	Drawn  int64 // when the sender drew the frame, in Unix milliseconds
	Still  int64 // milliseconds since the tile has changed
}

// frozenAfter is the time after which a still tile counts as frozen, and a tone as lost.
const frozenAfter = 4 * time.Second

// pair is one direction between two pages.
type pair struct{ receiver, sender *page }

// matrix holds the results of one step.
type matrix struct {
	step    string
	since   time.Time // older frames do not count
	pages   []*page
	gaps    map[pair]time.Duration // from since until audio and video arrived
	heard   map[pair]time.Time     // when the tone was last found
	missing map[pair][]string
	faults  []string // dialogs, frozen tiles and echoes

	chatted bool
}

// check waits until the pages hear, see and read each other under their names, and prints the matrix. It returns the
// longest gap.
func (s *site) check(step string, since time.Time, pages []*page) (longest time.Duration) {
	m := &matrix{step: step, since: since, pages: pages, gaps: map[pair]time.Duration{}, heard: map[pair]time.Time{}}
	ok := poll(m.update)
	if ok {
		for _, p := range pages {
			p.call("say", m.chatLine(p))
		}
		m.chatted = true
		ok = poll(m.update)
	}
	s.Logf("%s\n%s", step, m)
	if !ok {
		s.savePages("failed")
		s.Fatalf("%s failed; screenshots and logs are in %s", step, s.outputDir())
	}
	for _, gap := range m.gaps {
		longest = max(longest, gap)
	}
	return longest
}

func (m *matrix) chatLine(p *page) string { return fmt.Sprintf("%s, line %d", m.step, p.number) }

// update observes all pages, and reports whether the meeting is complete.
func (m *matrix) update() bool {
	m.missing, m.faults = map[pair][]string{}, nil
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, p := range m.pages {
		all.Go(func() {
			v, err := eval[view](p, fmt.Sprintf("probe.observe(%t)", m.chatted))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				m.faults = append(m.faults, p.name+": "+err.Error())
			}
			m.findFaults(p, v)
			for _, sender := range m.pages {
				if sender != p {
					m.checkPair(pair{p, sender}, v)
				}
			}
		})
		if p.site.recorder != nil {
			all.Wait() // concurrent requests would have other results in a replay
		}
	}
	all.Wait()
	return len(m.missing)+len(m.faults) == 0
}

func (m *matrix) findFaults(p *page, v view) {
	if v.Dialog != "" {
		m.faults = append(m.faults, fmt.Sprintf("%s has the dialog %q", p.name, v.Dialog))
	}
	if slices.Contains(v.Tones, p.number) {
		m.faults = append(m.faults, p.name+" hears an echo")
	}
	for _, t := range v.Tiles {
		if t.Number != p.number && time.Duration(t.Still)*time.Millisecond > frozenAfter {
			m.faults = append(m.faults, fmt.Sprintf("%s has a frozen tile of %s", p.name, names[t.Number]))
		}
	}
}

func (m *matrix) checkPair(d pair, v view) {
	shows := func(screen bool, name string) bool {
		return slices.ContainsFunc(v.Tiles, func(t tile) bool {
			return t.Number == d.sender.number && t.Screen == screen && t.Drawn >= m.since.UnixMilli() && strings.Contains(t.Name, name)
		})
	}
	require := func(what string, ok bool) {
		if !ok {
			m.missing[d] = append(m.missing[d], what)
		}
	}
	if slices.Contains(v.Tones, d.sender.number) {
		m.heard[d] = time.Now()
	}
	require("audio", time.Since(m.heard[d]) < frozenAfter)
	require("video", shows(false, ""))
	if m.missing[d] == nil && m.gaps[d] == 0 {
		m.gaps[d] = time.Since(m.since)
	}
	require("name", shows(false, d.sender.name))
	require("screen", !d.sender.sharing || shows(true, ""))
	require("chat", !m.chatted || slices.ContainsFunc(v.Chat, func(line string) bool {
		return strings.Contains(line, m.chatLine(d.sender)) && strings.Contains(line, d.sender.name)
	}))
}

// String returns a table with a row for each receiver. A cell has the gap, or the missing content.
func (m *matrix) String() string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "hears, sees and reads")
	for _, p := range m.pages {
		fmt.Fprint(w, "\t", p.name)
	}
	for _, p := range m.pages {
		fmt.Fprintf(w, "\n%s (%s, node%d)", p.name, p.label, p.node.Load()+1)
		for _, sender := range m.pages {
			switch d := (pair{p, sender}); {
			case sender == p:
				fmt.Fprint(w, "\t-")
			case m.missing[d] != nil:
				fmt.Fprint(w, "\tNO ", strings.Join(m.missing[d], ","))
			default:
				fmt.Fprintf(w, "\t%.1f s", m.gaps[d].Seconds())
			}
		}
	}
	_ = w.Flush() // a strings.Builder does not fail
	return out.String() + "\n" + strings.Join(m.faults, "\n")
}
