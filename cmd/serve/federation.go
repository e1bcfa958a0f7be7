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
	"dragoman/dialects"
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
	ids      dialects.IDs

	isConfigured func(bridge.RoomID) bool

	running atomic.Pointer[livekit.Federation] // nil if no server is configured; a reload replaces it
	mu      sync.Mutex                         // orders restart and stop
}

func startFederation(_ context.Context, s *Server) error {
	fed := &federator{env: s.env, db: s.db, engine: s.engine, local: s.rooms, allRooms: s.allRooms(), node: s.node, ids: dialects.NewIDs(s.key)}
	fed.isConfigured = func(id bridge.RoomID) bool { return s.life.waitForStart() && s.configured.isConfigured(id) }
	s.federation = fed
	s.life.onStop(fed.stop)
	exportFederation(fed)
	return fed.restart()
}

// restart replaces the running federation with one for the current configuration.
func (fed *federator) restart() error {
	fed.mu.Lock()
	defer fed.mu.Unlock()
	if fed.life.closing.Load() { // stop may have run already
		return nil
	}
	fed.closeRunning()
	servers := fed.currentConfig().LiveKit
	if len(servers) == 0 {
		return nil
	}
	dialect, _ := LiveKitSection(&fed.cfg) // the dialect reports an invalid section
	f, err := livekit.Start(livekit.Config{
		Servers: servers, Cluster: fed.cfg.Cluster.Name, Node: fed.nodeID(), Dev: fed.cfg.Dev, Language: fed.catalog.Default(),
		Site: fed.ids.Site(), PersonKey: fed.ids.Key("federation person"), CaptionsInChat: dialect.Agents.TranscriptionChat,
		Host: fed.allRooms, Local: fed.local, Media: fed.engine, Keep: fed.storePeerings, Log: fed.log.With("dialect", federation),
	})
	if err != nil {
		return err
	}
	fed.running.Store(f)
	fed.log.Info("LiveKit federation started", "servers", strings.Join(fed.Servers(), ", "))
	return nil
}

func (fed *federator) stop(context.Context) error {
	fed.mu.Lock()
	defer fed.mu.Unlock()
	fed.closeRunning()
	return nil
}

// closeRunning makes imported participants leave the local rooms, and puppets leave the LiveKit rooms.
func (fed *federator) closeRunning() {
	if f := fed.running.Swap(nil); f != nil {
		f.Close()
	}
}

// storePeerings stores the peerings that an operator has set for a stored or configured room. The peerings of
// other rooms end with the room.
func (fed *federator) storePeerings(ctx context.Context, room bridge.RoomID, agreed string) error {
	_, err := fed.db.Rooms().Change(ctx, room, func(r *persist.StoredRoom) error {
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
	if fed.isConfigured(room) {
		return fed.db.Agree(ctx, room, agreed)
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
func (fed *federator) nodeID() bridge.NodeID {
	if fed.node != nil {
		return fed.node.Gossip.Self().ID
	}
	name, _ := os.Hostname() // the random suffix is unique without a host name
	name, _, _ = strings.Cut(name, ".")
	return bridge.NodeID(cmp.Or(fed.cfg.Cluster.Node, name, "node") + "-" + rand.Text()[:8])
}

// feeds reports whether a publication comes from a LiveKit server, and so cannot be relayed from another
// node.
func (fed *federator) feeds(room bridge.RoomID, id bridge.PublicationID) bool {
	f := fed.running.Load()
	return f != nil && f.Feeds(room, id)
}

// Servers implements admin.Peerings.
func (fed *federator) Servers() (names []string) {
	for _, one := range fed.currentConfig().LiveKit {
		names = append(names, one.Name)
	}
	return names
}

// All implements admin.Peerings.
func (fed *federator) All(ctx context.Context) ([]admin.Peering, []admin.Unanswered) {
	all := fed.Local()
	if fed.node == nil {
		return all, nil
	}
	reports := fed.node.SurveyReports(ctx, peeringsTopic)
	for _, report := range reports {
		if report.Absence != 0 {
			continue
		}
		var theirs []admin.Peering
		if err := json.Unmarshal(report.Response, &theirs); err != nil {
			fed.log.Warn("could not decode the peerings reported by another node", "remote_node", string(report.ID), "err", err)
			continue
		}
		all = append(all, theirs...)
	}
	return all, listUnanswered(reports)
}

// peeringsTopic is the report topic under which nodes exchange []admin.Peering as JSON.
const peeringsTopic = "peerings"

// report responds to a report request from another node.
func (fed *federator) report(topic string) ([]byte, error) {
	if topic != peeringsTopic {
		service, _, _ := strings.Cut(topic, " ") // the rest is a request, which may contain secrets
		return nil, bridge.Errorf(bridge.NotSupported, "unknown report topic %q", service)
	}
	return json.Marshal(append([]admin.Peering{}, fed.Local()...))
}

// Local implements admin.Peerings.
func (fed *federator) Local() (all []admin.Peering) {
	f := fed.running.Load()
	if f == nil {
		return nil
	}
	var node string
	if fed.node != nil {
		node = fed.node.Gossip.Self().Name
	}
	for _, one := range f.Peerings() {
		all = append(all, admin.Peering{
			Room: string(one.Room), Server: one.Server, Theirs: one.Theirs, Origin: string(one.Origin), Node: node,
			State: one.State.String(), Roster: one.Roster, Since: one.Since, Error: one.Error,
			In: one.In, Out: one.Out, Puppets: one.Puppets, Views: one.Views, BytesIn: one.BytesIn, BytesOut: one.BytesOut,
			LossIn: one.LossIn, LossOut: one.LossOut, BudgetIn: one.BudgetIn, BudgetOut: one.BudgetOut,
		})
	}
	return all
}

// unavailableError returns the reason why the federation is not running.
func (fed *federator) unavailableError() error {
	if len(fed.currentConfig().LiveKit) == 0 {
		return admin.ErrNoFederation()
	}
	return bridge.Errorf(bridge.Unavailable, "starting")
}

// Peer implements admin.Peerings.
func (fed *federator) Peer(ctx context.Context, room bridge.RoomID, server, theirs string) error {
	f := fed.running.Load()
	if f == nil {
		return fed.unavailableError()
	}
	return f.Peer(ctx, room, server, theirs)
}

// Unpeer implements admin.Peerings.
func (fed *federator) Unpeer(ctx context.Context, room bridge.RoomID, server string) error {
	f := fed.running.Load()
	if f == nil {
		return fed.unavailableError()
	}
	return f.Unpeer(ctx, room, server)
}

// federationStats holds the federation's statistics and the number of peerings in each state.
type federationStats struct {
	livekit.Stats
	states map[livekit.State]int
}

// stats returns the statistics of the running federation, or false if there is none.
func (fed *federator) stats() (federationStats, bool) {
	f := fed.running.Load()
	if f == nil {
		return federationStats{}, false
	}
	out := federationStats{Stats: f.Stats(), states: map[livekit.State]int{}}
	for _, one := range f.Peerings() {
		out.states[one.State]++
	}
	return out, true
}
