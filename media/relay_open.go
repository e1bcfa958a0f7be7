package media

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/pion/ice/v4"

	"dragoman/bridge"
	"dragoman/media/internal/transport"
	"dragoman/media/port"
)

func newRelay(e *shared, cfg RelayConfig, onClose func(*Relay)) (*Relay, error) {
	r := newRelayFlows(e, e.port.Loops())
	r.cfg, r.log, r.onClose = cfg, e.log.With("relay", cfg.Peer), onClose
	identity, err := transport.NewIdentity()
	if err != nil {
		return nil, err
	}
	agent, _, err := e.agentOptions(r.flow.link, false)
	if err != nil {
		return nil, err
	}
	r.transport, err = transport.New(transport.Config{
		Link: r.flow.link, Identity: identity, Log: pionLog{log: r.log}, MaxSSRCs: maxRelayed,
		OnState: func() { r.log.Debug("relay state changed", "state", stateNames[states[r.transport.State()]]) },
		Agent:   append(append(agent, ice.WithIPFilter(r.allowsIP)), relayTimeouts()...),
	})
	if err != nil {
		return nil, err
	}
	if err := r.gather(identity); err != nil {
		r.transport.Close()
		return nil, err
	}
	return r, nil
}

// newRelayFlows returns a relay without a transport.
func newRelayFlows(e *shared, shards int) *Relay {
	r := &Relay{
		engine: e, closeDone: make(chan struct{}),
		feeds: map[bridge.PublicationID]*feed{}, receiving: map[uint32]*receivedLayer{}, sending: map[uint32]*sentLayer{},
	}
	e.initServerFlow(&r.flow, r)
	r.flow.relay = r
	r.flow.openLink(e.port)
	for range shards {
		f := new(flow)
		e.initServerFlow(f, relayShard{r})
		f.relay = r
		f.receives.Store(true) // heartbeats
		r.reroute(f)
		f.openLink(e.port)
		r.flow.link.AddShard(f.link)
		r.shards = append(r.shards, f)
	}
	return r
}

// allowsIP reports whether a local address may be used for relays.
func (r *Relay) allowsIP(ip net.IP) bool {
	addr, ok := netip.AddrFromSlice(ip)
	return ok && (len(r.cfg.Networks) == 0 || slices.ContainsFunc(r.cfg.Networks, func(n netip.Prefix) bool {
		return n.Contains(addr.Unmap())
	}))
}

// gather collects the local RelayParams.
func (r *Relay) gather(identity *transport.Identity) error {
	local, err := r.transport.Local()
	if err != nil {
		return err
	}
	if len(local.Candidates) == 0 {
		return bridge.Errorf(bridge.Unavailable, "cannot open a relay: no local address is in the allowed networks")
	}
	r.local = RelayParams{Ufrag: local.Ufrag, Password: bridge.Secret(local.Password), Fingerprint: hex.EncodeToString(identity.Fingerprint.Sum)}
	r.local.Shards = len(r.shards)
	for _, text := range local.Candidates {
		for _, candidate := range append([]string{text}, advertised(text, r.engine.advertise.current())...) {
			if !slices.Contains(r.local.Candidates, candidate) {
				r.local.Candidates = append(r.local.Candidates, candidate)
			}
		}
	}
	return nil
}

// Connect connects to the other end. It returns when media can flow in both directions.
func (r *Relay) Connect(ctx context.Context, theirs RelayParams) error {
	for _, text := range theirs.Candidates {
		if err := r.transport.AddCandidate(text, theirs.Ufrag); err != nil {
			return bridge.Errorf(bridge.BadRequest, "invalid ICE candidate %q", text)
		}
	}
	if theirs.Shards > 0 && theirs.Shards <= port.LoopsMost {
		r.meter.Store(newRelayMeter(r.flow.link, theirs.Shards))
	}
	err := r.transport.Start(transport.Remote{
		Ufrag: theirs.Ufrag, Password: string(theirs.Password), Fingerprint: transport.ParseFingerprint("sha-256 " + theirs.Fingerprint),
		Controlling: r.cfg.Controlling, DTLSClient: r.cfg.Controlling,
	})
	if err == nil {
		err = r.transport.Wait(ctx)
	}
	if errors.Is(err, transport.ErrFingerprint) {
		return bridge.Errorf(bridge.Unauthenticated, "the other node's certificate does not match its fingerprint")
	}
	if err != nil {
		return fmt.Errorf("connect the relay: %w", err)
	}
	r.setConnected(true)
	r.log.Info("relay connected")
	return nil
}

func (r *Relay) setConnected(up bool) {
	r.flow.connected.Store(up)
	for _, f := range r.shards {
		f.connected.Store(up)
	}
}

// Close closes the relay and all its tracks. It is idempotent.
func (r *Relay) Close() error {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		<-r.closeDone
		return nil
	}
	r.closed = true
	r.mu.Unlock()
	r.release()
	r.setConnected(false)
	r.transport.Close()
	r.flow.close()
	for _, f := range r.shards {
		f.close()
	}
	r.onClose(r)
	close(r.closeDone)
	return nil
}

// release removes all incoming and outgoing tracks.
func (r *Relay) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range r.feeds {
		r.unwatch(id)
	}
	for ssrc := range r.sending {
		r.stopSending(ssrc)
	}
}

// relayTimeouts makes an ICE agent detect a lost node within seconds.
func relayTimeouts() []ice.AgentOption {
	return []ice.AgentOption{
		ice.WithDisconnectedTimeout(relayFrozen), ice.WithFailedTimeout(relayLost), ice.WithKeepaliveInterval(relayKeepalive),
		ice.WithMaxBindingRequests(checksWithin(relayFrozen + relayLost)),
	}
}
