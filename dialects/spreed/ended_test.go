package spreed_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
)

func TestReconnectionAfterTheEnd(t *testing.T) {
	for _, seesEnd := range []bool{false, true} {
		onSite(t, func(*spreed.Config) {}, func(s *site) {
			mo := s.w.Join(bridge.JoinRequest{Room: "team", Name: "Mo", Create: &bridge.Spec{Keep: true}})
			a := s.addPage("Cleo")
			returnAfter := func(d time.Duration) {
				s.sockets["Cleo"].Close()
				time.Sleep(d) // virtual time
				s.reconnect(a)
			}
			if !seesEnd {
				s.must(s.sockets["Cleo"].Close())
			}
			mo.Must(bridge.CloseRoom{})
			if seesEnd {
				time.Sleep(2 * time.Second) // virtual time
				s.idOf(a)                   // requests a new token, as the page does for new TURN credentials
			}
			for range 2 { // the second time with the token that the first reconnection has received
				returnAfter(14 * time.Hour)
				s.expectRoom(a, "")
			}

			s.must(a.Join(s.t.Context(), "team", ""))
			returnAfter(14 * time.Hour) // the room no longer has the attendance
			s.expectRoom(a, "team")
		})
	}
}

// The time in a user's token is that of the login, which may precede the end of an earlier meeting.
func TestUserReturnsToAMeetingAfterTheEnd(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		mo := w.Join(bridge.JoinRequest{Room: "team", Name: "Mo", Create: &bridge.Spec{Keep: true}})
		page := w.logInUser("ann")
		time.Sleep(2 * time.Second) // virtual time
		mo.Must(bridge.CloseRoom{})
		before := page.self.Token
		page.sayHello()
		for page.self.Token == before {
			page.readSelf()
		}
		page.ws.Close()
		time.Sleep(time.Hour) // virtual time

		for _, c := range []struct {
			token string
			want  int
		}{{before, 0}, {page.self.Token, 1}} {
			returned := w.resumeUser(c.token)
			returned.sayHello()
			time.Sleep(time.Second) // virtual time
			if room, _ := w.Env.Host.Lookup(t.Context(), "team"); room.Members != c.want || returned.self.Userid == "" {
				t.Errorf("the room has %d members, want %d; the user is %q", room.Members, c.want, returned.self.Userid)
			}
			returned.ws.Close()
		}
	})
}

func (c *userConn) sayHello() {
	c.w.T.Helper()
	if err := c.ws.WriteJSON(map[string]any{"Type": "Hello", "Hello": map[string]string{"Name": "team"}}); err != nil {
		c.w.T.Fatal(err)
	}
}
