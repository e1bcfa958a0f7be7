package link_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/cluster/clustertest"
	"dragoman/cluster/link"
)

// blackHole discards all data in one direction once that has exceeded its number of bytes.
type blackHole struct {
	net.Conn
	in, out int
}

func (b *blackHole) Write(p []byte) (int, error) {
	if b.out -= len(p); b.out < 0 {
		return len(p), nil
	}
	return b.Conn.Write(p)
}

func (b *blackHole) Read(p []byte) (int, error) {
	for {
		n, err := b.Conn.Read(p)
		if b.in -= n; b.in >= 0 || err != nil {
			return n, err
		}
	}
}

func TestProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 2, keyed(t, key))
		defer c.close()
		time.Sleep(5 * time.Second) // virtual time
		probe := func(key []byte, in, out int) error {
			conn, err := c.hosts[0].Dial(t.Context(), c.all[1].Addr)
			if err != nil {
				t.Fatal(err)
			}
			return link.Probe(t.Context(), &blackHole{conn, in, out}, keyed(t, key)(0, "n0"), "n1")
		}
		const all = 1 << 20
		for limits, want := range map[[2]int]error{{all, all}: nil, {all, 1400}: link.ErrStalled, {all, 12000}: link.ErrStalled, {12000, all}: link.ErrStalled} {
			if err := probe(key, limits[0], limits[1]); !errors.Is(err, want) {
				t.Errorf("limits %v: %v, want %v", limits, err, want)
			}
		}
		if s := c.mesh[1].Stats(); s.Usable != 1 || s.Refused != 0 || !c.mesh[1].LastLoss().IsZero() {
			t.Errorf("the probes have disturbed the node: %+v", s)
		}
		if err := probe([]byte("another key"), all, all); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("with another key: %v", err)
		}
	})
}

func TestBothEndsWarnOfAStalledLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log, network := slog.New(slog.NewTextHandler(&out, nil)), clustertest.New(1)
		hosts := []*clustertest.Host{network.Host(), network.Host()}
		c := &nodes{all: []link.Peer{{ID: "a-boot", Addr: hosts[0].At(port)}, {ID: "b-boot", Addr: hosts[1].At(port)}}}
		for i, h := range hosts {
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := h.Dial(ctx, addr)
				return &blackHole{Conn: conn}, err
			}
			id := c.all[i].ID
			c.mesh = append(c.mesh, link.New(link.Config{Self: id, Identity: keyed(t, key)(i, link.NameOf(id)), Listener: h.Listen(port), Dial: dial, Log: log}))
			c.mesh[i].Update(c.all)
		}
		time.Sleep(90 * time.Second) // virtual time
		c.close()
		if strings.Count(out.String(), "MTU") != 4 {
			t.Errorf("want two warnings of each node:\n%s", &out)
		}
	})
}
