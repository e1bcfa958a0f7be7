package cluster

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/cluster/placement"
)

// Members is what a Host has to know of the cluster. Gossip is one.
type Members interface {
	// Self is this node.
	Self() membership.Node
	// View is the cluster as it is known now.
	View() *membership.View
	// Drain tells the others that this node takes nothing new, or does again.
	Drain(on bool)
}

// Config is what a Host is made of.
type Config struct {
	Local    *bridge.Local // the rooms and sessions of this process
	Members  Members
	Listener net.Listener   // where other nodes reach this one
	Identity *link.Identity // nil: no TLS, which is for loopback only
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Beat     time.Duration // between heartbeats of links; default 1 s: see link.Config
	// Asked is called when another node asks this one to make ready to go, or to take
	// that back. It does not wait for the end of it. nil: nobody may ask.
	Asked func(drain bool)
	// Report says how something of this node does, by topic, to nodes that ask: see
	// Host.Reports. NotSupported: there is no such topic. nil: there is none.
	Report func(ctx context.Context, topic string) ([]byte, error)
	Log    *slog.Logger // default: none
}

// Stats is what a Host has counted.
type Stats struct {
	Links   link.Stats
	Owned   int    // rooms that run here
	Remote  int    // rooms of other nodes in which this one has clients
	Guests  int    // streams of other nodes to rooms that run here
	Homes   int    // rooms whose owner this node tells others
	Reborn  uint64 // rooms that were opened anew here
	Yielded uint64 // rooms that were handed over
	Lagged  uint64 // streams of nodes that did not read fast enough
}

// Host is all the rooms of a cluster, as a bridge.Host: those that run here and those
// that run on other nodes look the same.
type Host struct {
	cfg       Config
	self      bridge.NodeID
	log       *slog.Logger
	local     *bridge.Local
	mesh      *link.Mesh
	dir       *placement.Directory
	clock     placement.Clock
	answers   map[reflect.Type]answerer
	news      chan struct{} // a room is new here; capacity 1
	leaving   chan struct{} // held by who hands rooms over; capacity 1
	roomLocks roomLocks
	ctx       context.Context
	stop      context.CancelFunc
	tasks     sync.WaitGroup
	calls     atomic.Uint64 // numbers of calls: none is used twice, or an old answer would be taken for the new one
	reborn    atomic.Uint64
	yielded   atomic.Uint64
	lagged    atomic.Uint64
	relays    atomic.Pointer[link.Handler] // nil: there are none

	mu       sync.Mutex
	draining bool
	rooms    map[bridge.RoomID]*presence // where this node has clients
	owned    map[bridge.RoomID]ownedRoom // that run here, or are about to
	past     map[bridge.RoomID]movedRoom // that ran here, and go on elsewhere
	paused   map[bridge.RoomID]time.Time // that were opened anew: when they take commands
	guests   map[*guests]struct{}
	replays  map[replayKey]*replay
}

// ownedRoom is a room of this node, and which home has been told.
type ownedRoom struct {
	epoch       uint64
	announcedTo bridge.NodeID
	since       time.Time
}

// movedRoom is where a room has gone.
type movedRoom struct {
	to  link.Holding
	was uint64 // the epoch that it had here
	at  time.Time
}

var (
	_ bridge.Host     = (*Host)(nil)
	_ bridge.Admitter = (*Host)(nil)
)

// nodes are those that answer; with place, that new rooms may be placed on. By ID.
func (h *Host) nodes(place bool) (nodes []membership.Node) {
	for _, n := range h.cfg.Members.View().Nodes {
		if n.ID == h.self {
			n = h.cfg.Members.Self()
		}
		if n.Compatible() && h.mesh.Usable(n.ID) && (!place || n.State == membership.Up) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// ask asks a node, which may be this one.
func (h *Host) ask(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	if id == h.self {
		return h.reply(ctx, h.self, question)
	}
	return h.mesh.Ask(ctx, id, question)
}

// locate finds out who owns a room, or is to own it, from its home.
func (h *Host) locate(ctx context.Context, room bridge.RoomID, create bool) (link.Located, error) {
	for begun := time.Now(); ; {
		err := bridge.Error{Code: bridge.Unavailable, Msg: "no node takes new rooms"}
		home, ok := placement.Home(room, h.nodes(true))
		if !ok && !create {
			home, ok = placement.Home(room, h.nodes(false))
		}
		if ok {
			inner, cancel := context.WithTimeout(ctx, 2*askTime)
			answer, failed := h.ask(inner, home.ID, link.Locate{Room: room, Make: create})
			cancel()
			found, is := answer.(link.Located)
			if failed == nil && is {
				h.clock.Observe(found.Epoch)
				return found, nil
			}
			// A room that nobody seems to have may be behind a link that has just broken.
			redialing := max(time.Since(h.mesh.LastLoss()), time.Since(begun)) < redialTime
			if code := bridge.CodeOf(failed); code != bridge.Unavailable && (code != bridge.NotFound || !redialing) {
				return link.Located{}, cmp.Or[error](failed, bridge.Errorf(bridge.Internal, "the home of the room does not answer what it was asked"))
			}
			err.Err = failed
		}
		pause(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return link.Located{}, &err
		}
	}
}

// Create makes a room where its home wants it. Exists: there is one of that id.
func (h *Host) Create(ctx context.Context, s bridge.Spec) error {
	id, err := bridge.Normalize(string(s.ID))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	at, err := h.locate(ctx, id, true)
	if err != nil {
		return err
	}
	_, err = h.ask(ctx, at.Owner, link.Create{Spec: s, Epoch: at.Epoch})
	return err
}

// Lookup tells what may be known of a room. NotFound: there is none.
func (h *Host) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	at, err := h.locate(ctx, id, false)
	if err != nil {
		return bridge.Info{}, err
	}
	answer, err := h.ask(ctx, at.Owner, link.LookUp{Room: id})
	found, _ := answer.(link.Found)
	return found.Info, err
}

// List tells of all rooms of all nodes that answer and that are not unlisted, by id.
func (h *Host) List(ctx context.Context) ([]bridge.Info, error) {
	list := []bridge.Info{}
	for _, rooms := range h.RoomsByNode(ctx) {
		list = append(list, rooms...)
	}
	slices.SortFunc(list, func(a, b bridge.Info) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return slices.CompactFunc(list, func(a, b bridge.Info) bool { return a.ID == b.ID }), nil
}

// RoomsByNode tells of the nodes that answer, and of the rooms of each that are not unlisted,
// by id.
func (h *Host) RoomsByNode(ctx context.Context) map[bridge.NodeID][]bridge.Info {
	where := map[bridge.NodeID][]bridge.Info{}
	for id, listed := range askAll[link.Listed](ctx, h, h.nodes(false), link.ListRooms{}) {
		where[id] = listed.Rooms
	}
	return where
}

// Reports asks the other nodes how something of theirs does, and returns what those say
// that answer: what their Config.Report has returned.
func (h *Host) Reports(ctx context.Context, topic string) map[bridge.NodeID][]byte {
	others := slices.DeleteFunc(h.nodes(false), func(n membership.Node) bool { return n.ID == h.self })
	told := map[bridge.NodeID][]byte{}
	for id, one := range askAll[link.Reported](ctx, h, others, link.Report{Topic: topic}) {
		told[id] = one.Data
	}
	return told
}

// askAll asks nodes the same at once, and returns the answers of those that give one in
// time.
func askAll[T any](ctx context.Context, h *Host, nodes []membership.Node, question any) map[bridge.NodeID]T {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex
	answers := map[bridge.NodeID]T{}
	for _, n := range nodes {
		all.Go(func() {
			answer, err := h.ask(ctx, n.ID, question)
			told, ok := answer.(T)
			if err != nil || !ok {
				h.log.Warn("a node does not answer", "peer", string(n.ID), "question", fmt.Sprintf("%T", question), "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[n.ID] = told
		})
	}
	all.Wait()
	return answers
}

// AskDrain asks a node to make ready to go, or to take that back. NotFound: no node of
// that name or id answers.
func (h *Host) AskDrain(ctx context.Context, node string, on bool) error {
	for _, n := range h.nodes(false) {
		if n.Name == node || string(n.ID) == node {
			_, err := h.ask(ctx, n.ID, link.Drain{On: on})
			return err
		}
	}
	return bridge.Errorf(bridge.NotFound, "no node %q answers", node)
}

// HasOtherNodes reports whether there is another node that takes clients.
func (h *Host) HasOtherNodes() bool {
	return slices.ContainsFunc(h.nodes(true), func(n membership.Node) bool { return n.ID != h.self })
}

func (h *Host) drains() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.draining
}

// An answerer answers one kind of question.
type answerer func(h *Host, ctx context.Context, from bridge.NodeID, question any) (any, error)

// reply answers a question of a node.
func (h *Host) reply(ctx context.Context, from bridge.NodeID, question any) (any, error) {
	answer, ok := h.answers[reflect.TypeOf(question)]
	if !ok {
		return nil, bridge.Errorf(bridge.NotSupported, "a node cannot be asked that")
	}
	return answer(h, ctx, from, question)
}

// Self is this node.
func (h *Host) Self() bridge.NodeID { return h.self }

// Usable reports whether a node answers.
func (h *Host) Usable(id bridge.NodeID) bool { return h.mesh.Usable(id) }
