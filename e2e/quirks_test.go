//go:build !race || long

package e2e

import (
	"testing"

	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestClientQuirks checks that each dialect's alternative clients can meet another dialect: clients that escape
// their SDP, send numbers for flags, or wait to be called.
func TestClientQuirks(t *testing.T) {
	t.Parallel()
	playQuirks(t, pairs(1))
}

// playQuirks plays each quirk of the first dialect of each pair.
func playQuirks(t *testing.T, all []pair) {
	n := node.Start(t, node.Options{})
	for _, p := range all {
		for _, habit := range p[0].Habits {
			if !habit.WaitsToBeCalled || p[0].Name != p[1].Name {
				runMeeting(t, n, habit.Name+"/"+p.String(), p[0], p[1], quirkScenario(habit))
			}
		}
	}
}

func quirkScenario(habit driver.Habit) func(m *meeting) {
	return func(m *meeting) {
		m.b = m.enter(m.pair[1], "Ben")
		m.a = m.enter(m.pair[0], "Anna", func(o *driver.Options) { o.Habit = habit.Name })
		m.waitForMedia(m.all(), m.all())
		m.flushEvents(m.a, m.b)
		m.flushEvents(m.b, m.a)
		m.do("leave", m.a.Leave)
		m.saw(m.b, driver.Sight{What: driver.Left, Who: "Anna"})
	}
}
