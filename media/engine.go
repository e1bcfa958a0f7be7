package media

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/hugepages"
)

// Engine is the SFU of one node. It implements bridge.Media.
type Engine struct {
	shared
	quit       chan struct{}
	registered chan struct{} // wakes the ticker
	wg         sync.WaitGroup

	// Copy-on-write lists for the ticker. They are replaced with mu held.
	snapshot atomic.Pointer[[]*flow]
	outlets  atomic.Pointer[[]*Outlet]

	mu     sync.Mutex // guards the fields below
	closed bool
	peers  map[*peer]bool
	plains map[*plainPeer]bool
	relays map[*Relay]bool
	inlets map[*Inlet]bool
	past   Stats // counters of closed peers, inlets and outlets
}

// New opens the sockets and starts an engine.
func New(cfg Config) (*Engine, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.MaxBitrate == 0 {
		cfg.MaxBitrate = Default().MaxBitrate
	}
	e := &Engine{
		shared: shared{
			timebase: timebase{time.Now()}, cfg: cfg, log: cfg.Log,
			blank: forward.Black(160, 90), pubs: registry{maxSpeakers: cfg.MaxSpeakers},
		},
		quit: make(chan struct{}), registered: make(chan struct{}, 1), peers: map[*peer]bool{}, plains: map[*plainPeer]bool{},
		relays: map[*Relay]bool{}, inlets: map[*Inlet]bool{},
	}
	if e.log == nil {
		e.log = slog.New(slog.DiscardHandler)
	}
	e.mixers = mixers{log: e.log, newOutlet: e.NewOutlet, spread: e.spreadMix, all: map[mixerKey]*roomMixer{}}
	e.hasReception = e.findReception
	e.snapshot.Store(&[]*flow{})
	e.outlets.Store(&[]*Outlet{})
	e.advertise = newAdvertiser(cfg, e.log)
	if err := e.SetAdvertise(context.Background(), cfg.Advertise); err != nil {
		return nil, err
	}
	if err := e.listen(); err != nil {
		return nil, err
	}
	udp, _ := e.Addrs()
	e.log.Info("media engine started", append(e.logAttrs(), "udp", udp.String(), "tcp", cfg.TCP)...)
	e.wg.Go(e.runTicker)
	e.wg.Go(func() { hugepages.Maintain(e.quit) })
	return e, nil
}

// NewPeer implements bridge.Media.
func (e *Engine) NewPeer(ctx context.Context, cfg bridge.PeerConfig) (bridge.Peer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if cfg.Plain != nil {
		return e.newPlainPeer(cfg)
	}
	p, err := newPeer(&e.shared, cfg, e.removePeer)
	if err != nil {
		return nil, err
	}
	if err := e.register(func() { e.peers[p] = true }, &p.flow); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	if err := ctx.Err(); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (e *Engine) newPlainPeer(cfg bridge.PeerConfig) (bridge.Peer, error) {
	p, err := newPlainPeer(&e.shared, cfg, e.removePlainPeer)
	if err != nil {
		return nil, err
	}
	if err := e.register(func() { e.plains[p] = true }, &p.flow); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (e *Engine) removePlainPeer(p *plainPeer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.plains, p)
	e.stopTicking(&p.flow)
	e.past.add(p.counts())
}

// stopTicking removes flows from the ticker's list. The lock is held.
func (e *Engine) stopTicking(flows ...*flow) {
	list := slices.DeleteFunc(slices.Clone(*e.snapshot.Load()), func(f *flow) bool { return slices.Contains(flows, f) })
	e.snapshot.Store(&list)
}

// register runs add with the lock held and adds flows to the ticker's list, unless the engine is closed.
func (e *Engine) register(add func(), flows ...*flow) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return bridge.Errorf(bridge.Unavailable, "the media engine is closed")
	}
	add()
	list := append(*e.snapshot.Load(), flows...) // readers of the shorter list do not see the new elements
	e.snapshot.Store(&list)
	select {
	case e.registered <- struct{}{}:
	default:
	}
	return nil
}

func (e *Engine) removePeer(p *peer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.peers[p] {
		delete(e.peers, p)
		e.stopTicking(&p.flow)
		e.past.add(p.flow.counts())
	}
}

// NewRelay opens the local end of a relay. It returns after gathering the local candidates.
func (e *Engine) NewRelay(ctx context.Context, cfg RelayConfig) (*Relay, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r, err := newRelay(&e.shared, cfg, e.removeRelay)
	if err != nil {
		return nil, err
	}
	if err := e.register(func() { e.relays[r] = true }, append([]*flow{&r.flow}, r.shards...)...); err != nil {
		r.transport.Close()
		return nil, err
	}
	return r, nil
}

func (e *Engine) removeRelay(r *Relay) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.relays, r)
	e.stopTicking(append([]*flow{&r.flow}, r.shards...)...)
}

// NewInlet opens an inlet that feeds a publication. key is called to request a key frame of a layer, at most twice
// a second per layer; it must not block or call the inlet.
//
// NewInlet returns Exists if a local client, a relay or another inlet feeds the publication. A client or relay
// that starts later takes the publication over with its first packet.
func (e *Engine) NewInlet(id bridge.PublicationID, key func(rid string)) (*Inlet, error) {
	in, err := newInlet(&e.shared, id, key, e.removeInlet)
	if err != nil {
		return nil, err
	}
	if err := e.register(func() { e.inlets[in] = true }, &in.flow); err != nil {
		e.pubs.release(in.feed.pub)
		return nil, err
	}
	in.start()
	return in, nil
}

func (e *Engine) removeInlet(in *Inlet) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.inlets, in)
	e.stopTicking(&in.flow)
	e.past.add(in.flow.counts())
}

// NewOutlet subscribes an outlet to a layer, which need not exist yet.
func (e *Engine) NewOutlet(cfg OutletConfig) (*Outlet, error) {
	o, err := newOutlet(&e.shared, cfg, e.removeOutlet)
	if err != nil {
		return nil, err
	}
	err = e.register(func() {
		all := append(slices.Clone(*e.outlets.Load()), o)
		e.outlets.Store(&all)
	})
	if err != nil {
		o.Close()
		return nil, err
	}
	e.demand.signal()
	return o, nil
}

func (e *Engine) removeOutlet(o *Outlet) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(*e.outlets.Load()), func(x *Outlet) bool { return x == o })
	e.outlets.Store(&all)
	e.past.addSent(o.down.Stats())
}

// Gate implements bridge.Media.
func (e *Engine) Gate(pub bridge.PublicationID, t bridge.Track, open bool) {
	if track := e.pubs.track(pub, t); track != nil {
		track.Gate(open, e.now())
	}
}

// Close closes all peers and the sockets, and returns when all of the engine's
// goroutines have ended.
func (e *Engine) Close() error {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		e.wg.Wait()
		return nil
	}
	e.closed = true
	peers := make([]bridge.Peer, 0, len(e.peers)+len(e.plains))
	for p := range e.plains {
		peers = append(peers, p)
	}
	for p := range e.peers {
		peers = append(peers, p)
	}
	relays := slices.Collect(maps.Keys(e.relays))
	inlets, outlets := slices.Collect(maps.Keys(e.inlets)), *e.outlets.Load()
	e.mu.Unlock()
	close(e.quit)
	for _, in := range inlets {
		in.Close()
	}
	for _, o := range outlets {
		o.Close()
	}
	var wg sync.WaitGroup
	for _, r := range relays {
		wg.Go(func() { _ = r.Close() })
	}
	for chunk := range slices.Chunk(peers, max(1, (len(peers)+closers-1)/closers)) {
		wg.Go(func() {
			for _, p := range chunk {
				_ = p.Close()
			}
		})
	}
	wg.Wait()
	err := e.port.Close()
	if e.tcpMux != nil {
		err = errors.Join(err, e.tcpMux.Close())
	}
	e.wg.Wait()
	return err
}

// closers is the number of peers that are closed concurrently.
const closers = 16
