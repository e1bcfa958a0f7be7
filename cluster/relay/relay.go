package relay

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/media"
)

// Settings configures the media relays between the nodes of a cluster.
type Settings struct {
	// Local addresses to offer to other nodes for media, as networks (10.0.0.0/8) or single addresses. Empty: all
	// addresses.
	Networks []string
	// Maximum number of audio tracks per room to receive from other nodes. A node whose media.max_speakers is no
	// higher sends its loudest microphones. From other nodes the most recent speakers are requested, which cuts off
	// their first syllable. 0: no limit.
	MaxSpeakers int
}

// DefaultSettings returns the default settings.
func DefaultSettings() Settings { return Settings{MaxSpeakers: 8} }

// Check validates the settings.
func (s Settings) Check() error {
	if s.MaxSpeakers < 0 {
		return bridge.Errorf(bridge.BadRequest, "max_speakers: must not be negative, got %d", s.MaxSpeakers)
	}
	_, err := s.networks()
	return err
}

// allows reports whether MaxSpeakers is met by a node that itself selects n voices; 0 means that it sends all.
func (s Settings) allows(n int) bool { return n > 0 && n <= s.MaxSpeakers }

func (s Settings) networks() (all []netip.Prefix, err error) {
	for _, text := range s.Networks {
		n, err := netip.ParsePrefix(text)
		if addr, one := netip.ParseAddr(text); one == nil {
			n, err = netip.PrefixFrom(addr, addr.BitLen()), nil
		}
		if err != nil {
			return nil, bridge.Errorf(bridge.BadRequest, "networks: %q is neither a network nor an address", text)
		}
		all = append(all, n.Masked())
	}
	return all, nil
}

// Cluster is the part of cluster.Host that relays use.
type Cluster interface {
	Self() bridge.NodeID
	Usable(id bridge.NodeID) bool
	Detoured(id bridge.NodeID) bool
	Ask(ctx context.Context, id bridge.NodeID, question any) (any, error)
	Open(ctx context.Context, id bridge.NodeID) (*link.Stream, error)
	Place(ctx context.Context, q link.Place) (link.Placed, error)
	Relay(h link.Handler)
}

// Media is the part of media.Engine that relays use.
type Media interface {
	NewRelay(ctx context.Context, cfg media.RelayConfig) (*media.Relay, error)
	Availability(id bridge.PublicationID) media.Availability
	Demands() map[bridge.PublicationID]media.Demand
	DemandChanged() <-chan struct{}
}

// Config configures Relays.
type Config struct {
	Settings
	Cluster Cluster
	Media   Media
	// Elsewhere reports whether a publication comes from an external server, from which each node receives it
	// directly. It may be nil.
	Elsewhere func(room bridge.RoomID, id bridge.PublicationID) bool
	// Connected is called after each attempt to connect to a node, successful or not. It may be nil.
	Connected func(peer bridge.NodeID, began time.Time, err error)
	Log       *slog.Logger // default: none
}

// Timeouts and intervals of relays.
const (
	lingerTime          = 2 * time.Second  // a layer continues this long without demand, because subscribers switch often
	idleTime            = 30 * time.Second // a lane without requests closes after this
	lostTime            = 5 * time.Second  // tracks continue this long after the request stream or the node's access is lost
	unreachableTime     = 10 * time.Second // a lane to an unreachable node closes after this, even if media still flows
	openTime            = 5 * time.Second  // to open a lane
	probeInterval       = 10 * time.Second // between tests of the direct path while a lane is tunneled
	minWait             = 200 * time.Millisecond
	maxWait             = 5 * time.Second
	restFactor          = 4                      // the loop sleeps this many times its run time, so it uses at most a fifth of a core
	reconcileInterval   = 200 * time.Millisecond // interval of reconciliation without a trigger
	idleInterval        = 2 * time.Second        // the same without any demand or lane
	accessCheckInterval = 5 * time.Second        // interval at which a node's access to a room is checked again
)

// Relays manages the media relays of one node.
type Relays struct {
	cfg      Config
	log      *slog.Logger
	networks []netip.Prefix
	ctx      context.Context
	stop     context.CancelFunc
	tasks    sync.WaitGroup
	wake     chan struct{} // triggers reconciliation; capacity 1
	count    counts

	// Owned by the loop.
	origins *origins
	spoke   map[bridge.PublicationID]time.Time // when each publication last had an active speaker

	mu      sync.Mutex
	lanes   map[bridge.NodeID]*lane
	pullers map[bridge.NodeID]*puller
	blocked map[bridge.NodeID]bool // nodes to which the last attempt over UDP failed
	past    Counts                 // totals of closed relays
	counted map[*media.Relay]bool  // open relays, including those whose lane has already ended
}

// counts holds the lane and track counters.
type counts struct {
	opened, lost, failed, refused atomic.Uint64
	pulled, dropped               atomic.Uint64
}

// Start starts relaying. Call Close before closing the engine and the cluster node.
func Start(cfg Config) (*Relays, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	r := &Relays{
		cfg: cfg, log: cfg.Log, wake: make(chan struct{}, 1), spoke: map[bridge.PublicationID]time.Time{},
		lanes: map[bridge.NodeID]*lane{}, pullers: map[bridge.NodeID]*puller{}, counted: map[*media.Relay]bool{},
		blocked: map[bridge.NodeID]bool{},
	}
	if r.log == nil {
		r.log = slog.New(slog.DiscardHandler)
	}
	r.networks, _ = cfg.networks() // validated by Check
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.origins = newOrigins(r)
	cfg.Cluster.Relay(r)
	r.tasks.Go(r.run)
	return r, nil
}

// Close notifies the other nodes and closes all relays and their tracks.
func (r *Relays) Close() {
	r.mu.Lock()
	lanes := slices.Collect(maps.Values(r.lanes))
	r.mu.Unlock()
	var all sync.WaitGroup
	for _, l := range lanes {
		all.Go(func() { r.sendBye(l) })
	}
	all.Wait()
	r.mu.Lock()
	r.stop() // prevents new lanes and goroutines
	lanes = slices.Collect(maps.Values(r.lanes))
	r.mu.Unlock()
	for _, l := range lanes {
		all.Go(func() { r.closeLane(l) })
	}
	all.Wait()
	r.tasks.Wait()
}

// spawn runs f in a goroutine, unless Relays is closing.
func (r *Relays) spawn(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil {
		r.tasks.Go(f)
	}
}

// run reconciles whenever the demand may have changed.
func (r *Relays) run() {
	ticker := time.NewTicker(reconcileInterval)
	defer ticker.Stop()
	wished := r.cfg.Media.DemandChanged()
	for triggered := true; ; {
		began := time.Now()
		if busy := r.reconcile(began); busy || triggered {
			ticker.Reset(reconcileInterval)
			bridge.Sleep(r.ctx, restFactor*time.Since(began))
		} else {
			ticker.Reset(idleInterval)
		}
		triggered = true
		select {
		case <-wished:
		case <-r.wake:
		case <-ticker.C:
			triggered = false
		case <-r.ctx.Done():
			return
		}
	}
}

// reconcile assigns the demand to the origin nodes' pullers. It reports whether there is any demand or lane.
func (r *Relays) reconcile(now time.Time) (busy bool) {
	wishes := r.cfg.Media.Demands()
	at := r.origins.find(wishes, now)
	loud := r.loudest(wishes, now)
	per := map[bridge.NodeID]map[bridge.PublicationID]want{}
	for id, w := range wishes {
		node, known := at[id]
		if !known {
			continue
		}
		if per[node] == nil {
			per[node] = map[bridge.PublicationID]want{}
		}
		per[node][id] = want{Demand: w, loud: loud[id]}
	}
	r.mu.Lock()
	for node := range per {
		if r.pullers[node] == nil {
			p := newPuller(r, node)
			r.pullers[node] = p
			r.tasks.Go(p.run)
		}
	}
	for node, p := range r.pullers {
		p.setWants(per[node])
	}
	busy = len(wishes)+len(r.pullers)+len(r.lanes) > 0
	r.mu.Unlock()
	r.closeStaleLanes(now)
	return busy
}

// nudge triggers reconciliation.
func (r *Relays) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}
