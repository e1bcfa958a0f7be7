//go:build !race

package days

import "testing"

func TestConsultations(t *testing.T) {
	t.Parallel()
	s := install(t).start()
	s.run("room", "create", "practice", "--keep", "--waiting-room")
	link := s.link("practice")
	doctor := s.browser("Doctor", "192.0.2.1")
	doctor.is(inside, doctor.join("practice", s.link("practice", "--moderator")))

	// The first patient reloads without knocking again, and then leaves.
	first := s.browser("First patient", "198.51.100.1")
	first.is(waiting, first.join("practice", link))
	doctor.admit(first)
	first.is(inside, first.reload())
	first.leave()

	// The second consultation is locked.
	second := s.browser("Second patient", "198.51.100.2")
	second.is(waiting, second.join("practice", link))
	doctor.admit(second)
	doctor.do("lock", fields{"on": true})
	first.is("room locked", first.reload())
	second.is(inside, second.reload())

	s.crash()
	s.start()
	second.is(inside, second.reconnect())
	doctor.is(inside, doctor.reconnect())
	first.is("room locked", first.reload())

	doctor.do("lock", fields{"on": false})
	first.is(waiting, first.reload())

	// The second patient only closes the page, and the third uses the same computer.
	doctor.do("promote", fields{"target": second.id})
	second.do("consent", fields{"on": true})
	third := second
	third.name = "Third patient"
	third.is(waiting, third.reload())
	doctor.admit(third)
	if self := third.sees("snapshot", "")["self"].(fields); self["moderator"] != false || self["consent"] != nil {
		t.Errorf("the third patient has inherited from the second: %v", self)
	}
}
