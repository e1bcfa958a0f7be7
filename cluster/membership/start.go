package membership

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"strconv"

	"github.com/hashicorp/memberlist"

	"dragoman/bridge"
)

// NewGossip starts gossiping and joins the seeds in the background. Call Leave or Close to stop.
func NewGossip(cfg GossipConfig) (*Gossip, error) {
	g, err := prepareGossip(cfg)
	if err != nil {
		return nil, err
	}
	mc, err := g.memberlistConfig()
	if err != nil {
		return nil, err
	}
	if g.list, err = createMemberlist(mc); err != nil {
		return nil, fmt.Errorf("start gossip on %s: %w", cfg.Bind, err)
	}
	g.refreshView()
	g.tasks.Go(g.watch)
	g.tasks.Go(g.rejoin)
	initial := *g.meta.Load() // the caller may change it before the goroutine runs
	g.tasks.Go(func() { g.announce(initial) })
	return g, nil
}

func prepareGossip(cfg GossipConfig) (*Gossip, error) {
	if err := CheckName(cfg.Node); err != nil {
		return nil, err
	}
	if len(cfg.Cluster) > memberlist.LabelMaxSize {
		return nil, bridge.Errorf(bridge.BadRequest, "the cluster's name is longer than %d bytes", memberlist.LabelMaxSize)
	}
	for _, addr := range []string{cfg.Link, cfg.Media} {
		if addr != "" {
			if err := checkAddress(addr); err != nil {
				return nil, err
			}
		}
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Lookup == nil {
		cfg.Lookup = lookupIP
	}
	cfg.Bind = cmp.Or(cfg.Bind, net.JoinHostPort("", strconv.Itoa(defaultPort)))
	g := &Gossip{
		cfg: cfg, id: bridge.NodeID(cfg.Node + "-" + bootID()),
		rejoinNow: make(chan struct{}, 1), updating: make(chan struct{}, 1),
		notice: make(chan struct{}, 1), announceNow: make(chan struct{}, 1), members: map[bridge.NodeID]Node{},
		contacts: map[bridge.NodeID]contact{},
	}
	g.log = cfg.Log.With("node", string(g.id))
	g.logWriter = &logWriter{log: g.log, rejected: &g.rejected}
	g.self = Node{ID: g.id, Name: cfg.Node, Link: cfg.Link, Media: cfg.Media, Version: cfg.Version, Proto: Proto, Release: Release}
	if err := g.encodeSelf(); err != nil {
		return nil, err
	}
	g.view.Store(&View{Nodes: []Node{g.self}, replaced: make(chan struct{})})
	g.ctx, g.stop = context.WithCancel(context.Background())
	return g, nil
}

// memberlistConfig returns memberlist's LAN defaults with this package's timing.
func (g *Gossip) memberlistConfig() (*memberlist.Config, error) {
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.Label = string(g.id), g.cfg.Cluster
	mc.ProbeInterval, mc.ProbeTimeout = probeInterval, probeTimeout
	mc.SuspicionMult, mc.SuspicionMaxTimeoutMult = suspicionMult, suspicionMaxMult
	mc.GossipInterval, mc.PushPullInterval = gossipInterval, pushPullInterval
	mc.GossipToTheDeadTime, mc.TCPTimeout = gossipToTheDead, dialTimeout
	mc.EnableCompression = false // messages are small, and encryption already costs CPU
	mc.Delegate, mc.Events, mc.Ping = delegate{g}, delegate{g}, delegate{g}
	mc.Logger = log.New(g.logWriter, "", 0)
	if len(g.cfg.Keys) > 0 {
		ring, err := memberlist.NewKeyring(rawKeys(g.cfg.Keys), g.cfg.Keys[0])
		if err != nil {
			return nil, err
		}
		g.ring, mc.Keyring = ring, ring
	}
	var err error
	if mc.BindAddr, mc.BindPort, err = SplitHostPort(g.cfg.Bind); err != nil {
		return nil, err
	}
	mc.BindAddr = cmp.Or(mc.BindAddr, "0.0.0.0")
	mc.AdvertisePort = mc.BindPort
	if g.cfg.Advertise != "" {
		if mc.AdvertiseAddr, mc.AdvertisePort, err = g.advertised(); err != nil {
			return nil, err
		}
	}
	mc.Transport = g.cfg.Transport
	return mc, nil
}

func rawKeys(keys []Key) [][]byte {
	raw := make([][]byte, len(keys))
	for i, k := range keys {
		raw[i] = k
	}
	return raw
}

// advertised resolves the advertised address, because memberlist accepts only IP addresses.
func (g *Gossip) advertised() (addr string, port int, err error) {
	host, port, err := SplitHostPort(g.cfg.Advertise)
	if err != nil {
		return "", 0, err
	}
	failed := error(bridge.Errorf(bridge.BadRequest, "the name resolves to no address"))
	for _, at := range resolve(g.ctx, []string{g.cfg.Advertise}, g.cfg.Lookup, func(_ string, err error) { failed = err }) {
		host, _, err := SplitHostPort(at)
		return host, port, err
	}
	return "", 0, &bridge.Error{Code: bridge.BadRequest, Msg: "cannot resolve the advertised gossip address " + host, Err: failed}
}
