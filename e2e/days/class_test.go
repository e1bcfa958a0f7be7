//go:build !race

package days

import (
	"fmt"
	"testing"
)

func TestClassBehindOneAddress(t *testing.T) {
	t.Parallel()
	const school, mobile = "192.0.2.1", "198.51.100.1"
	s := install(t).start()
	s.run("room", "create", "class", "--keep")
	link, teacherLink := s.link("class"), s.link("class", "--moderator")

	teacher := s.browser("Teacher", school)
	teacher.is(inside, teacher.join("class", teacherLink))
	var pupils []*browser
	for i := range 200 {
		pupil := s.browser(fmt.Sprint("Pupil ", i/2), school) // each has a namesake
		pupil.is(inside, pupil.join("class", link))
		pupils = append(pupils, pupil)
	}

	// The teacher bans one pupil. The namesake stays, and the others can reload.
	banned, pupils := pupils[0], pupils[1:]
	teacher.do("ban", fields{"target": banned.id})
	banned.sees("ended", "banned")
	pupils[0].do("hand", fields{"on": true})
	pupils[1].is(inside, pupils[1].reload())
	teacher.is(inside, teacher.reload())
	tablet := s.browser("Teacher", school)
	tablet.is(inside, tablet.join("class", teacherLink))

	// The ban follows the pupil to another network and another name.
	banned.header, banned.name = proxyHeader(mobile), "Visitor"
	banned.is("banned", banned.reload())

	// A latecomer knocks, and the teacher sees why.
	late := s.browser("Latecomer", school)
	late.is(waiting, late.join("class", link))
	if knock := teacher.admit(late); knock["nearBan"] != true {
		t.Errorf("the teacher sees no reason: %v", knock)
	}
	privateWindow := s.browser("Pupil 0", school)
	privateWindow.is(waiting, privateWindow.join("class", link))
	privateWindow.is(waiting, privateWindow.reload())

	s.stop()
	s.start()
	for _, b := range append(pupils, late, teacher) {
		b.is(inside, b.reconnect())
	}
	privateWindow.is(waiting, privateWindow.reconnect())
	banned.is("banned", banned.reload())

	teacher.do("liftBans", nil)
	banned.is(inside, banned.reload())
}
