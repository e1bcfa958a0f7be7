//go:build !race || long

package e2e

import (
	"testing"

	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestHabits lets clients of other kinds than the usual one meet another dialect:
// those that escape their descriptions, send numbers for flags, or wait to be
// called.
func TestHabits(t *testing.T) {
	t.Parallel()
	playHabits(t, pairs(1))
}

// playHabits plays each quirk of the first dialect of each pair.
func playHabits(t *testing.T, all []pair) {
	n := node.Start(t, node.Options{})
	for _, p := range all {
		for _, habit := range p[0].Habits {
			if !habit.WaitsToBeCalled || p[0].Name != p[1].Name {
				meet(t, n, habit.Name+"/"+p.String(), p[0], p[1], habits(habit))
			}
		}
	}
}

func habits(habit driver.Habit) func(m *meeting) {
	return func(m *meeting) {
		m.b = m.enter(m.pair[1], "Ben")
		m.a = m.enter(m.pair[0], "Anna", func(o *driver.Options) { o.Habit = habit.Name })
		m.look(m.all(), m.all())
		m.after(m.a, m.b)
		m.after(m.b, m.a)
		m.do("leave", m.a.Leave)
		m.saw(m.b, driver.Sight{What: driver.Left, Who: "Anna"})
	}
}
