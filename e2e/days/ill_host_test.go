//go:build !race

package days

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/gate"
	"dragoman/bridge/notify/smtptest"
	"dragoman/e2e/testkit"
)

// readAddress returns the credentials of a guest who has the link of Invite.
func (b *browser) readAddress(room string) fields {
	var address struct{ URL string }
	must(b.site.t, json.Unmarshal([]byte(b.callHome("POST", "rooms/"+room+"/address", nil)), &address))
	_, code, _ := strings.Cut(address.URL, "?invite=")
	return fields{"invite": code}
}

func TestHostIsIll(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.writeStaff(string(gate.Hash(staffPassword)), "ann", "ben", "cleo")
	s.configure(`{recorder: {dir: %q, min_free: 0}}`, s.file("recordings"))
	server, mails := smtptest.Start(t)
	s.configure(`{mail: {server: %q, security: plain, from: meet@example.org}}`, server)
	ann := s.start().employee("ann", "192.0.2.1")
	form := fields{
		"title": "Weekly", "starts": "2099-03-23T09:00:00Z", "ends": "2099-03-23T10:00:00Z", "zone": "Europe/Berlin",
		"repeat": "weekly", "waiting_room": true, "invitees": []string{"ben@example.org", "gus@example.org"},
	}
	ann.callHome("POST", "meetings", form)
	var list struct{ Items []struct{ ID, Room string } }
	must(t, json.Unmarshal([]byte(ann.callHome("GET", "meetings?from=2099-01-01T00:00:00Z", nil)), &list))
	meeting, room := "meetings/"+list.Items[0].ID, list.Items[0].Room
	address := ann.readAddress(room)
	setCoHosts := func(addresses ...string) {
		must(t, json.Unmarshal([]byte(ann.callHome("GET", meeting, nil)), &form))
		form["co_hosts"] = addresses
		ann.callHome("PUT", meeting, form)
	}
	var invitation calendar
	for invitation.link == "" {
		select {
		case m := <-mails:
			if m.To == "gus@example.org" {
				invitation.receive(t, m.Data)
			}
		case <-time.After(testkit.Timeout):
			t.Fatal("Gus has received no invitation")
		}
	}

	// Ann does not come, and that gives no rights to the invitee Ben. From home, she makes him a co-host.
	ben := s.employee("ben", "192.0.2.2")
	ben.is(waiting, ben.joinWith(address))
	setCoHosts("ben@example.org")
	ben.sees("snapshot", `"moderator":true`)
	ben.do("record", fields{"on": true})
	ben.do("record", nil)

	// Ben can tell the invited guest, a colleague and her namesake apart.
	gus, cleo, stranger := s.browser("Gus", "198.51.100.1"), s.employee("cleo", "192.0.2.3"), s.browser("cleo", "198.51.100.2")
	gus.is(waiting, gus.joinWith(fields{"invite": path.Base(invitation.link)}))
	ben.is("map[as:gus@example.org invited:true kind:invited]", fmt.Sprint(ben.admit(gus)["standing"]))
	cleo.is(waiting, cleo.joinWith(address))
	stranger.is(waiting, stranger.joinWith(address))
	ben.sees("knock", `{"kind":"account","as":"cleo@example.org"}`)
	ben.sees("knock", `{"kind":"guest"}`)

	// Cleo, who was not invited, takes over from Ben.
	setCoHosts("cleo@example.org")
	cleo.sees("snapshot", `"manage":true`)
	ben.sees("self", `"manage":false`)
	ben.is("forbidden", ben.try("lock", fields{"on": true}))
	ben.is(inside, ben.reload())
	cleo.do("promote", fields{"target": gus.id})
	gus.sees("standings", `{"kind":"account","invited":true}`)

	// Ann looks in after all, and stays the host.
	ann.is(inside, ann.join(room, ""))
	gus.sees("member", `"owner":true`)
	for _, b := range []*browser{cleo, gus} {
		b.is("forbidden", b.try("demote", fields{"target": ann.id}))
		b.is("forbidden", b.try("ban", fields{"target": ann.id}))
	}
	for _, kind := range []string{"snapshot", "member", "knock"} {
		gus.is("", string(gus.socket.take(kind, "@example.org")))
	}

	s.crash()
	s.start()
	cleo.is(inside, cleo.reconnect())
	cleo.do("waits", fields{"waits": "nobody"})
	ben.is(inside, ben.reconnect())
	ben.is("forbidden", ben.try("lock", fields{"on": true}))
}

func TestTeamRoomWithoutItsOwner(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.writeStaff(string(gate.Hash(staffPassword)), "ann")
	ann, gus, ida := s.start().employee("ann", "192.0.2.1"), s.browser("Gus", "192.0.2.2"), s.browser("Ida", "192.0.2.3")
	var saved struct{ Room string }
	must(t, json.Unmarshal([]byte(ann.callHome("POST", "rooms", fields{"title": "Team", "waiting_room": false})), &saved))
	address := ann.readAddress(saved.Room)
	gus.is(waiting, gus.joinWith(address)) // the released field opens no address
	ann.callHome("PUT", "rooms/"+saved.Room, fields{"title": "Team", "waits": "nobody"})
	ida.is(inside, ida.joinWith(address))
	gus.enters()

	// The store decides, and not the checkpoint of the open room.
	s.stop()
	s.start()
	ann.callHome("PUT", "rooms/"+saved.Room, fields{"title": "Team", "waits": "uninvited"})
	late := s.browser("Max", "192.0.2.4")
	late.is(waiting, late.joinWith(address))
}

func TestCoHostWithoutAccount(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.writeStaff(string(gate.Hash(staffPassword)), "ann", "ben")
	server, _ := smtptest.Start(t)
	s.configure(`{mail: {server: %q, security: plain, from: meet@example.org}}`, server)
	ann := s.start().employee("ann", "192.0.2.1")
	saved := ann.callHome("POST", "rooms", fields{"title": "Office", "co_hosts": []string{"Ben@example.org", "bne@example.org"}})
	if !strings.Contains(saved, `"unknown_co_hosts":["bne@example.org"]`) {
		t.Errorf("the response is %s, want a warning about the mistyped address only", saved)
	}
}
