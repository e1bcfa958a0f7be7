package media

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/transport/v5/vnet"
)

// icePair is an ICE agent with the engine's options and a client's agent on a virtual network.
type icePair struct {
	server, client *ice.Agent
	failed         chan struct{} // closed when the server's agent has failed
}

// engineAgentOptions returns the options that all ICE agents of an engine have.
func engineAgentOptions(t *testing.T) []ice.AgentOption {
	t.Helper()
	cfg := Default()
	cfg.UDP, cfg.TCP, cfg.Engine = "127.0.0.1:0", "", "portable"
	e, err := New(cfg)
	requireNoError(t, err)
	defer e.Close()
	options, _, err := e.agentOptions(nil, false)
	requireNoError(t, err)
	return options
}

func requireNoError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// connectICE connects a pair in a synctest bubble. The server is the controlling agent, and only
// its candidates are signaled, so the client's candidate is peer-reflexive.
func connectICE(t *testing.T, serverOptions []ice.AgentOption) icePair {
	t.Helper()
	quiet := &logging.DefaultLoggerFactory{}
	router, err := vnet.NewRouter(&vnet.RouterConfig{CIDR: "192.0.2.0/24", LoggerFactory: quiet})
	requireNoError(t, err)
	newAgent := func(options ...ice.AgentOption) *ice.Agent {
		network, err := vnet.NewNet(&vnet.NetConfig{})
		requireNoError(t, err, router.AddNet(network))
		agent, err := ice.NewAgentWithOptions(append(options, ice.WithNet(network), ice.WithUDPMux(nil), ice.WithLoggerFactory(quiet),
			ice.WithNetworkTypes([]ice.NetworkType{ice.NetworkTypeUDP4}), ice.WithMulticastDNSMode(ice.MulticastDNSModeDisabled))...)
		requireNoError(t, err)
		t.Cleanup(func() { agent.Close() })
		return agent
	}
	p := icePair{server: newAgent(serverOptions...), client: newAgent(), failed: make(chan struct{})}
	requireNoError(t, router.Start(),
		p.server.OnConnectionStateChange(func(s ice.ConnectionState) {
			if s == ice.ConnectionStateFailed {
				close(p.failed)
			}
		}),
		p.client.OnCandidate(func(ice.Candidate) {}),
		p.server.OnCandidate(func(c ice.Candidate) {
			if c != nil {
				remote, _ := ice.UnmarshalCandidate(c.Marshal())
				p.client.AddRemoteCandidate(remote)
			}
		}),
		p.client.GatherCandidates(), p.server.GatherCandidates())
	t.Cleanup(func() { router.Stop() })
	synctest.Wait()

	serverUser, serverPassword, _ := p.server.GetLocalUserCredentials()
	clientUser, clientPassword, _ := p.client.GetLocalUserCredentials()
	accepted := make(chan error, 1)
	go func() {
		_, err := p.client.Accept(t.Context(), serverUser, serverPassword)
		accepted <- err
	}()
	_, err = p.server.Dial(t.Context(), clientUser, clientPassword)
	requireNoError(t, err, <-accepted)
	return p
}

// Ahoy clients signal no candidates. Pion's default is to wait a second before it nominates a
// peer-reflexive one.
func TestClientWithoutCandidatesConnectsImmediately(t *testing.T) {
	options := engineAgentOptions(t)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		connectICE(t, options)
		if took := time.Since(start); took > 400*time.Millisecond { // two intervals between checks
			t.Errorf("connected after %s", took)
		}
	})
}

func TestLostRelayIsDetectedInSeconds(t *testing.T) {
	options := append(engineAgentOptions(t), relayTimeouts()...)
	synctest.Test(t, func(t *testing.T) {
		p := connectICE(t, options)
		select {
		case <-p.failed:
			t.Fatal("an idle relay failed")
		case <-time.After(time.Minute):
		}
		requireNoError(t, p.client.Close())
		select {
		case <-p.failed:
		case <-time.After(5 * time.Second):
			t.Error("the relay is still up 5 s after its remote end stopped")
		}
	})
}
