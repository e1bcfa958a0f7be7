package membership

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Peek returns the members that the reachable nodes among cfg.Seeds know. Those nodes do not notice it.
func Peek(ctx context.Context, cfg GossipConfig) []Node {
	addrs := resolve(ctx, cfg.Seeds, lookupIP, func(string, error) {})
	found := make([][]Node, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() { found[i], _ = peek(addr, cfg.Cluster, rawKeys(cfg.Keys), cfg.Transport) })
	}
	all.Wait()
	return slices.Concat(found...)
}

// peek returns the members that the node at addr knows. It joins that node with an empty list, and discards the result.
// via is nil for the real network.
func peek(addr, cluster string, keys [][]byte, via memberlist.Transport) (_ []Node, err error) {
	p := &peeker{via: via}
	mc := memberlist.DefaultLANConfig()
	mc.Label, mc.TCPTimeout, mc.Logger = cluster, dialTimeout, log.New(io.Discard, "", 0)
	mc.Transport, mc.Alive, mc.Merge = p, p, p
	mc.ProbeInterval, mc.PushPullInterval, mc.GossipInterval = 0, 0, 0
	if len(keys) > 0 {
		if mc.Keyring, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
			return nil, err
		}
	}
	list, err := memberlist.Create(mc)
	if err != nil {
		return nil, err
	}
	_, err = list.Join([]string{addr})
	return p.nodes, cmp.Or(err, list.Shutdown())
}

// peeker is the delegate of a memberlist without members, and its transport, which only dials.
type peeker struct {
	via   memberlist.Transport
	nodes []Node
}

func (p *peeker) NotifyMerge(members []*memberlist.Node) error {
	for _, m := range members {
		if m.State == memberlist.StateAlive || m.State == memberlist.StateSuspect {
			p.nodes = append(p.nodes, nodeOf(m))
		}
	}
	return nil
}

func (p *peeker) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if p.via != nil {
		return p.via.DialTimeout(addr, timeout)
	}
	return net.DialTimeout("tcp", addr, timeout)
}

func (*peeker) NotifyAlive(*memberlist.Node) error                  { return errors.ErrUnsupported }
func (*peeker) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return net.IPv6loopback, 0, nil }

func (*peeker) WriteTo([]byte, string) (time.Time, error) { return time.Time{}, errors.ErrUnsupported }
func (*peeker) PacketCh() <-chan *memberlist.Packet       { return nil }
func (*peeker) StreamCh() <-chan net.Conn                 { return nil }
func (*peeker) Shutdown() error                           { return nil }
