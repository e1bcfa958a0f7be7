package hosts

import (
	"fmt"
	"testing"

	"dragoman/config"
	"dragoman/dialects/admin"
)

func TestSpellingsOfALogin(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "joe", "Joe")
		n := s.start(func(c *config.Config) { c.Brake.Failures = 5 })
		s.signIn(n, "jane").do(200, "POST", "rooms", object{"title": "Office"})
		for _, login := range []string{"Jane", "jane ", "Jane@example.org"} {
			s.signIn(n, login).only("rooms")
		}
		s.contains(s.signIn(n, "Joe").do(200, "GET", "session", nil).text, "Joe Doe")
		for login, given := range map[string]string{"JOE": password, "joe@example.org": password, "jane": "a", "JANE": "b", "jane@example.org": "c"} {
			s.newClient(n).do(401, "POST", "session", object{"user": login, "password": given})
		}
		s.newClient(n).do(429, "POST", "session", object{"user": "jAne", "password": "d"})
	})
}

// The operator has deleted and revoked the host, and only then thinks of her meetings. Joe has never signed in.
func TestTransferFromARevokedUser(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		s.signIn(n, "jane").do(200, "POST", "meetings", meetingForm("Weekly", "gus"))
		code := s.readMails(1)["gus"].code
		s.writeUsers("joe")
		_, err := operator(n).Revoke(s.Context(), admin.Revoke{User: "jane@example.org"})
		s.check(err)
		for _, restores := range []bool{false, true} {
			_, err := operator(n).TransferUser(s.Context(), admin.UserTransfer{From: "jane@example.org", To: "file:joe", RestoreLinks: restores})
			s.check(err)
			s.newClient(n).join(restores, "invite", code)
		}
		s.signIn(n, "joe").only(upcoming)
		_, err = operator(n).TransferUser(s.Context(), admin.UserTransfer{From: "file:joe", To: "file:jane"})
		s.contains(fmt.Sprint(err), "no longer in the user file")
	})
}

func TestTransferOfEachAPIsMeetings(t *testing.T) {
	runSite(t, func(s *site) {
		n, issuer := s.startWithIssuer()
		page, k3k, asn := s.connectAPIs(n, issuer)
		for _, create := range []func(plan){page.create, k3k.create, asn.create} {
			create(plan{title: "Review", day: "2099-03-02", invitees: []string{"gus@example.org"}})
			invitation := s.readMails(1)["gus"]
			_, err := operator(n).TransferUser(s.Context(), admin.UserTransfer{From: "ann@example.org", To: "file:joe"})
			s.check(err)
			if update := s.readMails(1)["gus"]; update.uid != invitation.uid || update.code != invitation.code {
				s.Errorf("the update %v does not match the invitation %v", update, invitation)
			}
			s.omits(page.list()+k3k.list()+asn.list(), "Review")
			joe := s.signIn(n, "joe")
			joe.do(200, "DELETE", "meetings/"+joe.only(upcoming).ID, nil)
			s.readMails(1)
		}
	})
}

// Joe knocks at the address when he gets the room. Cora stays its co-host.
func TestTransferOfARunningRoom(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("jane", "joe", "cora")
		n := s.start()
		jane := s.signIn(n, "jane")
		room := jane.do(200, "POST", "rooms", object{"title": "Team", "waiting_room": true, "co_hosts": []string{"cora@example.org"}})
		inside := jane.join(true, "room", room.Room)
		joe := s.signIn(n, "joe").join(true, "invite", jane.address("POST", room, nil))
		done, err := operator(n).TransferUser(s.Context(), admin.UserTransfer{From: "file:jane", To: "file:joe"})
		s.check(err)
		heir, err := operator(n).User(s.Context(), "file:joe")
		if s.check(err); done.Rooms != 1 || done.Meetings != 0 || len(heir.Rooms) != 1 {
			s.Errorf("%+v, %+v", done, heir)
		}
		inside.await("ended")
		joe.await("snapshot")
		s.signIn(n, "cora").join(true, "room", room.Room).request(true, object{"type": "lock", "on": true})
		joe.request(true, object{"type": "lock", "on": false})
		jane.join(false, "room", room.Room)
		jane.listsNothing()
	})
}
