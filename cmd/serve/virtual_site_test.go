package serve_test

import (
	"context"
	"database/sql"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/store/storetest"
	"dragoman/cluster"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/e2e/node"
)

// virtualFailover covers the detection of a dead node and the grace period of its participants.
const virtualFailover = 15 * time.Second

// virtualSite runs servers on one store in virtual time. Clients join through access.Host, as dialects do.
type virtualSite struct {
	*testing.T
	*node.Virtual
	cfg     config.Config                              // has the store, the rooms and the federation for each start and reload
	cluster func(seeds ...*node.Node) cluster.Settings // nil: a single node
	nodes   []*virtualNode                             // the running ones
	clients []*virtualClient
}

type virtualNode struct {
	*node.Node
	serve.Internals
	site *virtualSite
}

func runVirtualSite(t *testing.T, clustered bool, test func(*virtualSite)) {
	cfg := config.Development()
	cfg.Store.URL, cfg.Store.Key = bridge.Secret(storetest.URL(t)), "a key that all of them share"
	synctest.Test(t, func(t *testing.T) {
		v := &virtualSite{T: t, Virtual: node.NewVirtual(t), cfg: cfg}
		if clustered {
			v.cluster = node.ClusterSettings(t)
		}
		defer func() { v.crash(v.nodes...) }()
		test(v)
	})
}

func (v *virtualSite) must(err error) {
	if v.Helper(); err != nil {
		v.Fatal(err)
	}
}

func (v *virtualSite) configure(c *config.Config) {
	c.Store, c.Rooms, c.LiveKit = v.cfg.Store, slices.Clone(v.cfg.Rooms), v.cfg.LiveKit
	c.History.Retention, c.Limits.Connections, c.Dialects, c.Lobby.Enabled = 0, 1000, []config.Dialect{}, false
}

// launch starts a node, and does not wait for its links.
func (v *virtualSite) launch() *virtualNode {
	started := v.Start(v.T, node.Options{Log: slog.New(slog.DiscardHandler), Config: func(c *config.Config) {
		v.configure(c)
		if v.cluster != nil {
			c.Cluster = v.cluster(unwrapNodes(v.nodes)...)
		}
	}})
	n := &virtualNode{started, started.Internals(), v}
	v.nodes = append(v.nodes, n)
	return n
}

func (v *virtualSite) startNode() *virtualNode {
	n := v.launch()
	v.pass(3 * time.Second)
	if n.Cluster != nil && n.Cluster.Stats().Links.Usable != len(v.nodes)-1 {
		v.Fatal("the new node is not linked to all others")
	}
	return n
}

func unwrapNodes(nodes []*virtualNode) (all []*node.Node) {
	for _, n := range nodes {
		all = append(all, n.Node)
	}
	return all
}

func (v *virtualSite) crash(nodes ...*virtualNode) {
	v.Crash(unwrapNodes(nodes)...)
	for _, n := range slices.Clone(nodes) {
		v.removeNode(n)
	}
}

// shutDown stops a single node as SIGTERM does.
func (v *virtualSite) shutDown(n *virtualNode) {
	ctx, cancel := context.WithCancel(v.Context())
	cancel()
	v.must(n.Wait(ctx))
	v.removeNode(n)
}

func (v *virtualSite) removeNode(n *virtualNode) {
	v.nodes = slices.DeleteFunc(v.nodes, func(o *virtualNode) bool { return o == n })
	for _, c := range v.clients {
		if c.node == n {
			c.leave()
		}
	}
}

// interruptStore makes the queries of all nodes fail, by renaming the tables.
func (v *virtualSite) interruptStore() (repair func()) {
	db, err := sql.Open("sqlite", strings.TrimPrefix(string(v.cfg.Store.URL), "sqlite:"))
	v.must(err)
	v.Cleanup(func() { db.Close() })
	var tables string
	synctest.Wait()
	v.must(db.QueryRow(`SELECT group_concat(name, ' ') FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'`).Scan(&tables))
	rename := func(from, to string) {
		synctest.Wait()
		for table := range strings.FieldsSeq(tables) {
			_, err := db.Exec("ALTER TABLE " + from + table + " RENAME TO " + to + table)
			v.must(err)
		}
	}
	rename("", "hidden_")
	return func() { rename("hidden_", "") }
}

// pass advances the time while the clients read their events.
func (v *virtualSite) pass(d time.Duration) {
	const steps = 10
	for range steps {
		time.Sleep(d / steps) // virtual time
		synctest.Wait()
		for _, c := range v.clients {
			c.read()
		}
		v.clients = slices.DeleteFunc(v.clients, func(c *virtualClient) bool { return c.gone })
	}
}

// call sends a request to the admin API.
func (n *virtualNode) call(method, path string, in, out any) error {
	return n.Operator().Do(n.site.Context(), method, "/api/v1/"+path, in, out)
}

// preferOldestNode announces loads by which new rooms open on the oldest running node.
func (v *virtualSite) preferOldestNode() {
	for i, n := range v.nodes {
		n.AddLoad(70 * i / (len(v.nodes) - 1))
	}
	v.pass(6 * time.Second)
}

func (n *virtualNode) runs(room bridge.RoomID) bool { return slices.Contains(n.Local.Rooms(), room) }

// virtualClient is a session, and the room as its events describe it.
type virtualClient struct {
	*bridge.Session
	node *virtualNode
	view *bridgetest.View
	gone bool
}

func (n *virtualNode) join(req bridge.JoinRequest) (*virtualClient, error) {
	s, err := n.Access.Join(n.site.Context(), req)
	if err != nil {
		return nil, err
	}
	c := &virtualClient{Session: s, node: n, view: bridgetest.NewView(s.At)}
	c.view.KeepChat = bridge.MaxKeepChat
	c.view.Hidden = func(bridge.ParticipantID) bool { return true } // the authors of stored messages may have left
	n.site.clients = append(n.site.clients, c)
	return c, nil
}

func (c *virtualClient) read() {
	if c.gone {
		return
	}
	v := c.node.site
	events, lost := c.Drain(v.Context())
	for _, e := range events {
		if err := c.view.Apply(e); err != nil {
			v.Errorf("%s in %s received %T: %v", c.At.Self.Name, c.At.Room.ID, e, err)
		}
	}
	if lost != nil {
		c.leave()
	}
}

// leave ends the session as a closed tab does.
func (c *virtualClient) leave() {
	if c != nil && !c.gone {
		c.gone = true
		c.Leave(c.node.site.Context(), bridge.ByWish)
	}
}

func (c *virtualClient) chatText() string {
	var texts []string
	for _, said := range c.view.Chat {
		texts = append(texts, said.Text)
	}
	return strings.Join(texts, ", ")
}
