package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// Settings configures clustering. It is enabled when seeds or key_file is set.
type Settings struct {
	// Name of the cluster. Nodes with a different cluster name are ignored. The name also identifies this cluster's participants on LiveKit servers.
	Name string
	// Name of this node, unique in the cluster. Empty: the host name.
	Node string
	// Address and port for gossip (UDP and TCP). Port 0 picks a free port.
	Bind string
	// Gossip address and port advertised to other nodes. Empty: the bind address or, if that has no host, the
	// address from which this host reaches the seeds. Set it behind NAT.
	Advertise string
	// Existing nodes to join, as host or host:port. A DNS name may resolve to several nodes.
	Seeds []string
	// File with the gossip keys, one per line in base64. The first key encrypts. Empty: no encryption, which is
	// allowed on loopback only.
	KeyFile string
	// Connections that carry room commands and events between nodes.
	Link LinkSettings
	// Chat messages that each room stores in memory, for participants who were disconnected, or whose node was hung
	// or cut off. If they have missed more, they get a notice. This also applies to a single node.
	CatchUp CatchUpSettings
}

// CatchUpSettings limits the chat messages that a room stores for catching up.
type CatchUpSettings struct {
	// Maximum time between the oldest and the newest message. 0: 5m.
	Time time.Duration
	// Maximum size of a room's messages, at most 8MiB. Each message counts 128 bytes more than its
	// content, and at most 8192 messages are stored. 0: 1MiB.
	Bytes bridge.Size
}

func (c CatchUpSettings) check() error {
	switch {
	case c.Time < 0:
		return errors.New("catch_up.time: must not be negative")
	case c.Bytes < 0 || c.Bytes > bridge.MaxCatchUpBytes:
		return fmt.Errorf("catch_up.bytes: must be between 0 and %d", bridge.MaxCatchUpBytes)
	}
	return nil
}

// LinkSettings configures the mutual TLS connections between nodes.
type LinkSettings struct {
	// Address and port on which to accept links from other nodes. Port 0 picks a free port.
	Listen string
	// Link address and port advertised to other nodes. Empty: the listen address, with the host of
	// cluster.advertise if listen has no host.
	Advertise string
	// This node's certificate (PEM), with the node name as a DNS name. Empty: a certificate is derived from the
	// gossip keys.
	CertFile string
	// Private key of the certificate (PEM).
	PrivateKeyFile string
	// Trusted CA certificates (PEM). Use a CA dedicated to the cluster: any holder of a certificate from it is
	// accepted as a node.
	CAFile string
}

// DefaultSettings returns the default name and ports. Clustering stays disabled until seeds or a key file are set.
func DefaultSettings() Settings {
	return Settings{Name: "dragoman", Bind: ":7946", Link: LinkSettings{Listen: ":7947"}}
}

// Enabled reports whether clustering is configured.
func (s Settings) Enabled() bool { return len(s.Seeds) > 0 || s.KeyFile != "" }

// Check validates the settings without reading files. It returns the errors joined; each starts with the key that
// it concerns.
func (s Settings) Check() error {
	var errs []error
	if s.Node != "" {
		errs = append(errs, keyError("node", membership.CheckName(s.Node)))
	}
	for _, a := range []struct {
		key, addr string
		optional  bool
	}{
		{"bind", s.Bind, false},
		{"link.listen", s.Link.Listen, false},
		{"advertise", s.Advertise, true},
		{"link.advertise", s.Link.Advertise, true},
	} {
		if _, _, err := membership.SplitHostPort(a.addr); err != nil && (a.addr != "" || !a.optional) {
			errs = append(errs, keyError(a.key, err))
		}
	}
	errs = append(errs, s.Link.check(), s.CatchUp.check())
	if s.KeyFile == "" && (!isLoopback(s.Bind) || !isLoopback(s.Link.Listen)) {
		errs = append(errs, errors.New("key_file: is required unless the cluster listens on loopback only; generate a key with \"openssl rand -base64 32\" and use the same key on all nodes"))
	}
	return errors.Join(errs...)
}

// keyError prefixes err with a configuration key. It returns nil if err is nil.
func keyError(key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %s", key, bridge.MessageOf(err))
}

// check requires all three certificate files or none.
func (l LinkSettings) check() error {
	none := LinkSettings{Listen: l.Listen, Advertise: l.Advertise}
	if l != none && (l.CertFile == "" || l.PrivateKeyFile == "" || l.CAFile == "") {
		return errors.New("link: set all of cert_file, private_key_file and ca_file, or none of them")
	}
	return nil
}

// isLoopback reports whether addr is a loopback address.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// Parts holds the components of this process that Start needs.
type Parts struct {
	Local        *bridge.Local
	Media        string // advertised host:port of the media relays; may be empty
	Version      string
	Asked        func(drain bool) // see Config.Asked
	Report       func(ctx context.Context, topic string) ([]byte, error)
	StreamReport func(ctx context.Context, topic string, to io.Writer) error
	Log          *slog.Logger

	Discovery *Discovery // may be nil; see Config.Discovery
	Network   Network
}

// Running is a started cluster node.
type Running struct {
	*Host
	Gossip *membership.Gossip

	settings Settings
	address  *addressWatch
}

// Start starts this node's gossip and links. It does not wait for other nodes.
func Start(s Settings, p Parts) (*Running, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	var err error
	if s.Node, err = s.NodeName(); err != nil {
		return nil, err
	}
	keys, err := s.readKeys()
	if err != nil {
		return nil, err
	}
	identity, err := s.identity(keys)
	if err != nil {
		return nil, err
	}
	var guessed bool
	if s.Advertise, guessed, err = s.GossipAddress(context.Background()); err != nil {
		return nil, err
	}
	if guessed && p.Log != nil {
		p.Log.Warn("cluster address guessed, because there is no route to a seed; set cluster.advertise if other nodes cannot reach it", "addr", s.Advertise)
	}
	l, err := p.Network.ListenTCP(context.Background(), s.Link.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen on cluster.link.listen: %w", err)
	}
	gc := membership.GossipConfig{
		Cluster: s.Name, Node: s.Node, Bind: s.Bind, Advertise: s.Advertise, Seeds: s.Seeds, Keys: keys,
		Link: s.linkAddress(l.Addr()), Media: p.Media, Version: p.Version, Log: p.Log, Transport: p.Network.Gossip,
	}
	if p.Discovery != nil {
		gc.Directory = p.Discovery
	}
	gossip, err := membership.NewGossip(gc)
	if err != nil {
		_ = l.Close()
		return nil, err
	}
	h := New(Config{
		Local: p.Local, Members: gossip, Discovery: p.Discovery, Listener: l, Dial: p.Network.DialTCP, Identity: identity,
		Asked: p.Asked, Report: p.Report, StreamReport: p.StreamReport, Log: p.Log,
	})
	ids := keyIDs(keys)
	h.keyIDs.Store(&ids)
	self, _ := gossip.View().Get(gossip.Self().ID)
	return &Running{Host: h, Gossip: gossip, settings: s, address: newAddressWatch(p.Network.listAddresses, h.log, self.Gossip, self.Link)}, nil
}

// NodeName returns the configured node name, or the first label of the host name.
func (s Settings) NodeName() (string, error) {
	if s.Node != "" {
		return s.Node, nil
	}
	name, err := os.Hostname()
	name, _, _ = strings.Cut(name, ".")
	return name, err
}

// identity returns the node's TLS identity. It is nil only without keys, which Check allows on loopback only.
func (s Settings) identity(keys []membership.Key) (*link.Identity, error) {
	switch {
	case s.Link.CertFile != "":
		return link.FromFiles(s.Node, s.Link.CertFile, s.Link.PrivateKeyFile, s.Link.CAFile)
	case len(keys) > 0:
		return link.FromKeys(s.Node, keys)
	}
	return nil, nil
}

// LoadIdentity returns the TLS identity that a node with these settings uses on its links. It is nil without keys.
func (s Settings) LoadIdentity() (*link.Identity, error) {
	keys, err := s.readKeys()
	if err != nil {
		return nil, err
	}
	if s.Node, err = s.NodeName(); err != nil {
		return nil, err
	}
	return s.identity(keys)
}

// linkAddress returns the link address to advertise to other nodes. s.Advertise must be set.
func (s Settings) linkAddress(listen net.Addr) string {
	if s.Link.Advertise != "" {
		return s.Link.Advertise
	}
	host, port, err := net.SplitHostPort(listen.String())
	if err != nil {
		return listen.String()
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		return listen.String()
	}
	advertised, _, _ := net.SplitHostPort(s.Advertise)
	return net.JoinHostPort(advertised, port)
}

// GossipAddress returns the gossip address to advertise to other nodes. Links use the same host. See
// membership.LocalAddr for guessed.
func (s Settings) GossipAddress(ctx context.Context) (addr string, guessed bool, err error) {
	if s.Advertise != "" {
		return s.Advertise, false, nil
	}
	host, port, err := net.SplitHostPort(s.Bind)
	if err != nil || host != "" && !net.ParseIP(host).IsUnspecified() {
		return s.Bind, false, err
	}
	ip, guessed, err := membership.LocalAddr(ctx, s.Seeds)
	return net.JoinHostPort(ip.String(), port), guessed, err
}

// Leave drains the node, closes its links and announces its departure. It does not close the Local.
func (r *Running) Leave(ctx context.Context) error {
	err := r.Drain(ctx, true)
	r.Close()
	return errors.Join(err, r.Gossip.Leave(ctx))
}

// Probe returns the nodes that a seed knows, using the cluster name and keys of s; see membership.Probe.
func Probe(ctx context.Context, s Settings, seed string) (nodes []membership.Node, err error) {
	keys, err := s.readKeys()
	if err != nil {
		return nil, err
	}
	host, _, err := membership.SplitHostPort(s.Bind)
	if err != nil {
		return nil, err
	}
	probe := Settings{Bind: net.JoinHostPort(host, "0"), Seeds: []string{seed}}
	if probe.Advertise, _, err = probe.GossipAddress(ctx); err != nil {
		return nil, err
	}
	return membership.Probe(ctx, membership.GossipConfig{Cluster: s.Name, Node: membership.ProbeName, Bind: probe.Bind, Advertise: probe.Advertise, Keys: keys}, seed)
}
