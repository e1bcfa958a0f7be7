package hosts

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// startProvider starts an identity provider that has the user ann, and returns the node's settings for it.
func (s *site) startProvider() (*oidctest.Issuer, func(*config.Config)) {
	start := oidctest.Start
	if s.virtual != nil {
		start = func() (*oidctest.Issuer, error) { return oidctest.Serve(s.virtual.Listen(s)) }
	}
	issuer, err := start()
	s.check(err)
	s.Cleanup(func() { issuer.Stop() })
	return issuer, func(c *config.Config) {
		c.OIDC.Issuer, c.OIDC.ClientIDs, c.Lobby.ClientID = issuer.URL(), []string{oidctest.Frontend}, oidctest.Frontend
	}
}

func (s *site) signInAsAnn(n *node.Node) client {
	c := s.newClient(n)
	c.submitAsAnn(c.openIssuer())
	return c
}

// checkAlways must not be used for a meeting in virtual time, whose connections would check once a nanosecond.
func checkAlways(c *config.Config) { c.Lobby.Recheck = time.Nanosecond }

func TestExternalAccountAfterRestart(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		n := s.start(useIssuer, checkAlways)
		ann := s.signInAsAnn(n)
		ann.do(200, "POST", "rooms", object{"title": "Team"})
		s.check(n.Close())
		ann = ann.at(s.start(useIssuer, checkAlways))
		for _, outage := range []http.HandlerFunc{http.NotFound, nil, nil} {
			issuer.Instead(oidctest.Token, outage)
			ann.only("rooms")
		}
		issuer.Delete(oidctest.Ann())
		ann.do(401, "GET", "rooms", nil)
		issuer.Instead(oidctest.Token, http.NotFound)
		ann.do(401, "GET", "rooms", nil)
	})
}

// The browser is in a meeting on two nodes, and sends no request after its account is deleted.
func TestDeletedAccountLeavesMeeting(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		nodes := s.startPair(useIssuer, func(c *config.Config) { c.Lobby.Recheck = 50 * time.Millisecond })
		ann := s.signInAsAnn(nodes[0])
		room := ann.at(nodes[1]).do(200, "POST", "rooms", object{"title": "Team"}).Room
		here, there := ann.join(true, "room", room), ann.at(nodes[1]).join(true, "room", room)
		there.request(true, object{"type": "lock", "on": false})
		issuer.Delete(oidctest.Ann())
		here.await("ended")
		there.await("ended")
		ann.do(401, "GET", "rooms", nil)
		ann.join(false, "room", room)
	})
}

func TestExpiredRefreshTokenKeepsMeeting(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		nodes := s.startPair(useIssuer, func(c *config.Config) { c.Lobby.Recheck = 50 * time.Millisecond })
		ann := s.signInAsAnn(nodes[0])
		room := ann.do(200, "POST", "rooms", object{"title": "Team"}).Room
		ann.join(true, "room", room)
		asked := make(chan struct{})
		report := sync.OnceFunc(func() { close(asked) })
		issuer.Instead(oidctest.Token, func(w http.ResponseWriter, _ *http.Request) {
			report()
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusBadRequest)
			json.NewEncoder(w).Encode(object{"error": "invalid_grant", "error_description": "AADSTS70043: expired"})
		})
		<-asked
		for _, n := range nodes {
			ann.at(n).do(401, "GET", "rooms", nil)
			ann.at(n).join(true, "room", room).request(true, object{"type": "lock", "on": true})
		}
	})
}

func TestExpiredSignInKeepsMeeting(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, otherBrowser := s.signIn(n, "jane"), s.signIn(n, "jane")
		room, idle := jane.do(200, "POST", "rooms", object{"title": "Team", "waiting_room": true}), jane.do(200, "POST", "rooms", object{"title": "Idle"})
		idleLink := path.Base(jane.do(200, "POST", idle.roomPath()+"/links", object{}).URL)
		jane.join(true, "room", room.Room).request(true, object{"type": "lock", "on": true})
		jane.do(200, "POST", "session", object{"user": "jane", "password": password}) // in another tab

		s.check(n.Close())
		n = s.start(func(c *config.Config) { c.Lobby.LoginLife = time.Microsecond })
		jane, otherBrowser = jane.at(n), otherBrowser.at(n)
		jane.do(401, "GET", "rooms", nil)
		present := jane.join(true, "room", room.Room)
		present.request(true, object{"type": "lock", "on": false})
		address := jane.address("POST", room, nil)
		s.newClient(n).join(true, "invite", address)
		s.contains(jane.lookUp(address), `"account":true`)
		present.ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseGoingAway, "")) // a reload
		io.Copy(io.Discard, present.ws.NetConn())
		present = jane.join(true, "room", room.Room)

		otherBrowser.join(false, "room", room.Room)
		otherBrowser.do(401, "POST", room.roomPath()+"/address", nil)
		jane.join(false, "room", idle.Room)
		jane.join(true, "invite", idleLink).request(false, object{"type": "lock", "on": true}) // as a guest
		jane.do(401, "POST", idle.roomPath()+"/address", nil)

		copied := s.newClient(n).with("Cookie", jane.cookie())
		jane.do(200, "DELETE", "session", nil)
		copied.join(false, "room", room.Room)
		present.await("ended")
	})
}

func TestCallbackPasswordIsUsedOnce(t *testing.T) {
	s := newSite(t)
	var logins atomic.Int32
	accounts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if logins.Add(1) > 1 { // the password has changed
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer accounts.Close()
	ann := s.signIn(s.start(checkAlways, func(c *config.Config) { c.Dialects[0].Settings = object{"callback": accounts.URL} }), "ann")
	ann.join(true, "room", ann.do(200, "POST", "rooms", object{"title": "Team"}).Room)
	if n := logins.Load(); n != 1 {
		t.Errorf("the password was posted %d times", n)
	}
}

func TestSignInFromSeveralTabs(t *testing.T) {
	runSite(t, func(s *site) {
		n, _ := s.startWithIssuer()
		ann := s.newClient(n)
		var forms []string
		for range 9 {
			forms = append(forms, ann.openIssuer())
		}
		s.contains(ann.submitAsAnn(forms[0]), "?failed=401") // the number of cookies is bounded
		for _, form := range forms[7:] {
			if at := ann.submitAsAnn(form); at != "/lobby/home/" {
				s.Error(at)
			}
		}
	})
}
