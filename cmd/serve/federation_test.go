//go:build long

package serve

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit"
)

// mainServerSettings returns the settings of a LiveKit server named "main".
func mainServerSettings(s *livekittest.Server) livekit.Settings {
	to := livekit.DefaultSettings()
	to.Name, to.URL, to.Key, to.Secret = "main", s.URL(), livekittest.Key, bridge.Secret(s.Secret())
	return to
}

// startWebhookForwarder returns a URL for LiveKit's webhooks before the node exists, and a function that directs
// them to the node.
func startWebhookForwarder(t *testing.T) (where string, to func(*Server)) {
	t.Helper()
	var node atomic.Pointer[url.URL]
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u := node.Load()
		if u == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		out, err := http.NewRequestWithContext(r.Context(), r.Method, u.String(), r.Body)
		if err != nil {
			t.Error(err)
			return
		}
		out.Header = r.Header
		answer, err := plain.Do(out)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway) // the node is gone
			return
		}
		w.WriteHeader(answer.StatusCode)
		answer.Body.Close()
	}))
	t.Cleanup(s.Close)
	return s.URL, func(n *Server) { node.Store(&url.URL{Scheme: "http", Host: n.Ports().HTTP, Path: webhookPath}) }
}

// TestFederation checks that an Ahoy client and a LiveKit client see each other, that an operator can see and kick
// the LiveKit participant, that only signed webhooks are accepted, and that puppets leave the LiveKit room when
// the node stops.
func TestFederation(t *testing.T) {
	hook, to := startWebhookForwarder(t)
	server := livekittest.Start(t, livekittest.Options{Webhook: hook})
	c := free()
	c.LiveKit = []livekit.Settings{mainServerSettings(server)}
	c.Rooms = []config.Room{{Name: "demo", Settings: bridge.Settings{Home: "main/stage"}}, {Name: "alone"}}
	s := start(t, c)
	to(s)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	lena := server.Join(t, "stage", "lena", livekittest.JoinOptions{Name: "Lena"})
	join(t, ahoy(s), "demo", "Ann")
	ann, err := lena.WaitNamed(ctx, "Ann")
	if err != nil {
		t.Fatal(err)
	}
	find := func() (out admin.Participant) {
		var room admin.Room
		s.adminRequest(t, "GET", "rooms/demo", nil, &room)
		for _, p := range room.Participants {
			if p.Name == "Lena" {
				out = p
			}
		}
		return out
	}
	wait(t, "Lena is in the local room", func() bool { return find().ID != "" })
	if p := find(); p.Kind != "federated" || p.Dialect != "livekit" || p.From != "main" {
		t.Errorf("%+v", p)
	}
	wait(t, "the peering is up", func() bool {
		all := s.listPeerings(t)
		return len(all) == 1 && all[0].State == "up" && all[0].In == 1 && all[0].Out == 1 && all[0].Puppets == 1
	})
	if p := s.listPeerings(t)[0]; p.Room != "demo" || p.Server != "main" || p.Theirs != "stage" || p.Origin != "home" || !p.Roster || p.Since.IsZero() || p.Error != "" || p.Node != "" {
		t.Errorf("%+v", p)
	}
	for _, line := range []string{
		`dragoman_livekit_peerings{state="up"} 1`, `dragoman_livekit_peerings{state="failed"} 0`,
		"dragoman_livekit_puppets 1", "dragoman_livekit_seated 1", "dragoman_livekit_rosters 1",
	} {
		wait(t, line, func() bool { return s.metric(t, line) })
	}
	wait(t, "a webhook is accepted", func() bool { st, _ := s.federation.stats(); return st.Webhooks > 0 })
	if r, err := plain.Post("http://"+s.Ports().HTTP+webhookPath, "application/webhook+json", strings.NewReader(`{"event":"room_finished","room":{"name":"stage"}}`)); err != nil || r.StatusCode != http.StatusUnauthorized {
		t.Errorf("an unsigned webhook: %v, %v", r, err)
	}
	if line := `dragoman_livekit_webhooks_total{result="refused"} 1`; !s.metric(t, line) {
		t.Errorf("no line %s", line)
	}
	if status := s.adminRequest(t, "POST", "rooms/demo/kick", admin.Kick{Participant: id(t, find().ID)}, nil); status != 204 {
		t.Errorf("kick: %d", status)
	}
	if err := lena.WaitTold(ctx, livekittest.Told{What: livekittest.Gone}); err != nil {
		t.Error(err)
	}
	wait(t, "the kicked participant has left", func() bool { return find().ID == "" })

	// A peering created through the API, and shutdown.
	max := server.Join(t, "foyer", "max", livekittest.JoinOptions{Name: "Max"})
	if status := s.adminRequest(t, "POST", "rooms/alone/peerings", admin.Peer{Server: "main", Theirs: "foyer"}, nil); status != 204 {
		t.Errorf("peer: %d", status)
	}
	join(t, ahoy(s), "alone", "Bea")
	bea, err := max.WaitNamed(ctx, "Bea")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := max.WaitTold(ctx, livekittest.Told{What: livekittest.Left, Who: bea}); err != nil {
		t.Error(err)
	}
	if ann == bea {
		t.Errorf("two participants share the identity %s", ann)
	}
	if _, ok := s.federation.stats(); ok {
		t.Error("the federation outlives the node")
	}
}

// TestFederationOfNodes checks that every node reports all nodes' parts of a peering, and that imported
// participants stay when the node that imports them stops.
func TestFederationOfNodes(t *testing.T) {
	server := livekittest.Start(t, livekittest.Options{})
	nodes := newClusterWith(t, func(c *config.Config) {
		c.LiveKit = []livekit.Settings{mainServerSettings(server)}
		c.LiveKit[0].Rooms = []string{"stand*"}
	}, "n0", "n1")
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	lena := server.Join(t, "standup", "lena", livekittest.JoinOptions{Name: "Lena"})
	for i, name := range []string{"Ann", "Bea"} {
		join(t, ahoy(nodes[i]), "standup", name)
		if _, err := lena.WaitNamed(ctx, name); err != nil {
			t.Fatal(err)
		}
	}
	parts := func(s *Server) (all map[string]admin.Peering) {
		all = map[string]admin.Peering{}
		for _, p := range s.listPeerings(t) {
			all[p.Node] = p
		}
		return all
	}
	owner := func(s *Server) (node string, rosters int) {
		for name, p := range parts(s) {
			if p.Roster && p.In == 1 {
				node = name
				rosters++
			}
		}
		return node, rosters
	}
	for _, s := range nodes {
		wait(t, "both nodes are seen", func() bool {
			all := parts(s)
			_, rosters := owner(s)
			return len(all) == 2 && all["n0"].Puppets == 1 && all["n1"].Puppets == 1 && rosters == 1
		})
	}
	goes, stays := nodes[0], nodes[1]
	if name, _ := owner(stays); name == "n1" {
		goes, stays = stays, goes
	}
	var was string
	for _, p := range standupParticipants(t, stays) {
		if p.Name == "Lena" {
			was = p.ID
		}
	}
	if err := goes.Close(); err != nil {
		t.Error(err)
	}
	wait(t, "the other node imports Lena", func() bool {
		_, rosters := owner(stays)
		return rosters == 1 && len(standupParticipants(t, stays)) == 2
	})
	wait(t, "Lena sees one participant leave", func() bool { return lena.Times(livekittest.Told{What: livekittest.Left}) == 1 })
	for _, p := range standupParticipants(t, stays) {
		if p.Name == "Lena" && p.ID != was {
			t.Errorf("Lena is %s, and was %s", p.ID, was)
		}
	}
}

// standupParticipants returns the participants of the configured room.
func standupParticipants(t *testing.T, s *Server) []admin.Participant {
	t.Helper()
	var room admin.Room
	s.adminRequest(t, "GET", "rooms/standup", nil, &room)
	return room.Participants
}

func id(t *testing.T, text string) (out bridge.ParticipantID) {
	t.Helper()
	if err := out.UnmarshalText([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return out
}
