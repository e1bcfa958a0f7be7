package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cluster/livekit"
	"dragoman/dialects/admin"
	"dragoman/media"
)

// federation is the dialect of the seats that the federation has in rooms: those of
// LiveKit's people, and its own.
const federation = "livekit"

// openFederation begins to join rooms with rooms of the LiveKit servers that are
// configured. Dialects reach rooms through it from then on: it has to know whose clients
// are on this node.
func (s *Server) openFederation(e *media.Engine) error {
	servers := s.now().LiveKit
	if len(servers) == 0 {
		return nil
	}
	f, err := livekit.Start(livekit.Config{
		Servers: servers, Cluster: s.cfg.Cluster.Name, Node: s.nodeID(),
		Host: s.all.Host, Local: s.rooms, Media: e, Keep: s.keepPeerings, Log: s.log.With("dialect", federation),
	})
	if err != nil {
		return err
	}
	s.federation.Store(f)
	var names []string
	for _, one := range servers {
		names = append(names, one.Name)
	}
	s.log.Info("federated", "servers", strings.Join(names, ", "))
	return nil
}

// keepPeerings stores what an operator has agreed for a room that is kept. One that is not
// stored takes it with it when it ends.
func (s *Server) keepPeerings(ctx context.Context, room bridge.RoomID, agreed string) error {
	_, err := s.stored.Rooms().Change(ctx, room, func(r *persist.StoredRoom) error {
		if r.Spec.Attrs = maps.Clone(r.Spec.Attrs); r.Spec.Attrs == nil {
			r.Spec.Attrs = map[string]string{}
		}
		if r.Spec.Attrs[livekit.Agreed] = agreed; agreed == "" {
			delete(r.Spec.Attrs, livekit.Agreed)
		}
		return nil
	})
	if bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	if _, ours := byRoom(s.now().Rooms)[room]; ours {
		return s.db.Agree(ctx, room, agreed)
	}
	return nil
}

// federated are rooms as dialects reach them: the federation, where there is one, has to know
// whose clients are on this node.
type federated struct {
	bridge.Host
	by *atomic.Pointer[livekit.Federation]
}

func (h federated) now() bridge.Host {
	if f := h.by.Load(); f != nil {
		return f.Host(h.Host)
	}
	return h.Host
}

// Join implements bridge.Host.
func (h federated) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	return h.now().Join(ctx, req)
}

// Resume implements bridge.Host.
func (h federated) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	return h.now().Resume(ctx, token)
}

// nodeID tells this node from others at LiveKit servers: its id in the cluster, or a name
// of its own for as long as it runs.
func (s *Server) nodeID() bridge.NodeID {
	if s.node != nil {
		return s.node.Gossip.Self().ID
	}
	name, _ := os.Hostname() // without one the rest tells it apart
	name, _, _ = strings.Cut(name, ".")
	return bridge.NodeID(cmp.Or(s.cfg.Cluster.Node, name, "node") + "-" + rand.Text()[:8])
}

// feeds reports whether a stream in a room is one of a LiveKit server, which no other
// node has.
func (s *Server) feeds(room bridge.RoomID, id bridge.PublicationID) bool {
	f := s.federation.Load()
	return f != nil && f.Feeds(room, id)
}

// part ends the federation: people of LiveKit leave our rooms, ours leave theirs.
func (s *Server) part() {
	if f := s.federation.Swap(nil); f != nil {
		f.Close()
	}
}

// webhookPath is where LiveKit servers tell what happens, on the shared listener.
const webhookPath = "/livekit/webhook"

// shared is what answers on the shared listener: webhooks of LiveKit, if a server is
// configured, and dialects.
func (s *Server) shared() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch f := s.federation.Load(); {
		case r.URL.Path == WhoamiPath:
			s.mirror(w, r)
		case r.URL.Path != webhookPath || len(s.now().LiveKit) == 0:
			s.router.ServeHTTP(w, r)
		case f == nil:
			http.Error(w, "starting", http.StatusServiceUnavailable)
		default:
			f.ServeHTTP(w, r)
		}
	})
}

// peerings is the federation as the operator's dialect sees it.
type peerings struct {
	server *Server
	node   string // the name of this node in a cluster
}

// peerings returns the federation for the operator.
func (s *Server) peerings() *peerings {
	p := &peerings{server: s}
	if n := s.clustered(); n != nil {
		p.node = n.Gossip.Self().Name
	}
	return p
}

// Servers implements admin.Peerings.
func (p *peerings) Servers() (names []string) {
	for _, one := range p.server.now().LiveKit {
		names = append(names, one.Name)
	}
	return names
}

// All implements admin.Peerings.
func (p *peerings) All(ctx context.Context) []admin.Peering {
	all := p.Here()
	n := p.server.clustered()
	if n == nil {
		return all
	}
	for id, data := range n.Reports(ctx, aboutPeerings) {
		var theirs []admin.Peering
		if err := json.Unmarshal(data, &theirs); err != nil {
			p.server.log.Warn("a node reports peerings that cannot be read", "peer", string(id), "err", err)
			continue
		}
		all = append(all, theirs...)
	}
	return all
}

// aboutPeerings is the topic under which nodes ask each other for admin.Peering, in JSON.
const aboutPeerings = "peerings"

// report answers what other nodes ask.
func (s *Server) report(_ context.Context, topic string) ([]byte, error) {
	if topic != aboutPeerings {
		return nil, bridge.Errorf(bridge.NotSupported, "this node reports nothing about %q", topic)
	}
	here := []admin.Peering{}
	here = append(here, s.peerings().Here()...)
	return json.Marshal(here)
}

// Here implements admin.Peerings.
func (p *peerings) Here() (all []admin.Peering) {
	f := p.server.federation.Load()
	if f == nil {
		return nil
	}
	for _, one := range f.Peerings() {
		all = append(all, admin.Peering{
			Room: string(one.Room), Server: one.Server, Theirs: one.Theirs, Origin: string(one.Origin), Node: p.node,
			State: one.State.String(), Roster: one.Roster, Since: one.Since, Error: one.Error,
			In: one.In, Out: one.Out, Puppets: one.Puppets, Views: one.Views, BytesIn: one.BytesIn, BytesOut: one.BytesOut,
		})
	}
	return all
}

// missing says why there is no federation.
func (p *peerings) missing() error {
	if len(p.server.now().LiveKit) == 0 {
		return admin.ErrNoFederation()
	}
	return bridge.Errorf(bridge.Unavailable, "starting")
}

// Peer implements admin.Peerings.
func (p *peerings) Peer(ctx context.Context, room bridge.RoomID, server, theirs string) error {
	f := p.server.federation.Load()
	if f == nil {
		return p.missing()
	}
	return f.Peer(ctx, room, server, theirs)
}

// Unpeer implements admin.Peerings.
func (p *peerings) Unpeer(ctx context.Context, room bridge.RoomID, server string) error {
	f := p.server.federation.Load()
	if f == nil {
		return p.missing()
	}
	return f.Unpeer(ctx, room, server)
}

// federationStats is what the federation has counted, and the peerings by state.
type federationStats struct {
	livekit.Stats
	states map[livekit.State]int
}

func (s *Server) federationStats() (federationStats, bool) {
	f := s.federation.Load()
	if f == nil {
		return federationStats{}, false
	}
	out := federationStats{Stats: f.Stats(), states: map[livekit.State]int{}}
	for _, p := range f.Peerings() {
		out.states[p.State]++
	}
	return out, true
}
