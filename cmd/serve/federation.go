package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cluster"
	"dragoman/cluster/livekit"
	"dragoman/dialects/admin"
	"dragoman/media"
)

// federation is the dialect name of imported LiveKit participants and of the federation's own hidden sessions.
const federation = "livekit"

// federator runs the federation with the configured LiveKit servers. It implements admin.Peerings.
type federator struct {
	*env
	db       *database
	engine   *media.Engine
	local    *bridge.Local
	allRooms bridge.Host
	node     *cluster.Running // nil without a cluster

	running atomic.Pointer[livekit.Federation] // nil if no server is configured; a reload replaces it
	mu      sync.Mutex                         // orders restart and stop
}

func startFederation(_ context.Context, s *Server) error {
	p := &federator{env: s.env, db: s.db, engine: s.engine, local: s.rooms, allRooms: s.allRooms(), node: s.node}
	s.federation = p
	s.life.onStop(p.stop)
	exportFederation(p)
	return p.restart()
}

// restart replaces the running federation with one for the current configuration.
func (p *federator) restart() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life.closing.Load() { // stop may have run already
		return nil
	}
	p.closeRunning()
	servers := p.currentConfig().LiveKit
	if len(servers) == 0 {
		return nil
	}
	f, err := livekit.Start(livekit.Config{
		Servers: servers, Cluster: p.cfg.Cluster.Name, Node: p.nodeID(),
		Host: p.allRooms, Local: p.local, Media: p.engine, Keep: p.storePeerings, Log: p.log.With("dialect", federation),
	})
	if err != nil {
		return err
	}
	p.running.Store(f)
	p.log.Info("LiveKit federation started", "servers", strings.Join(p.Servers(), ", "))
	return nil
}

func (p *federator) stop(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeRunning()
	return nil
}

// closeRunning makes imported participants leave the local rooms, and puppets leave the LiveKit rooms.
func (p *federator) closeRunning() {
	if f := p.running.Swap(nil); f != nil {
		f.Close()
	}
}

// storePeerings stores the peerings that an operator has set for a stored or configured room. The peerings of
// other rooms end with the room.
func (p *federator) storePeerings(ctx context.Context, room bridge.RoomID, agreed string) error {
	_, err := p.db.Rooms().Change(ctx, room, func(r *persist.StoredRoom) error {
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
	if _, ours := byRoom(p.currentConfig().Rooms)[room]; ours {
		return p.db.Agree(ctx, room, agreed)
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
func (p *federator) nodeID() bridge.NodeID {
	if p.node != nil {
		return p.node.Gossip.Self().ID
	}
	name, _ := os.Hostname() // the random suffix is unique without a host name
	name, _, _ = strings.Cut(name, ".")
	return bridge.NodeID(cmp.Or(p.cfg.Cluster.Node, name, "node") + "-" + rand.Text()[:8])
}

// feeds reports whether a publication comes from a LiveKit server, and so cannot be relayed from another
// node.
func (p *federator) feeds(room bridge.RoomID, id bridge.PublicationID) bool {
	f := p.running.Load()
	return f != nil && f.Feeds(room, id)
}

// Servers implements admin.Peerings.
func (p *federator) Servers() (names []string) {
	for _, one := range p.currentConfig().LiveKit {
		names = append(names, one.Name)
	}
	return names
}

// All implements admin.Peerings.
func (p *federator) All(ctx context.Context) []admin.Peering {
	all := p.Here()
	if p.node == nil {
		return all
	}
	for id, data := range p.node.Reports(ctx, peeringsTopic) {
		var theirs []admin.Peering
		if err := json.Unmarshal(data, &theirs); err != nil {
			p.log.Warn("could not decode the peerings reported by another node", "peer", string(id), "err", err)
			continue
		}
		all = append(all, theirs...)
	}
	return all
}

// peeringsTopic is the report topic under which nodes exchange []admin.Peering as JSON.
const peeringsTopic = "peerings"

// report responds to a report request from another node.
func (p *federator) report(topic string) ([]byte, error) {
	if topic != peeringsTopic {
		service, _, _ := strings.Cut(topic, " ") // the rest is a request, which may contain secrets
		return nil, bridge.Errorf(bridge.NotSupported, "unknown report topic %q", service)
	}
	return json.Marshal(append([]admin.Peering{}, p.Here()...))
}

// Here implements admin.Peerings.
func (p *federator) Here() (all []admin.Peering) {
	f := p.running.Load()
	if f == nil {
		return nil
	}
	var node string
	if p.node != nil {
		node = p.node.Gossip.Self().Name
	}
	for _, one := range f.Peerings() {
		all = append(all, admin.Peering{
			Room: string(one.Room), Server: one.Server, Theirs: one.Theirs, Origin: string(one.Origin), Node: node,
			State: one.State.String(), Roster: one.Roster, Since: one.Since, Error: one.Error,
			In: one.In, Out: one.Out, Puppets: one.Puppets, Views: one.Views, BytesIn: one.BytesIn, BytesOut: one.BytesOut,
		})
	}
	return all
}

// unavailableError returns the reason why the federation is not running.
func (p *federator) unavailableError() error {
	if len(p.currentConfig().LiveKit) == 0 {
		return admin.ErrNoFederation()
	}
	return bridge.Errorf(bridge.Unavailable, "starting")
}

// Peer implements admin.Peerings.
func (p *federator) Peer(ctx context.Context, room bridge.RoomID, server, theirs string) error {
	f := p.running.Load()
	if f == nil {
		return p.unavailableError()
	}
	return f.Peer(ctx, room, server, theirs)
}

// Unpeer implements admin.Peerings.
func (p *federator) Unpeer(ctx context.Context, room bridge.RoomID, server string) error {
	f := p.running.Load()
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

// stats returns the statistics of the running federation, or false if there is none.
func (p *federator) stats() (federationStats, bool) {
	f := p.running.Load()
	if f == nil {
		return federationStats{}, false
	}
	out := federationStats{Stats: f.Stats(), states: map[livekit.State]int{}}
	for _, one := range f.Peerings() {
		out.states[one.State]++
	}
	return out, true
}
