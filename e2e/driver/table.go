package driver

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Columns returns the features that a Table covers, in printing order.
func Columns() []string { return []string{"audio", "video", "screen", "chat", "mute", "leave"} }

// Table records which features worked between each pair of dialects. It is safe for concurrent use, and the zero
// value is ready to use.
type Table struct {
	mu  sync.Mutex
	got map[entry]bool // false if one of the two dialects lacks the feature
}

// entry identifies one feature for one pair of dialects.
type entry struct{ column, listener, speaker string }

// Got records that a feature worked from the speaker's dialect to the listener's.
func (t *Table) Got(column, listener, speaker string) { t.record(column, listener, speaker, true) }

// Unable records that one of the two dialects lacks the feature.
func (t *Table) Unable(column, listener, speaker string) { t.record(column, listener, speaker, false) }

func (t *Table) record(column, listener, speaker string, got bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.got == nil {
		t.got = map[entry]bool{}
	}
	t.got[entry{column, listener, speaker}] = got
}

// Count returns the number of dialect pairs for which a feature worked, and the number that lack it.
func (t *Table) Count(column string) (got, unable int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for e, ok := range t.got {
		switch {
		case e.column == column && ok:
			got++
		case e.column == column:
			unable++
		}
	}
	return got, unable
}

// String returns a table with a row per listener and a column per speaker. A cell has a letter for each feature
// that worked, "-" for an unsupported one and "!" for a failed one. Totals per feature follow.
func (t *Table) String() string {
	dialects := t.dialects()
	const width = 10
	var b strings.Builder
	fmt.Fprintf(&b, "%-*s", width, "got from")
	for _, d := range dialects {
		fmt.Fprintf(&b, "%-*s", width, d)
	}
	for _, l := range dialects {
		fmt.Fprintf(&b, "\n%-*s", width, l)
		for _, s := range dialects {
			fmt.Fprintf(&b, "%-*s", width, t.cell(l, s))
		}
	}
	for _, c := range Columns() {
		got, unable := t.Count(c)
		fmt.Fprintf(&b, "\n%s  %-6s  %d of %d", letter(c), c, got, len(dialects)*len(dialects)-unable)
		if unable > 0 {
			fmt.Fprintf(&b, "; %d unsupported", unable)
		}
	}
	return b.String()
}

func (t *Table) dialects() (all []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for e := range t.got {
		all = append(all, e.listener, e.speaker)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (t *Table) cell(listener, speaker string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	for _, c := range Columns() {
		switch got, known := t.got[entry{c, listener, speaker}]; {
		case got:
			b.WriteString(letter(c))
		case known:
			b.WriteString("-")
		default:
			b.WriteString("!")
		}
	}
	return b.String()
}

func letter(column string) string { return strings.ToUpper(column[:1]) }
