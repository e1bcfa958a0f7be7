package media

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/pion/ice/v4"

	"dragoman/bridge"
)

func newRelay(ctx context.Context, e *shared, cfg RelayConfig, onClose func(*Relay)) (*Relay, error) {
	r := &Relay{
		e: e, cfg: cfg, log: e.log.With("relay", cfg.Peer), onClose: onClose,
		closeDone: make(chan struct{}), over: make(chan struct{}),
		feeds: map[bridge.PublicationID]*feed{}, receiving: map[uint32]*receivedLayer{}, sending: map[uint32]*sentLayer{},
	}
	r.end = sync.OnceFunc(func() { close(r.over) })
	e.initServerFlow(&r.flow, r)
	r.flow.openLink(e.port)
	var err error
	if r.keys, err = newRelayKeys(); err != nil {
		return nil, err
	}
	if r.ice, err = r.agent(); err != nil {
		return nil, fmt.Errorf("make an ICE agent: %w", err)
	}
	if err := r.gather(ctx); err != nil {
		return nil, errors.Join(err, r.ice.Close())
	}
	return r, nil
}

// agent makes the ICE agent, on the engine's port.
func (r *Relay) agent() (*ice.Agent, error) {
	network, err := r.e.network()
	if err != nil {
		return nil, err
	}
	opts := []ice.AgentOption{
		ice.WithNet(network), ice.WithLoggerFactory(pionLog{log: r.log}),
		ice.WithNetworkTypes([]ice.NetworkType{ice.NetworkTypeUDP4, ice.NetworkTypeUDP6}),
		ice.WithCandidateTypes([]ice.CandidateType{ice.CandidateTypeHost}),
		ice.WithMulticastDNSMode(ice.MulticastDNSModeDisabled), ice.WithDisableActiveTCP(),
		ice.WithHostAcceptanceMinWait(0), ice.WithPrflxAcceptanceMinWait(0),
		ice.WithDisconnectedTimeout(relayFrozen), ice.WithFailedTimeout(relayLost), ice.WithKeepaliveInterval(relayKeepalive),
		ice.WithMaxBindingRequests(checksWithin(relayFrozen + relayLost)),
		ice.WithIPFilter(r.allowsIP),
	}
	if r.e.port != nil {
		opts = append(opts, ice.WithUDPMux(r.e.port.Mux(r.flow.link)))
	} else {
		opts = append(opts, ice.WithUDPMux(r.e.udpMux))
	}
	if r.e.cfg.Loopback || r.e.onLoopback() {
		opts = append(opts, ice.WithIncludeLoopback())
	}
	agent, err := ice.NewAgentWithOptions(opts...)
	if err != nil {
		return nil, err
	}
	return agent, errors.Join(
		agent.OnConnectionStateChange(r.changed),
		agent.OnSelectedCandidatePairChange(func(_, to ice.Candidate) { r.choose(to) }),
	)
}

// allowsIP reports whether an address of this machine is one for relays.
func (r *Relay) allowsIP(ip net.IP) bool {
	addr, ok := netip.AddrFromSlice(ip)
	return ok && (len(r.cfg.Networks) == 0 || slices.ContainsFunc(r.cfg.Networks, func(n netip.Prefix) bool {
		return n.Contains(addr.Unmap())
	}))
}

// gather finds out what to tell the other end.
func (r *Relay) gather(ctx context.Context) error {
	done := make(chan struct{})
	end := sync.OnceFunc(func() { close(done) })
	if err := r.ice.OnCandidate(func(c ice.Candidate) {
		if c == nil {
			end()
		}
	}); err != nil {
		return err
	}
	if err := r.ice.GatherCandidates(); err != nil {
		return fmt.Errorf("look for addresses: %w", err)
	}
	select {
	case <-done:
	case <-ctx.Done():
		return ctx.Err()
	}
	all, err := r.ice.GetLocalCandidates()
	if err != nil {
		return err
	}
	for _, c := range all {
		text := c.Marshal()
		r.ours.Candidates = append(r.ours.Candidates, text)
		for _, told := range advertised(text, r.e.advertise) {
			if !slices.Contains(r.ours.Candidates, told) {
				r.ours.Candidates = append(r.ours.Candidates, told)
			}
		}
	}
	if len(all) == 0 {
		return bridge.Errorf(bridge.Unavailable, "there is no address for relays")
	}
	ufrag, password, err := r.ice.GetLocalUserCredentials()
	r.ours.Ufrag, r.ours.Password, r.ours.Fingerprint = ufrag, bridge.Secret(password), r.keys.fingerprint
	return err
}

// changed takes the state of the transport.
func (r *Relay) changed(s ice.ConnectionState) {
	r.log.Debug("relay changed", "state", strings.ToLower(s.String()))
	r.mu.Lock()
	switch s {
	case ice.ConnectionStateDisconnected:
		r.frozen = true
	case ice.ConnectionStateConnected, ice.ConnectionStateCompleted:
		r.frozen = false
	}
	r.mu.Unlock()
	if s == ice.ConnectionStateFailed || s == ice.ConnectionStateClosed {
		r.end()
	}
}

// Close ends the relay and all that goes over it. It is idempotent.
func (r *Relay) Close() error {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		<-r.closeDone
		return nil
	}
	r.closed = true
	conn := r.dtls
	r.mu.Unlock()
	r.end()
	r.release()
	r.flow.connected.Store(false)
	if conn != nil {
		_ = conn.Close() // the other end may be gone
	}
	err := r.ice.GracefulClose()
	r.wg.Wait()
	r.flow.close()
	r.onClose(r)
	close(r.closeDone)
	if err != nil {
		return fmt.Errorf("close relay: %w", err)
	}
	return nil
}

// release gives up all tracks.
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
