package doctor

import (
	"fmt"
	"net"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/cluster/membership"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

// closedAddress returns the address of a server that has stopped.
func closedAddress() string {
	s := httptest.NewServer(nil)
	defer s.Close()
	return s.Listener.Addr().String()
}

func TestClusterFaults(t *testing.T) {
	c := &checkup{cfg: loopbackConfig(t)}
	c.cfg.Store.URL, c.cfg.Store.Key = bridge.Secret("sqlite:"+filepath.Join(t.TempDir(), "db")), "a key of enough bytes"
	s := &c.cfg.Cluster
	s.Node, s.Bind, s.Link.Listen, s.KeyFile = "a", "127.0.0.1:0", "127.0.0.1:0", write(t, "keys", strings.Repeat("A", 43)+"=")
	seed := startNode(t, c.cfg, serve.Options{}).Ports().Gossip
	s.Node, s.Seeds = "b", []string{seed}
	run := func() string { return fmt.Sprint(checkStore(t.Context(), c), checkCluster(t.Context(), c)) }
	if text := run(); strings.Contains(text, " fail ") || !strings.Contains(text, "node a ok") {
		t.Errorf("without a fault: %s", text)
	}
	contains(t, fmt.Sprint(checkPeer(t.Context(), *s, membership.Node{Proto: membership.Proto, Release: membership.Release, Gossip: seed, Link: closedAddress()})), "fail cannot connect to its link port")
	c.cfg.Store.URL += "-other"
	s.Advertise = seed
	contains(t, run(), "fail these running nodes use another database: a", "cluster.advertise fail", "is the address of node a")
}

func TestUnreachableAddresses(t *testing.T) {
	c, ctx, closed := &checkup{cfg: loopbackConfig(t)}, t.Context(), closedAddress()
	c.cfg.Load.NodeURL = "http://" + closed
	contains(t, fmt.Sprint(checkClients(ctx, c)), "load.node_url fail")
	c.cfg.HTTP.Listen = closed
	contains(t, fmt.Sprint(checkClients(ctx, c)), "load.node_url ok")
	c.cfg.Webhooks = []notify.Webhook{{URL: "http://" + closed + "/hook"}}
	contains(t, fmt.Sprint(checkWebhooks(ctx, c)), "webhooks[0].url warn cannot connect")
	c.cfg.SIP.Trunks = []config.SIPTrunk{{Register: config.SIPRegister{Server: closed, Transport: "tcp"}}}
	contains(t, fmt.Sprint(checkRegistrars(ctx, c)), "register.server warn cannot connect")
	c.cfg.SIP.Listen = closed
	c.cfg.SIP.Address, _, _ = net.SplitHostPort(closed)
	contains(t, fmt.Sprint(checkSIPAddress(ctx, c)), "sip.address ok")
	c.cfg.SIP.Address = "::1"
	contains(t, fmt.Sprint(checkSIPAddress(ctx, c)), "sip.address warn", "does not reach this node")
	other := httptest.NewServer(nil)
	defer other.Close()
	contains(t, fmt.Sprint(checkOwnAddress(ctx, c, "key", closed, other.Listener.Addr().String())), "key fail", "another host")
}

func TestUnusedSQLiteStore(t *testing.T) {
	c := &checkup{cfg: loopbackConfig(t)}
	err := serve.WithStore(t.Context(), c.cfg, false, func(e dialects.Env) error {
		return e.Store.(persist.Store).Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "hall"}})
	})
	c.cfg.Store.URL = bridge.Secret("sqlite:" + filepath.Join(t.TempDir(), "db"))
	contains(t, fmt.Sprint(err, checkStore(t.Context(), c)), "<nil>", "dragoman.db is unused")
}

func TestRemovedPreviousKeyNeedsNoRestart(t *testing.T) {
	c := loopbackConfig(t)
	c.Admin.Keys, c.Store.Key = []config.AdminKey{{Name: "ops", Key: "the admin key of this test"}}, "the first key of the store"
	startNode(t, c, serve.Options{}).Close()
	file := c
	file.Store.Key = "the second key of the store"
	c.Store.Key, c.Store.PreviousKey = file.Store.Key, c.Store.Key
	s := startNode(t, c, serve.Options{Read: func() (config.Config, error) { return file, nil }})
	p := &checkup{running: true, admin: "http://" + s.Ports().Admin, adminKey: c.Admin.Keys[0].Key}
	contains(t, fmt.Sprint(checkPending(t.Context(), p)), "store.previous_key")
	m, err := serve.OpenMaintenance(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	_, err = m.Rotate(t.Context(), false)
	contains(t, fmt.Sprint(err, checkPending(t.Context(), p)), "<nil>", "is up to date")
}
