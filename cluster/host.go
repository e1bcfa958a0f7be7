package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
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

// Members provides cluster membership to a Host. membership.Gossip implements it.
type Members interface {
	// Self returns this node.
	Self() membership.Node
	// View returns the current list of nodes.
	View() *membership.View
	// Drain announces to the other nodes whether this node is draining.
	Drain(on bool)
	// SetLinks announces how many other nodes this node reaches.
	SetLinks(count int)
}

// Config configures a Host.
type Config struct {
	Local     *bridge.Local // the rooms and sessions of this process
	Members   Members
	Discovery *Discovery     // if it is set, the node is unready until WatchRegistry finds that it has joined
	Listener  net.Listener   // accepts links from other nodes
	Identity  *link.Identity // nil disables TLS; use that on loopback only
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	Beat      time.Duration // heartbeat interval of links; default 1 s; see link.Config
	// Asked is called when another node asks this one to start or cancel a drain. It must not wait for the drain
	// to finish. If it is nil, such requests are refused.
	Asked func(drain bool)
	// Report returns this node's status on a topic for another node; see Host.Reports. It returns NotSupported for
	// an unknown topic. If it is nil, no topic is supported.
	Report func(ctx context.Context, topic string) ([]byte, error)
	// StreamReport is Report for output that continues until ctx ends; see Host.StreamReport. It may be nil.
	StreamReport func(ctx context.Context, topic string, to io.Writer) error
	Log          *slog.Logger // default: none
}

// Stats holds the counters of a Host.
type Stats struct {
	Links   link.Stats
	Owned   int    // rooms that run on this node
	Remote  int    // rooms on other nodes in which this node has clients
	Guests  int    // streams from other nodes to rooms on this node
	Homes   int    // rooms for which this node is the home node
	Reborn  uint64 // rooms reopened on this node after a failover or handover
	Yielded uint64 // rooms that were handed over
	Lagged  uint64 // streams closed because the other node read too slowly
}

// Host implements bridge.Host for all rooms of a cluster. Local and remote rooms behave the same.
type Host struct {
	registry    atomic.Pointer[registryState] // see WatchRegistry
	unfit       atomic.Bool                   // see SetUnfit
	withdrawing sync.Mutex                    // orders the calls of announceWithdrawal

	cfg       Config
	self      bridge.NodeID
	log       *slog.Logger
	local     *bridge.Local
	mesh      *link.Mesh
	dir       *placement.Directory
	clock     placement.Clock
	handlers  map[reflect.Type]requestHandler
	news      chan struct{} // signals that a room needs announcing; capacity 1
	leaving   chan struct{} // held while Evacuate runs; capacity 1
	roomLocks roomLocks
	hangs     hangDetector
	ctx       context.Context
	stop      context.CancelFunc
	tasks     sync.WaitGroup
	calls     atomic.Uint64 // last call number; never reused, or a cached response would match a new call
	reopened  atomic.Uint64
	yielded   atomic.Uint64
	lagged    atomic.Uint64
	keyIDs    atomic.Pointer[[]string]     // IDs of the gossip keys; set by Start
	relays    atomic.Pointer[link.Handler] // nil if relays are not enabled

	mu          sync.Mutex
	draining    bool
	rooms       map[bridge.RoomID]*roomProxy // rooms in which this node has clients
	owned       map[bridge.RoomID]ownedRoom  // rooms that run here, or are about to
	moved       map[bridge.RoomID]movedRoom  // rooms that were handed over
	paused      map[bridge.RoomID]time.Time  // for reopened rooms, the time until which commands wait
	edges       map[*edgeStream]struct{}
	replyCaches map[replyCacheKey]*replyCache
}

// ownedRoom records a local room and the home node to which it was announced.
type ownedRoom struct {
	epoch       uint64
	announcedTo bridge.NodeID
	since       time.Time
}

// movedRoom records the destination of a handover.
type movedRoom struct {
	to  link.Holding
	was uint64 // the room's epoch on this node
	at  time.Time
}

var (
	_ bridge.Host     = (*Host)(nil)
	_ bridge.Admitter = (*Host)(nil)
)

// usableNodes returns the reachable nodes, sorted by ID. If place is true, it returns only nodes that accept new
// rooms.
func (h *Host) usableNodes(place bool) (nodes []membership.Node) {
	for _, n := range h.cfg.Members.View().Nodes {
		if n.ID == h.self {
			n = h.cfg.Members.Self()
		}
		eligible := !place || n.State == membership.Up
		if n.Compatible() && h.mesh.Usable(n.ID) && eligible {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// request sends a request to a node, which may be this one, and returns the response.
func (h *Host) request(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	if id == h.self {
		return h.handleRequest(ctx, h.self, question)
	}
	return h.mesh.Ask(ctx, id, question)
}

// locate asks a room's home node for the room's current or designated owner.
func (h *Host) locate(ctx context.Context, room bridge.RoomID, create bool) (link.Located, error) {
	for begun := time.Now(); ; {
		err := bridge.Error{Code: bridge.Unavailable, Msg: "no cluster node is accepting new rooms"}
		home, ok := placement.Home(room, h.usableNodes(true))
		if !ok && !create {
			home, ok = placement.Home(room, h.usableNodes(false))
		}
		if ok {
			inner, cancel := context.WithTimeout(ctx, 2*requestTimeout)
			answer, failed := h.request(inner, home.ID, link.Locate{Room: room, Make: create})
			cancel()
			found, is := answer.(link.Located)
			if failed == nil && is {
				h.clock.Observe(found.Epoch)
				return found, nil
			}
			// NotFound is unreliable just after a link broke: the owner may be behind that link.
			redialing := max(time.Since(h.mesh.LastLoss()), time.Since(begun)) < redialTime
			if code := bridge.CodeOf(failed); code != bridge.Unavailable && (code != bridge.NotFound || !redialing) {
				return link.Located{}, cmp.Or[error](failed, bridge.Errorf(bridge.Internal, "unexpected response from the room's home node"))
			}
			err.Err = failed
		}
		bridge.Sleep(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return link.Located{}, &err
		}
	}
}

// isHomeOf reports whether this node is a room's home. Breakout groups use such rooms, so that opening them needs no
// other node.
func (h *Host) isHomeOf(room bridge.RoomID) bool {
	home, ok := placement.Home(room, h.usableNodes(true))
	return !ok || home.ID == h.self
}

// Create creates a room on the node that its home node chooses. It returns Exists if the ID is in use.
func (h *Host) Create(ctx context.Context, s bridge.Spec) error {
	id, err := bridge.Normalize(string(s.ID))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	at, err := h.locate(ctx, id, true)
	if err != nil {
		return err
	}
	_, err = h.request(ctx, at.Owner, link.Create{Spec: s, Epoch: at.Epoch})
	return err
}

// Lookup returns the public information about a room, or NotFound.
func (h *Host) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	at, err := h.locate(ctx, id, false)
	if err != nil {
		return bridge.Info{}, err
	}
	found, err := h.lookUpAt(ctx, at, link.LookUp{Room: id})
	return found.Info, err
}

// List returns the listed rooms of all reachable nodes, sorted by ID.
func (h *Host) List(ctx context.Context) ([]bridge.Info, error) {
	list := []bridge.Info{}
	for _, rooms := range h.RoomsByNode(ctx) {
		list = append(list, rooms...)
	}
	slices.SortFunc(list, func(a, b bridge.Info) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return slices.CompactFunc(list, func(a, b bridge.Info) bool { return a.ID == b.ID }), nil
}

// RoomsByNode returns the listed rooms of each reachable node, sorted by ID.
func (h *Host) RoomsByNode(ctx context.Context) map[bridge.NodeID][]bridge.Info {
	where := map[bridge.NodeID][]bridge.Info{}
	q := link.ListRooms{MaxBytes: listPageBytes}
	for id, listed := range requestAll[link.Listed](ctx, h, h.usableNodes(false), q) {
		rooms, err := h.completeList(ctx, id, q, listed)
		if err != nil {
			h.log.Warn("the room list of a cluster node is incomplete", "remote_node", string(id), "err", err)
		}
		where[id] = rooms
	}
	return where
}

// listPageBytes is the size of one page of a node's room list. With the rooms' metadata, the whole list can exceed
// link.MaxMessage.
const listPageBytes = 4 << 20

// completeList returns the rooms of a node's first page and of the pages that follow it.
func (h *Host) completeList(ctx context.Context, node bridge.NodeID, q link.ListRooms, page link.Listed) ([]bridge.Info, error) {
	rooms := page.Rooms
	for page.More && len(page.Rooms) > 0 {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		q.After = rooms[len(rooms)-1].ID
		answer, err := h.request(ctx, node, q)
		cancel()
		if err != nil {
			return rooms, err
		}
		page, _ = answer.(link.Listed)
		rooms = append(rooms, page.Rooms...)
	}
	return rooms, nil
}

// Reports returns the result of Config.Report for a topic from each other node that responds.
func (h *Host) Reports(ctx context.Context, topic string) map[bridge.NodeID][]byte {
	others := slices.DeleteFunc(h.usableNodes(false), func(n membership.Node) bool { return n.ID == h.self })
	reports := map[bridge.NodeID][]byte{}
	for id, one := range requestAll[link.Reported](ctx, h, others, link.Report{Topic: topic}) {
		reports[id] = one.Data
	}
	return reports
}

// ReportOf returns the result of Config.Report for a topic from one node.
func (h *Host) ReportOf(ctx context.Context, node bridge.NodeID, topic string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	answer, err := h.request(ctx, node, link.Report{Topic: topic})
	reported, _ := answer.(link.Reported)
	return reported.Data, err
}

// requestAll sends a request to several nodes concurrently and returns the successful responses that arrive in
// time.
func requestAll[T any](ctx context.Context, h *Host, nodes []membership.Node, question any) map[bridge.NodeID]T {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex
	answers := map[bridge.NodeID]T{}
	for _, n := range nodes {
		all.Go(func() {
			answer, err := h.request(ctx, n.ID, question)
			response, ok := answer.(T)
			if bridge.CodeOf(err) == bridge.NotSupported { // see Config.Report
				return
			}
			if err != nil || !ok {
				h.log.Warn("request to a cluster node failed", "remote_node", string(n.ID), "question", fmt.Sprintf("%T", question), "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[n.ID] = response
		})
	}
	all.Wait()
	return answers
}

// AskDrain asks a node to start or cancel a drain. It returns NotFound if no reachable node has that name or ID.
func (h *Host) AskDrain(ctx context.Context, node string, on bool) error {
	for _, n := range h.usableNodes(false) {
		if n.Name == node || string(n.ID) == node {
			_, err := h.request(ctx, n.ID, link.Drain{On: on})
			return err
		}
	}
	return bridge.Errorf(bridge.NotFound, "no reachable node is named %q", node)
}

// HasOtherNodes reports whether another node accepts clients.
func (h *Host) HasOtherNodes() bool {
	return slices.ContainsFunc(h.usableNodes(true), func(n membership.Node) bool { return n.ID != h.self })
}

// OtherNodes returns the other nodes to which this one has a working link.
func (h *Host) OtherNodes() (ids []bridge.NodeID) {
	for _, n := range h.usableNodes(false) {
		if n.ID != h.self {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (h *Host) isDraining() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.draining || h.registry.Load().withdrawn
}

// A requestHandler handles one type of request.
type requestHandler func(h *Host, ctx context.Context, from bridge.NodeID, question any) (any, error)

// handleRequest dispatches a request from a node to its handler.
func (h *Host) handleRequest(ctx context.Context, from bridge.NodeID, question any) (any, error) {
	answer, ok := h.handlers[reflect.TypeOf(question)]
	if !ok {
		return nil, bridge.Errorf(bridge.NotSupported, "this node does not support the request type")
	}
	return answer(h, ctx, from, question)
}

// Self returns the ID of this node.
func (h *Host) Self() bridge.NodeID { return h.self }

// Usable reports whether a node is reachable.
func (h *Host) Usable(id bridge.NodeID) bool { return h.mesh.Usable(id) }
