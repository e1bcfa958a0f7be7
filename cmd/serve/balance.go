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
	"dragoman/cluster/load"
	"dragoman/cluster/membership"
	"dragoman/dialects/admin"
)

// A node turns new clients away from itself only while another node is better. A fault or a load that all nodes share
// therefore never empties a load balancer's pool.

// otherNodes returns the capacity of the other nodes that are reachable, are not draining, and report one.
// The node is in a cluster.
func (s *Server) otherNodes() (all []membership.Capacity) {
	for _, n := range s.node.Gossip.View().Nodes {
		if n.ID != s.node.Self() && n.State == membership.Up && n.Capacity.Known && s.node.Usable(n.ID) {
			all = append(all, n.Capacity)
		}
	}
	return all
}

// betterNodes returns the nodes that admit clients which this node refuses.
func (s *Server) betterNodes() []membership.Capacity {
	if s.node == nil {
		return nil
	}
	level, noStore := s.load.Status().Level, s.db.health.state() != nil
	if s.drainer.isDraining() || s.storeUnready() != nil {
		level = load.Full
	}
	return slices.DeleteFunc(s.otherNodes(), func(c membership.Capacity) bool {
		return load.Level(c.Level) >= level || c.NoStore && !noStore
	})
}

func (s *Server) hasBetterNode() bool { return len(s.betterNodes()) > 0 }

// redirectURL returns the URL of the least loaded of betterNodes that has one, or "".
func (s *Server) redirectURL() string {
	nodes := slices.DeleteFunc(s.betterNodes(), func(c membership.Capacity) bool { return c.URL == "" })
	if len(nodes) == 0 {
		return ""
	}
	best := slices.MinFunc(nodes, func(a, b membership.Capacity) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(a.Percent, b.Percent))
	})
	return strings.TrimSuffix(best.URL, "/")
}

// loadReport returns the node's load for load balancers.
func (s *Server) loadReport() admin.Load {
	status := s.load.Status()
	r := admin.Load{
		Level: status.Level.String(), Load: status.Load, CPU: status.CPU, Bandwidth: status.Bandwidth, Connections: status.Connections,
	}
	switch err := s.checkReady(); {
	case err != nil:
		r.Reason = bridge.MessageOf(err)
	case status.Level != load.Open && s.hasBetterNode():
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
func (s *Server) withProxyRetry(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(retryHeader) != "" && websocket.IsWebSocketUpgrade(r) && s.hasBetterNode() {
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
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", ls.cfg.Admin.AgentListen)
	if err != nil {
		return fmt.Errorf("cannot open the agent listener: %w", withPortAdvice(err, "admin.agent_listen"))
	}
	ls.serveRaw(l, "agent", func(_ context.Context, c net.Conn) {
		line := "drain\n"
		if r := report(); r.Weight > 0 {
			line = fmt.Sprintf("ready %d%%\n", r.Weight)
		}
		_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = c.Write([]byte(line)) // HAProxy repeats a failed check
	})
	ls.ports.update(func(p *Ports) { p.Agent = l.Addr().String() })
	return nil
}
