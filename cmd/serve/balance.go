package serve

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cluster/load"
	"dragoman/cluster/membership"
	"dragoman/cmd/serve/listen"
	"dragoman/dialects/admin"
)

// A node turns new clients away from itself only while another node is better. A fault or a load that all nodes share
// therefore never empties a load balancer's pool.

// otherNodes returns the capacity of the other nodes that are reachable, are not draining, and report one.
// The node is in a cluster.
func (m *monitor) otherNodes() (all []membership.Capacity) {
	for _, n := range m.node.Gossip.View().Nodes {
		offersCapacity := n.State == membership.Up && n.Capacity.Known
		if n.ID != m.node.Self() && offersCapacity && m.node.Usable(n.ID) {
			all = append(all, n.Capacity)
		}
	}
	return all
}

// betterNodes returns the nodes that admit clients which this node refuses.
func (m *monitor) betterNodes() []membership.Capacity {
	if m.node == nil {
		return nil
	}
	level, noStore := m.load.Status().Level, m.db.health.state() != nil
	if m.drainer.isDraining() || m.storeUnready() != nil {
		level = load.Full
	}
	return slices.DeleteFunc(m.otherNodes(), func(c membership.Capacity) bool {
		return load.Level(c.Level) >= level || c.NoStore && !noStore
	})
}

func (m *monitor) hasBetterNode() bool { return len(m.betterNodes()) > 0 }

// redirectURL returns the URL of the least loaded of betterNodes that has one, or "".
func (m *monitor) redirectURL() string {
	nodes := slices.DeleteFunc(m.betterNodes(), func(c membership.Capacity) bool { return c.URL == "" })
	if len(nodes) == 0 {
		return ""
	}
	best := slices.MinFunc(nodes, func(a, b membership.Capacity) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(a.Percent, b.Percent))
	})
	return strings.TrimSuffix(best.URL, "/")
}

// loadReport returns the node's load for load balancers.
func (m *monitor) loadReport() admin.Load {
	status := m.load.Status()
	r := admin.Load{
		Level: status.Level.String(), Load: status.Load, CPU: status.CPU, Bandwidth: status.Bandwidth, Memory: status.Memory, Connections: status.Connections,
	}
	switch err := m.checkReady(); {
	case err != nil:
		r.Reason = bridge.MessageOf(err)
	case status.Level != load.Open && m.hasBetterNode():
		r.Reason = fmt.Sprintf("%s (%s), and another node has capacity", status.Level, status.Key)
	default:
		r.Weight = max(1, 100-percent(status.Load))
	}
	return r
}

// retryHeader is set by a reverse proxy that repeats a request at another node after status 503.
const retryHeader = "Dragoman-Retry"

// withProxyRetry hands WebSocket connections back to such a proxy while another node is better. After the upgrade,
// the proxy could no longer move the client.
func (m *monitor) withProxyRetry(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(retryHeader) != "" && websocket.IsWebSocketUpgrade(r) && m.hasBetterNode() {
			http.Error(w, "this node accepts no new clients now; try another node", http.StatusServiceUnavailable)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// openAgent opens the listener for HAProxy's agent-check. Each connection receives one line.
func (ls *listeners) openAgent(ctx context.Context, report func() admin.Load) error {
	if ls.cfg.Admin.AgentListen == "" {
		return nil
	}
	b := listen.Binding{Name: "agent", Key: "admin.agent_listen", Address: ls.cfg.Admin.AgentListen}
	at, err := ls.group.OpenRaw(ctx, b, func(_ context.Context, c net.Conn) {
		line := "drain\n"
		if r := report(); r.Weight > 0 {
			line = fmt.Sprintf("ready %d%%\n", r.Weight)
		}
		_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = c.Write([]byte(line)) // HAProxy repeats a failed check
	})
	ls.ports.update(func(p *Ports) { p.Agent = at })
	return err
}

// checkReady returns the reason why the server should not get new clients, or nil.
func (m *monitor) checkReady() error {
	switch {
	case m.drainer.isDraining():
		return bridge.Errorf(bridge.Unavailable, "draining")
	case !m.life.up.Load():
		return bridge.Errorf(bridge.Unavailable, "starting")
	}
	if m.node != nil {
		if err := m.node.CheckLinks(); err != nil {
			return err
		}
		m.applyPeerTimelines() // a node that has just joined must not serve its first clients from a former primary
	}
	return m.storeUnready()
}

// degraded returns what the server cannot do although it is ready.
func (m *monitor) degraded() []string {
	all := m.linkFaults()
	if err := m.db.health.state(); err != nil {
		all = append(all, bridge.MessageOf(err)+"; only running rooms are served")
	} else if m.db.IsLoginRejected() {
		all = append(all, store.LoginRejected)
	}
	return append(all, describeExtraServers(m.db.Servers())...)
}

// outageNoticeTime is the time in which all nodes notice the start or the end of a common outage, and announce it.
const outageNoticeTime = 6 * time.Second

// updateFitness decides both the readiness of a cluster node and whether it runs rooms. The node is unfit while it
// cannot use the database and another node can.
func (m *monitor) updateFitness(now time.Time) {
	if m.node == nil {
		return
	}
	hasStore := func(c membership.Capacity) bool { return !c.NoStore }
	isWorse := m.db.health.state() != nil && slices.ContainsFunc(m.otherNodes(), hasStore)
	if !isWorse {
		m.worseSince = time.Time{}
	} else if m.worseSince.IsZero() {
		m.worseSince = now
	}
	unfit := isWorse && now.Sub(m.worseSince) >= outageNoticeTime
	if m.unfit.Swap(unfit) == unfit {
		return
	}
	m.node.SetUnfit(unfit)
	if unfit {
		m.log.Warn("handing over all rooms: only other nodes can use the database")
	} else {
		m.log.Info("accepting rooms again")
	}
}

// storeUnready returns the database's error if that makes the node unready: another node can use the database, or
// there is no room that the node could serve without it.
func (m *monitor) storeUnready() error {
	err := m.db.health.state()
	switch {
	case err == nil:
		return nil
	case m.node != nil: // rooms may run on any node
		if m.unfit.Load() {
			return err
		}
		return nil
	case m.rooms.CountParticipants() > 0:
		return nil
	}
	ctx, cancel := context.WithTimeout(m.life.ctx, time.Second)
	defer cancel()
	if listed, _ := m.rooms.List(ctx); len(listed) > 0 {
		return nil
	}
	return err
}
