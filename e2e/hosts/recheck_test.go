package hosts

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// accountSource is a callback or an identity provider that has the user ann.
type accountSource struct {
	configure func(*config.Config)
	signIn    func(*node.Node) client
	setDown   func(bool)
	endUser   func()
}

// startCallback starts a callback that responds with status and body after endUser.
func (s *site) startCallback(status int, body object) accountSource {
	var down, ended atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var login struct{ Dialect, User, Password, Remote string }
		switch json.NewDecoder(r.Body).Decode(&login); {
		case down.Load():
			w.WriteHeader(http.StatusBadGateway)
		case login.Dialect != "asn" || login.User != "ann" || login.Password != password || login.Remote == "":
			w.WriteHeader(http.StatusForbidden)
		case ended.Load():
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(body)
		}
	}))
	s.Cleanup(server.Close)
	return accountSource{
		configure: func(c *config.Config) { c.Dialects[0].Settings = object{"callback": server.URL} },
		signIn:    func(n *node.Node) client { return s.signIn(n, "ann") },
		setDown:   down.Store, endUser: func() { ended.Store(true) },
	}
}

func (s *site) startProvider() accountSource {
	issuer, err := oidctest.Start()
	s.check(err)
	s.Cleanup(func() { issuer.Stop() })
	return accountSource{
		configure: func(c *config.Config) {
			c.OIDC.Issuer, c.OIDC.ClientIDs, c.Lobby.ClientID = issuer.URL(), []string{oidctest.Frontend}, oidctest.Frontend
		},
		signIn: func(n *node.Node) client {
			c := s.newClient(n)
			c.submitAsAnn(c.openIssuer())
			return c
		},
		setDown: func(down bool) { issuer.Instead(oidctest.Token, map[bool]http.HandlerFunc{true: http.NotFound}[down]) },
		endUser: func() { issuer.Delete(oidctest.Ann()) },
	}
}

func TestExternalAccountAfterRestart(t *testing.T) {
	for name, start := range map[string]func(*site) accountSource{
		"provider":   (*site).startProvider,
		"deleted":    func(s *site) accountSource { return s.startCallback(403, nil) },
		"demoted":    func(s *site) accountSource { return s.startCallback(200, object{"role": "speaker"}) },
		"reassigned": func(s *site) accountSource { return s.startCallback(200, object{"user": "another"}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			source, checkAlways := start(s), func(c *config.Config) { c.Lobby.Recheck = time.Nanosecond }
			n := s.start(source.configure, checkAlways)
			ann := source.signIn(n)
			ann.do(200, "POST", "rooms", object{"title": "Team"})
			s.check(n.Close())
			ann = ann.at(s.start(source.configure, checkAlways))
			for _, down := range []bool{true, false, false} {
				source.setDown(down)
				ann.only("rooms")
			}
			source.endUser()
			ann.do(401, "GET", "rooms", nil)
			source.setDown(true)
			ann.do(401, "GET", "rooms", nil)
		})
	}
}

// The browser is in a meeting on two nodes, and sends no request after its account is deleted.
func TestDeletedAccountLeavesMeeting(t *testing.T) {
	for name, start := range map[string]func(*site) accountSource{
		"provider": (*site).startProvider,
		"callback": func(s *site) accountSource { return s.startCallback(401, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			source := start(s)
			nodes := node.Cluster(t, 2, func(c *config.Config) {
				s.configure(c)
				source.configure(c)
				c.Lobby.Recheck = 50 * time.Millisecond
			})
			ann := source.signIn(nodes[0])
			room := ann.at(nodes[1]).do(200, "POST", "rooms", object{"title": "Team"}).Room
			here, there := ann.join(true, "room", room), ann.at(nodes[1]).join(true, "room", room)
			there.request(true, object{"type": "lock", "on": false})
			source.endUser()
			here.await("ended")
			there.await("ended")
			ann.do(401, "GET", "rooms", nil)
		})
	}
}
