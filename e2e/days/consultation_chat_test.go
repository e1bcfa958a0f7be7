//go:build !race

package days

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// createWithLink creates one of "rooms" or "meetings" on the home page, and returns its room and the code of a new link.
func (b *browser) createWithLink(kind string, form fields) (room, code string) {
	b.site.t.Helper()
	var saved struct{ Room, URL string }
	must(b.site.t, json.Unmarshal([]byte(b.callHome("POST", kind, form)), &saved))
	must(b.site.t, json.Unmarshal([]byte(b.callHome("POST", "rooms/"+saved.Room+"/links", fields{})), &saved))
	return saved.Room, path.Base(saved.URL)
}

// findsChat checks the messages that the page has received on entering.
func (b *browser) findsChat(want ...string) {
	b.site.t.Helper()
	var got []string
	for _, m := range b.sees("snapshot", "")["chat"].([]any) {
		got = append(got, m.(fields)["text"].(string))
	}
	if !slices.Equal(got, want) {
		b.site.t.Errorf("%s reads %q, want %q", b.name, got, want)
	}
}

func TestConsultationsWithChat(t *testing.T) {
	t.Parallel()
	const number, note, dose = "my insurance number", "back in five minutes", "two pills a day"
	s := install(t)
	s.addProvider()
	doctor := s.start().browser("Doctor", "192.0.2.1")
	doctor.signOn()
	room, code := doctor.createWithLink("rooms", fields{"title": "Practice", "waiting_room": true})
	link := fields{"invite": code}
	doctor.is(inside, doctor.join(room, ""))

	// The second patient already waits while the first one writes.
	first, second := s.browser("First patient", "198.51.100.1"), s.browser("Second patient", "198.51.100.2")
	first.is(waiting, first.joinWith(link))
	second.is(waiting, second.joinWith(link))
	doctor.admit(first)
	first.do("say", fields{"text": number})
	first.is(inside, first.reload())
	first.findsChat(number)
	first.leave()
	doctor.do("say", fields{"text": note})

	doctor.admit(second)
	second.findsChat()
	doctor.do("say", fields{"text": dose})
	second.is(inside, second.reload())
	second.findsChat(dose)

	s.stop()
	s.start()
	second.is(inside, second.reconnect())
	second.findsChat(dose)
	doctor.is(inside, doctor.reconnect())
	doctor.findsChat(number, note, dose)
	second.leave()

	// The first patient has another question, and must not read the second consultation.
	first.is(waiting, first.reload())
	doctor.admit(first)
	first.findsChat(number)
	first.leave()

	// The third patient uses OpenTalk.
	third := s.joinByK3k("Third patient", "198.51.100.3", code, "")
	if joined := fmt.Sprint(doctor.admitK3k(third)); strings.Contains(joined, number) || strings.Contains(joined, dose) {
		t.Errorf("the third patient reads earlier messages: %s", joined)
	}

	// The doctor clears the chat, and shares the rest with a relative who is late.
	doctor.do("clearChat", nil)
	third.sees("chat", "history_cleared")
	doctor.do("say", fields{"text": "the diagnosis"})
	relative := s.browser("Relative", "198.51.100.4")
	relative.is(waiting, relative.joinWith(link))
	doctor.admit(relative)
	relative.findsChat()
	doctor.do("shareChat", fields{"on": true})
	relative.sees("chat", "the diagnosis")
	s.crash()
	s.start()
	relative.is(inside, relative.reconnect())
	relative.findsChat("the diagnosis")
}
