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

// federation is the dialect name of imported LiveKit participants and of the federation's own hidden sessions.
const federation = "livekit"

// openFederation starts federation with the configured LiveKit servers. From then on dialects join rooms through
// the federation, which must know which participants are connected to this node.
func (s *Server) openFederation(e *media.Engine) error {
	servers := s.currentConfig().LiveKit
	if len(servers) == 0 {
		return nil
	}
	f, err := livekit.Start(livekit.Config{
		Servers: servers, Cluster: s.cfg.Cluster.Name, Node: s.nodeID(),
		Host: s.allRooms.Host, Local: s.rooms, Media: e, Keep: s.storePeerings, Log: s.log.With("dialect", federation),
	})
	if err != nil {
		return err
	}
	s.federation.Store(f)
	var names []string
	for _, one := range servers {
		names = append(names, one.Name)
	}
	s.log.Info("LiveKit federation started", "servers", strings.Join(names, ", "))
	return nil
}

// storePeerings stores the peerings that an operator has set for a stored or configured room. The peerings of
// other rooms end with the room.
func (s *Server) storePeerings(ctx context.Context, room bridge.RoomID, agreed string) error {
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
	if _, ours := byRoom(s.currentConfig().Rooms)[room]; ours {
		return s.db.Agree(ctx, room, agreed)
	}
	return nil
}

// federatedHost routes joins through the federation, if there is one, because it must know which participants are
// connected to this node.
type federatedHost struct {
	bridge.Host
	federation *atomic.Pointer[livekit.Federation]
}

func (h federatedHost) current() bridge.Host {
	if f := h.federation.Load(); f != nil {
		return f.Host(h.Host)
	}
	return h.Host
}

// Join implements bridge.Host.
func (h federatedHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	return h.current().Join(ctx, req)
}

// Resume implements bridge.Host.
func (h federatedHost) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	return h.current().Resume(ctx, token)
}

// nodeID identifies this node to LiveKit servers. It returns the cluster node ID or, without a cluster, a name
// with a random suffix.
func (s *Server) nodeID() bridge.NodeID {
	if s.node != nil {
		return s.node.Gossip.Self().ID
	}
	name, _ := os.Hostname() // the random suffix is unique without a host name
	name, _, _ = strings.Cut(name, ".")
	return bridge.NodeID(cmp.Or(s.cfg.Cluster.Node, name, "node") + "-" + rand.Text()[:8])
}

// isLiveKitStream reports whether a publication comes from a LiveKit server, and so cannot be relayed from another
// node.
func (s *Server) isLiveKitStream(room bridge.RoomID, id bridge.PublicationID) bool {
	f := s.federation.Load()
	return f != nil && f.Feeds(room, id)
}

// closeFederation stops the federation. Imported participants leave the local rooms, and puppets leave the LiveKit
// rooms.
func (s *Server) closeFederation() {
	if f := s.federation.Swap(nil); f != nil {
		f.Close()
	}
}

// webhookPath is the path on the shared listener that receives LiveKit webhooks.
const webhookPath = "/livekit/webhook"

// sharedHandler returns the handler of the shared listener: WhoamiPath, LiveKit webhooks if a server is
// configured, and the dialects.
func (s *Server) sharedHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch f := s.federation.Load(); {
		case r.URL.Path == WhoamiPath:
			s.serveWhoami(w, r)
		case r.URL.Path != webhookPath || len(s.currentConfig().LiveKit) == 0:
			s.router.ServeHTTP(w, r)
		case f == nil:
			http.Error(w, "starting", http.StatusServiceUnavailable)
		default:
			f.ServeHTTP(w, r)
		}
	})
}

// peerings adapts the federation to admin.Peerings.
type peerings struct {
	server *Server
	node   string // this node's name, in a cluster
}

// peerings returns the admin API's view of the federation.
func (s *Server) peerings() *peerings {
	p := &peerings{server: s}
	if n := s.clusterNode(); n != nil {
		p.node = n.Gossip.Self().Name
	}
	return p
}

// Servers implements admin.Peerings.
func (p *peerings) Servers() (names []string) {
	for _, one := range p.server.currentConfig().LiveKit {
		names = append(names, one.Name)
	}
	return names
}

// All implements admin.Peerings.
func (p *peerings) All(ctx context.Context) []admin.Peering {
	all := p.Here()
	n := p.server.clusterNode()
	if n == nil {
		return all
	}
	for id, data := range n.Reports(ctx, peeringsTopic) {
		var theirs []admin.Peering
		if err := json.Unmarshal(data, &theirs); err != nil {
			p.server.log.Warn("could not decode the peerings reported by another node", "peer", string(id), "err", err)
			continue
		}
		all = append(all, theirs...)
	}
	return all
}

// peeringsTopic is the report topic under which nodes exchange []admin.Peering as JSON.
const peeringsTopic = "peerings"

// report responds to a report request from another node.
func (s *Server) report(_ context.Context, topic string) ([]byte, error) {
	if topic != peeringsTopic {
		return nil, bridge.Errorf(bridge.NotSupported, "unknown report topic %q", topic)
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

// unavailableError returns the reason why the federation is not running.
func (p *peerings) unavailableError() error {
	if len(p.server.currentConfig().LiveKit) == 0 {
		return admin.ErrNoFederation()
	}
	return bridge.Errorf(bridge.Unavailable, "starting")
}

// Peer implements admin.Peerings.
func (p *peerings) Peer(ctx context.Context, room bridge.RoomID, server, theirs string) error {
	f := p.server.federation.Load()
	if f == nil {
		return p.unavailableError()
	}
	return f.Peer(ctx, room, server, theirs)
}

// Unpeer implements admin.Peerings.
func (p *peerings) Unpeer(ctx context.Context, room bridge.RoomID, server string) error {
	f := p.server.federation.Load()
	if f == nil {
		return p.unavailableError()
	}
	return f.Unpeer(ctx, room, server)
}

// federationStats holds the federation's statistics and the number of peerings in each state.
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
