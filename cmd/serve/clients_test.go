package serve_test

import (
	"crypto/rand"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/usage"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// joinAs joins a room as a dialect does for its client.
func (n *virtualNode) joinAs(userAgent string, req bridge.JoinRequest) *virtualClient {
	req.Create, req.Dialect = &bridge.Spec{}, "whip"
	c, err := n.join(req)
	n.site.must(err)
	if userAgent != "" {
		c.SetClient(userAgent)
	}
	return c
}

func (n *virtualNode) reportDialect(dialect string, days int) (admin.DialectUse, []admin.Unanswered) {
	report, err := n.Operator().Clients(n.site.Context(), days, dialect)
	n.site.must(err)
	return report.Dialects[0], report.Unanswered
}

func TestOnlyArrivalsOfClientsAreSessions(t *testing.T) {
	runVirtualSite(t, false, func(v *virtualSite) {
		n := v.startNode()
		ann := n.joinAs("app/1", bridge.JoinRequest{Room: "a", Name: "Ann", Person: "Ann"})
		n.joinAs("app/1", bridge.JoinRequest{Room: "a", Name: "Ann's screen", Person: "Ann"})
		n.joinAs("app/1", bridge.JoinRequest{Room: "a", Name: "Ben", ID: bridge.NewParticipantID(), Reconnects: time.Now()})
		n.joinAs("app/1", bridge.JoinRequest{Room: "a", Kind: bridge.Service})
		n.joinAs("federated server main", bridge.JoinRequest{Room: "a", Name: "Remote", Kind: bridge.Federated})
		caller := n.joinAs("app/1", bridge.JoinRequest{Room: "*entry", Kind: bridge.Phone})
		check := func(when string, want int64) {
			if use, _ := n.reportDialect("whip", 1); use.Sessions != want || len(use.Clients) != 1 {
				v.Errorf("%s: %+v, want %d sessions", when, use, want)
			}
		}
		check("immediately", 1)
		v.pass(time.Minute)
		check("after a minute", 1)
		for _, c := range []*virtualClient{ann, caller} {
			v.must(c.Move(v.Context(), bridge.JoinRequest{Room: "b", Create: &bridge.Spec{}, Name: "Moved", Dialect: "whip"}))
			c.gone = true // the view does not follow a move
			defer c.Leave(v.Context(), bridge.ByWish)
		}
		time.Sleep(time.Minute) // virtual time
		check("after the moves", 2)
	})
}

func TestCountsOutlastAnOutageAndARestart(t *testing.T) {
	runVirtualSite(t, false, func(v *virtualSite) {
		n := v.startNode()
		before, _ := n.reportDialect("whip", 1)
		n.joinAs("app/1", bridge.JoinRequest{Room: "a", Name: "Ann"}).leave()
		repair := v.interruptStore()
		v.pass(2 * time.Minute)
		if report, err := n.Operator().Clients(v.Context(), 1, ""); err == nil {
			v.Errorf("a report without the store: %+v", report)
		}
		repair()
		v.shutDown(n)
		after, _ := v.startNode().reportDialect("whip", 1)
		if before.Status != admin.DialectUnused || after.Status != admin.DialectUsed || after.Sessions != 1 || !after.CountedSince.Equal(before.CountedSince) {
			v.Errorf("before: %+v\nafter: %+v", before, after)
		}
	})
}

func TestClientReportCoversTheCluster(t *testing.T) {
	runVirtualSite(t, true, func(v *virtualSite) {
		first, second, third := v.startNode(), v.startNode(), v.startNode()
		v.crash(third)
		if use, missing := first.reportDialect("whip", 1); use.Status != admin.DialectUnknown || len(missing) != 1 {
			v.Errorf("after a crash: %+v, without %v", use, missing)
		}
		v.pass(time.Minute)
		second.joinAs("app/1", bridge.JoinRequest{Room: "a", Name: "Ann"})
		if use, _ := first.reportDialect("whip", 1); use.Status != admin.DialectUsed || use.Sessions != 1 {
			v.Errorf("after a join on another node: %+v", use)
		}
	})
}

// A connection that was opened yesterday is a use today, also outside a room.
func TestOpenConnectionIsAUseOnEachDay(t *testing.T) {
	runVirtualSite(t, false, func(v *virtualSite) {
		time.Sleep(time.Until(time.Now().Truncate(24 * time.Hour).Add(24*time.Hour - time.Minute))) // virtual time
		started := v.Start(v.T, node.Options{Config: func(c *config.Config) { c.Store = v.cfg.Store }})
		n := &virtualNode{started, started.Internals(), v}
		v.nodes = append(v.nodes, n)
		n.joinAs("encoder/1", bridge.JoinRequest{Room: "a", Name: "Stream"})
		ws, _, err := (&websocket.Dialer{NetDialContext: v.Outside.DialContext}).Dial("ws://"+n.Ports().HTTP+"/spreed/ws", http.Header{"User-Agent": {"page/1"}})
		v.must(err)
		defer ws.Close()
		v.must(ws.WriteMessage(websocket.TextMessage, []byte(`{"Type":"Self"}`)))
		go func() {
			for _, _, err := ws.ReadMessage(); err == nil; _, _, err = ws.ReadMessage() {
			}
		}()
		v.pass(3 * time.Minute)
		for dialect, sessions := range map[string]int64{"spreed": 0, "whip": 1} {
			use, _ := n.reportDialect(dialect, 2)
			if time.Since(use.LastUse) > 30*time.Second || !slices.Equal(use.UsedPerDay, []bool{true, true}) || !slices.Equal(use.SessionsPerDay, []int64{sessions, 0}) {
				v.Errorf("%+v", use)
			}
		}
	})
}

// Without these dialects, the lobby would refuse the guest, or be unreachable at the guest's address.
func TestLobbyGuestUsesTheDialectsThatAdmitIt(t *testing.T) {
	for _, test := range []struct {
		host, userAgent string
		want            []string
	}{
		{"meet.example.org", "page/1", []string{"ahoy"}},
		{"asn.example.org", "page/1", []string{"asn"}},
		{"meet.example.org", usage.TestMark, nil},
	} {
		runVirtualSite(t, false, func(v *virtualSite) {
			started := v.Start(v.T, node.Options{Config: func(c *config.Config) {
				c.Store, c.Rooms = v.cfg.Store, []config.Room{{Name: "team"}}
				c.Dialects = []config.Dialect{{Name: "ahoy", Enabled: true}, {Name: "asn", Enabled: true, Hosts: []string{"asn.example.org"}}}
			}})
			n := &virtualNode{started, started.Internals(), v}
			v.nodes = append(v.nodes, n)
			header := http.Header{"Host": {test.host}, "User-Agent": {test.userAgent}}
			ws, _, err := (&websocket.Dialer{NetDialContext: v.Outside.DialContext}).Dial("ws://"+n.Ports().HTTP+"/lobby/meeting", header)
			v.must(err)
			defer ws.Close()
			v.must(ws.WriteJSON(map[string]string{"type": "join", "room": "team", "name": "Gus", "key": rand.Text(), "visit": rand.Text()}))
			_, _, err = ws.ReadMessage()
			v.must(err)
			var used []string
			for _, dialect := range []string{"ahoy", "asn"} {
				if use, _ := n.reportDialect(dialect, 1); use.Status == admin.DialectUsed && use.Clients[0].Name == usage.Lobby {
					used = append(used, dialect)
				}
			}
			if !slices.Equal(used, test.want) {
				v.Errorf("%+v: the used dialects are %v", test, used)
			}
		})
	}
}

func TestInvitationBelowAPrefixUsesItsDialect(t *testing.T) {
	runVirtualSite(t, false, func(v *virtualSite) {
		started := v.Start(v.T, node.Options{Config: func(c *config.Config) { c.Store = v.cfg.Store }})
		n := &virtualNode{started, started.Internals(), v}
		v.nodes = append(v.nodes, n)
		r, err := http.NewRequestWithContext(v.Context(), http.MethodGet, n.URL()+"/k3k/invite/"+bridge.NewUUID().String(), nil)
		v.must(err)
		response, err := (&http.Transport{DialContext: v.Outside.DialContext, DisableKeepAlives: true}).RoundTrip(r)
		v.must(err)
		defer response.Body.Close()
		if use, _ := n.reportDialect("k3k", 1); use.Status != admin.DialectUsed {
			v.Errorf("after the response %s: %+v", response.Status, use)
		}
	})
}
