//go:build !race

package days

import (
	"strings"
	"testing"
)

// A weekly class shares one address. One pupil is sent out, one is banned, and two are banned by mistake.
func TestClassWithAMistakenBan(t *testing.T) {
	t.Parallel()
	const school = "192.0.2.1"
	s := install(t)
	s.addProvider()
	teacher := s.start().browser("Teacher", school)
	teacher.signOn()
	room, code := teacher.createWithLink("meetings", fields{
		"title": "Biology", "starts": "2099-01-05T09:00:00Z", "ends": "2099-01-05T10:00:00Z", "zone": "Europe/Berlin", "repeat": "weekly",
	})
	arrives := func(name, outcome string) *browser {
		t.Helper()
		pupil := s.browser(name, school)
		pupil.is(outcome, pupil.joinWith(fields{"invite": code}))
		return pupil
	}
	teacher.is(inside, teacher.join(room, ""))
	tom := s.joinByK3k("Tom", school, code, "")
	tomReloads := func(namespace, outcome string) {
		t.Helper()
		tom.closePage()
		tom = s.joinByK3k("Tom", school, code, "")
		tom.sees(namespace, outcome)
	}
	eve, eva, ida := arrives("Eve", inside), arrives("Eva", inside), arrives("Ida", inside)

	// Tom and the assistant use OpenTalk. Sending Tom to the waiting room affects no classmate.
	assistant := s.joinByK3k("Assistant", "198.51.100.1", code, "")
	teacher.do("promote", fields{"target": assistant.sees("control", "join_success")["id"]})
	assistant.sees("control", "role_updated")
	assistant.act("moderation", "send_to_waiting_room", fields{"target": tom.sees("control", "join_success")["id"]})
	teacher.sees("knock", "Tom")
	ida.is(inside, ida.reload())
	arrives("Latecomer", inside)
	tomReloads("moderation", "in_waiting_room")

	// The teacher bans Eva instead of Eve, and corrects that.
	teacher.do("ban", fields{"target": eva.id})
	teacher.do("previewBan", fields{"target": eve.id})
	teacher.sees("reply", `"addressOnly":false,"forMeeting":false`)
	teacher.do("ban", fields{"target": eve.id})
	teacher.do("bans", nil)
	mistake := teacher.sees("reply", `"name":"Eva","by":"Teacher"`)["bans"].([]any)[0].(fields)
	teacher.do("liftBan", fields{"ban": mistake["id"]})
	eva.is(inside, eva.reload()) // although Eve's ban covers the address
	eve.is("banned", eve.reload())

	// Only the address identifies a visitor who uses OpenTalk. The question before the ban and the list say so.
	visitor := fields{"target": s.joinByK3k("Visitor", "203.0.113.1", code, "").sees("control", "join_success")["id"]}
	teacher.do("previewBan", visitor)
	teacher.sees("reply", `"addressOnly":true,"forMeeting":true`)
	teacher.do("ban", visitor)
	s.prints(s.run("room", "bans", room), "Teacher address only for this meeting")

	// The second mistake is noticed after the lesson, so the operator corrects it.
	teacher.do("ban", fields{"target": ida.id})
	teacher.try("end", nil) // the connection may close before the result
	eva.sees("ended", "closed")
	s.stop()
	s.start().prints(s.run("room", "bans", room), "Eve", "Ida", "Teacher browser until lifted")
	s.run("room", "unban", room, "Ida")
	if list := s.run("room", "bans", room); strings.Count(list, "\n") != 1 {
		t.Errorf("want only the ban of Eve:\n%s", list)
	}

	// At the next date, only Eve stays out.
	s.crash()
	s.start()
	for _, b := range []*browser{teacher, eva, ida} {
		b.is(inside, b.reload())
	}
	tomReloads("control", "join_success")
	arrives("New pupil", inside)
	eve.is("banned", eve.reload())
}
