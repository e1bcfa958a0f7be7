package roomids

import (
	"cmp"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// membersAddress is the IP address of the rooms' Ahoy members.
const membersAddress = "192.0.2.1"

func TestRoomIDs(t *testing.T) {
	withSite(t, func(s *site) {
		seekers, rooms := s.beginColumns(columns()), s.create(rows())
		s.occupy(rooms)
		s.checkCells(seekers, rooms)
	})
}

// The rooms come back from their definitions and checkpoints. A guest's room without a password has neither, and is
// created again.
func TestRoomIDsAfterARestart(t *testing.T) {
	withSite(t, func(s *site) {
		rooms := s.create(rows())
		s.occupy(rooms)
		s.virtual.Crash(s.node)
		s.start()
		for _, r := range rooms {
			if _, err := s.node.Internals().Access.Lookup(s.Context(), bridge.RoomID(r.id)); err != nil {
				r.id = r.create(s.newClient("nora"), r.title)
			}
		}
		seekers := s.beginColumns(columns())
		s.occupy(rooms)
		s.checkCells(seekers, rooms)
	})
}

func (s *site) create(rooms []*row) []*row {
	for _, r := range rooms {
		r.title = cmp.Or(r.title, "Title of "+r.name)
		r.id = r.create(s.newClient("nora"), r.title)
	}
	return rooms
}

// occupy brings members of several dialects into each room, because presence and events could reveal it.
func (s *site) occupy(rooms []*row) {
	for _, r := range rooms {
		link, _ := s.node.Operator().Link(s.Context(), r.id, admin.LinkRequest{Moderator: true}) // a guest's room has none
		s.newClient("").joinLobby(object{"room": r.id, "password": link.Key})
		s.newClient("").joinSpreed(r.id, link.Key)
		s.capture(`("result":"ok")`, s.newClient("nora").connectNkMEDIA().publishNkMEDIA(r.id, link.Key))
		s.checkScreen(r, cmp.Or(when(r.asksPassword, password), link.Key))
	}
	s.settle()
}

// checkScreen joins an Ahoy member, and then its screen extension with the name that the member sees.
func (s *site) checkScreen(r *row, password string) {
	member := s.newClient("")
	member.header.Set("X-Forwarded-For", membersAddress)
	shown := s.capture(`"conferenceName":"([^"]+)"`, member.joinAhoy(r.id, "Mia", password))
	if want := cmp.Or(when(r.titleOpens != "" || r.asksPassword, r.title), r.id); shown != want {
		s.Errorf("%s: an Ahoy member sees the name %q, want %q", r.name, shown, want)
	}
	extension := s.newClient("")
	extension.header.Set("X-Forwarded-For", membersAddress)
	if got := extension.joinAhoy(shown, "Mia (screen)", password); !strings.Contains(got, `"conferenceID":"`+r.id+`"`) {
		s.Errorf("%s: the screen extension has not joined its user's room: %s", r.name, got)
	}
}

// seeker is a stranger or an account that tries one column.
type seeker struct {
	column
	client *client
	socket *socket
}

func (s *site) beginColumns(all []column) (seekers []seeker) {
	for _, c := range all {
		for _, user := range []string{"", "olaf"} {
			if user == "" && c.needsUser || user != "" && c.anonymous {
				continue
			}
			x := seeker{column: c, client: s.newClient(user)}
			if c.begin != nil {
				x.socket = c.begin(x.client)
			}
			seekers = append(seekers, x)
		}
	}
	return seekers
}

// checkCells searches all that a seeker has received, including errors and notices, for each room's ID.
func (s *site) checkCells(seekers []seeker, rooms []*row) {
	for _, x := range seekers {
		x.ask(x.client, x.socket, rooms)
		text, who := x.client.text(), cmp.Or(x.client.user, "a stranger")
		for _, r := range rooms {
			reason := ""
			if x.allows != nil {
				reason = x.allows(r)
			}
			switch found := strings.Contains(text, r.id); {
			case found && reason == "":
				s.Errorf("%s | %s: %s learns the ID", r.name, x.name, who)
			case !found && reason != "":
				s.Errorf("%s | %s: %s does not learn the ID, although %s", r.name, x.name, who, reason)
			case found:
				s.Logf("%s | %s: allowed for %s, because %s", r.name, x.name, who, reason)
			}
		}
		if strings.Contains(text, "breakout*") {
			s.Errorf("%s: %s learns the ID of a breakout room", x.name, who)
		}
		if x.own && x.client.user != "" {
			s.checkOwnList(x.column, rooms)
		}
	}
}

// checkOwnList shows that a column's requests do list rooms.
func (s *site) checkOwnList(c column, rooms []*row) {
	owner := s.newClient("nora")
	c.ask(owner, nil, rooms)
	for _, r := range rooms {
		if strings.Contains(owner.text(), r.id) {
			return
		}
	}
	s.Errorf("%s: the owner finds no room: %s", c.name, owner.text())
}

// NkMEDIA's wildcards still cover a secret room for a client that is in it.
func TestWildcardsOfAMember(t *testing.T) {
	withSite(t, func(s *site) {
		id := scheduleByASN(s.newClient("nora"), "Board meeting")
		s.newClient("").joinLobby(object{"room": id})
		olaf := s.newClient("olaf").connectNkMEDIA()
		olaf.callNkMEDIA("core/event/subscribe", object{"class": "media"})
		olaf.publishNkMEDIA(id, "")
		s.settle()
		session := s.capture(`"session_id":"([^"]+)"`, s.newClient("nora").connectNkMEDIA().publishNkMEDIA(id, ""))
		s.settle()
		s.capture(`(started_member.*`+session+`)`, olaf.text())
		s.capture(`(`+session+`)`, olaf.callNkMEDIA("media/session/get_list", object{}))
	})
}
