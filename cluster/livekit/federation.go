package livekit

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/cluster/livekit/quiet"
	"dragoman/media"
)

// Config configures a Federation.
type Config struct {
	Servers   []Settings
	Cluster   string        // the cluster's name, by which nodes recognize the cluster's own puppets
	Node      bridge.NodeID // this node's ID, unique in the cluster
	Host      bridge.Host   // all rooms of the cluster
	Local     *bridge.Local // the rooms that run on this node
	Media     *media.Engine
	Site      string // distinguishes installations with the same Cluster; the same on all nodes. Default: Cluster
	PersonKey []byte // secret from which the pseudonyms of exported persons derive; the same on all nodes
	Dev       bool   // development mode; see Settings.OpenRooms
	// Keep stores a persistent room's admin API peerings as the Agreed attribute of its Spec. An empty string
	// deletes the attribute. If Keep is nil, the peerings end with the room.
	Keep func(ctx context.Context, room bridge.RoomID, agreed string) error
	Log  *slog.Logger // default: none

	Language       *catalog.Language // of the notices for clients of LiveKit's own server; default: English
	CaptionsInChat bool              // see bridge.Caption.InChat
}

// Local rooms and sessions are scanned at least every scanTime. A join triggers a scan, at most once per
// scanPause.
const (
	scanTime  = time.Second
	scanPause = 20 * time.Millisecond
)

// Federation connects local rooms with rooms on LiveKit servers.
type Federation struct {
	cfg     Config
	log     *slog.Logger
	count   counts
	servers []*server
	sites   sync.Map // Config.Site of each server that is a Dragoman, by name, from its latest connection
	ctx     context.Context
	stop    context.CancelFunc
	tasks   sync.WaitGroup // the scan and demand loops, rosters and puppets
	actors  sync.WaitGroup
	wake    chan struct{} // a participant has joined; capacity 1

	mu       sync.Mutex
	closing  bool
	rooms    map[bridge.RoomID]*room
	arrivals map[arrival]time.Time

	fedMu sync.RWMutex
	fed   map[bridge.RoomID]map[bridge.PublicationID]string // publications from LiveKit, and the server of each
}

// Start starts the federation. Call Close before closing the hosts and the media engine.
func Start(cfg Config) (*Federation, error) {
	cfg.Site = cmp.Or(cfg.Site, cfg.Cluster)
	f := &Federation{
		cfg: cfg, log: cfg.Log, wake: make(chan struct{}, 1),
		rooms: map[bridge.RoomID]*room{}, arrivals: map[arrival]time.Time{}, fed: map[bridge.RoomID]map[bridge.PublicationID]string{},
	}
	if f.log == nil {
		f.log = slog.New(slog.DiscardHandler)
	}
	if len(cfg.Servers) > 0 && (!validName(strings.ReplaceAll(cfg.Cluster, ".", "-")) || cfg.Node == "") {
		return nil, bridge.Errorf(bridge.BadRequest, "livekit: the cluster name must consist of letters, digits, dots, - and _, and the node ID must be set")
	}
	for i, s := range cfg.Servers {
		if err := s.Check(cfg.Dev); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(cfg.Servers[:i], func(o Settings) bool { return o.Name == s.Name }) {
			return nil, bridge.Errorf(bridge.BadRequest, "livekit: duplicate server name %q", s.Name)
		}
		remote := newServer(s, &f.count, f.log)
		remote.exporter = newExporter(cfg.Media)
		f.servers = append(f.servers, remote)
	}
	if len(f.servers) > 0 {
		quiet.SDK()
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	if len(f.servers) > 0 {
		f.tasks.Go(f.run)
		if cfg.Media != nil {
			f.tasks.Go(f.forwardDemands)
		}
	}
	return f, nil
}

// run scans the local rooms and sessions until the federation stops.
func (f *Federation) run() {
	tick := time.NewTicker(scanTime)
	defer tick.Stop()
	for {
		f.scan()
		if !bridge.Sleep(f.ctx, scanPause) {
			return
		}
		select {
		case <-f.wake:
		case <-tick.C:
		case <-f.ctx.Done():
			return
		}
	}
}

// forwardDemands passes the media engine's demands to the room actors whenever they may have changed.
func (f *Federation) forwardDemands() {
	tick := time.NewTicker(tickTime)
	defer tick.Stop()
	wished := f.cfg.Media.DemandChanged()
	for {
		select {
		case <-wished:
		case <-tick.C:
		case <-f.ctx.Done():
			return
		}
		rooms := map[bridge.RoomID]map[bridge.PublicationID]media.Demand{}
		for id, w := range f.cfg.Media.Demands() {
			if rooms[w.Room] == nil {
				rooms[w.Room] = map[bridge.PublicationID]media.Demand{}
			}
			rooms[w.Room][id] = w
		}
		f.mu.Lock()
		for id, r := range f.rooms {
			r.setDemands(rooms[id])
		}
		f.mu.Unlock()
	}
}

// scan starts an actor for each room that runs here or has clients here, and stops the other actors.
func (f *Federation) scan() {
	f.mu.Lock() // before the sessions are listed, or an outdated list would undo recordArrival
	defer f.mu.Unlock()
	if f.closing {
		return
	}
	runs := map[bridge.RoomID]bool{}
	for _, id := range f.cfg.Local.Rooms() {
		runs[id] = true
	}
	sits := map[bridge.RoomID]map[bridge.ParticipantID]bool{}
	for _, s := range f.cfg.Local.Sessions() {
		if sits[s.Room] == nil {
			sits[s.Room] = map[bridge.ParticipantID]bool{}
		}
		sits[s.Room][s.Self] = true
	}
	all := maps.Clone(runs)
	for id := range sits {
		all[id] = true
	}
	maps.DeleteFunc(f.arrivals, func(a arrival, _ time.Time) bool { return !sits[a.room][a.who] })
	for id, r := range f.rooms {
		if !all[id] {
			r.stop()
		}
	}
	for id := range all {
		f.ensureActor(id).set(runs[id], sits[id])
	}
}

// ensureActor returns a room's actor, and starts it if necessary. The caller holds f.mu.
func (f *Federation) ensureActor(id bridge.RoomID) *room {
	if f.rooms[id] == nil {
		r := newRoom(f, id)
		f.rooms[id] = r
		f.actors.Go(func() {
			r.run()
			f.forget(r)
		})
	}
	return f.rooms[id]
}

func (f *Federation) forget(r *room) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rooms[r.id] == r {
		delete(f.rooms, r.id)
	}
}

// setRemotePublications records which publications of a room come from LiveKit.
func (f *Federation) setRemotePublications(room bridge.RoomID, pubs map[bridge.PublicationID]string) {
	f.fedMu.Lock()
	defer f.fedMu.Unlock()
	if len(pubs) == 0 {
		delete(f.fed, room)
		return
	}
	f.fed[room] = pubs
}

// Feeds reports whether a publication comes from a LiveKit server, in which case it has no origin node.
func (f *Federation) Feeds(room bridge.RoomID, id bridge.PublicationID) bool {
	f.fedMu.RLock()
	defer f.fedMu.RUnlock()
	_, is := f.fed[room][id]
	return is
}

// Peerings returns the status of this node's peerings, sorted by room and server.
func (f *Federation) Peerings() []Peering {
	all := []Peering{}
	f.mu.Lock()
	rooms := slices.Collect(maps.Values(f.rooms))
	f.mu.Unlock()
	for _, r := range rooms {
		r.mu.Lock()
		all = append(all, r.views...)
		r.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b Peering) int { return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Server, b.Server)) })
	return all
}

// Stats returns the current counters.
func (f *Federation) Stats() Stats {
	s := f.count.stats()
	for _, p := range f.Peerings() {
		s.Peerings++
		s.Seated += p.In
		s.Puppets += p.Puppets
		s.Views += p.Views
		if p.Roster {
			s.Rosters++
		}
	}
	f.mu.Lock()
	s.Rooms = len(f.rooms)
	f.mu.Unlock()
	return s
}

// Peer peers a room with a room on a LiveKit server. If the remote name is empty, the server's room template
// applies. The peering is stored with the room. Peer returns NotFound if the room or the server is unknown.
func (f *Federation) Peer(ctx context.Context, room bridge.RoomID, server, remote string) error {
	if remote != "" && !validRemoteRoom(remote) {
		return bridge.Errorf(bridge.BadRequest, "invalid LiveKit room name: it must be UTF-8 of at most 256 bytes without control characters")
	}
	return f.updateOverrides(ctx, room, server, func(_ string, o overrides) (overrides, error) {
		o = o.with(server, remote)
		if len(o.Peers) > maxPeerings {
			return o, bridge.Errorf(bridge.TooMany, "a room can be peered with at most %d LiveKit rooms", maxPeerings)
		}
		return o, nil
	})
}

// Unpeer ends a peering for the lifetime of the room, even one that comes from a rule or the room's spec. It
// returns NotFound if there is no such peering.
func (f *Federation) Unpeer(ctx context.Context, room bridge.RoomID, server string) error {
	return f.updateOverrides(ctx, room, server, func(home string, o overrides) (overrides, error) {
		if _, there := peersOf(f.servers, room, home, o)[server]; !there {
			return o, bridge.Errorf(bridge.NotFound, "the room is not peered with %q", server)
		}
		_, again := peersOf(f.servers, room, home, o.forget(server))[server]
		return o.without(server, again), nil
	})
}

// updateOverrides changes a room's peering overrides, wherever the room runs.
func (f *Federation) updateOverrides(
	ctx context.Context, room bridge.RoomID, server string, change func(home string, o overrides) (overrides, error),
) error {
	if !slices.ContainsFunc(f.cfg.Servers, func(s Settings) bool { return s.Name == server }) {
		return bridge.Errorf(bridge.NotFound, "unknown LiveKit server %q", server)
	}
	for {
		var o overrides
		err := bridge.AsService(ctx, f.cfg.Host, room, dialect, func(s *bridge.Session) (err error) {
			was := bridge.Doc{}
			for _, d := range s.At.Docs {
				if d.Key == docKey {
					was = d
				}
			}
			if was.Version == 0 {
				was.Value = []byte(s.At.Room.Attrs[Agreed])
			}
			o, _ = decodeOverrides(was.Value)
			o, err = change(s.At.Room.Home, o)
			value := o.encode()
			if len(value) == 0 && s.At.Room.Attrs[Agreed] != "" {
				value = []byte("{}") // an empty value would delete the document, and the attribute would apply again
			}
			if err == nil && (len(value) > 0 || was.Version > 0) {
				err = s.Do(ctx, bridge.PutDoc{Key: docKey, Value: value, IfVersion: was.Version, Lifetime: bridge.ForRoom})
			}
			return err
		})
		if bridge.CodeOf(err) == bridge.Exists { // concurrent update; retry
			continue
		}
		if err == nil && f.cfg.Keep != nil {
			err = f.cfg.Keep(ctx, room, string(o.encode()))
		}
		return err
	}
}

// Close ends all peerings within a few seconds. LiveKit participants leave the local rooms first, then the puppets
// leave LiveKit.
func (f *Federation) Close() {
	f.mu.Lock()
	f.closing = true
	for _, r := range f.rooms {
		r.stop()
	}
	f.mu.Unlock()
	f.actors.Wait()
	f.stop()
	f.tasks.Wait()
	for _, s := range f.servers {
		s.http.CloseIdleConnections()
	}
}
