package serve

import (
	"context"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/usage"
	"dragoman/cluster/membership"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/lobby/meeting"
	"dragoman/dialects/sip"
	"dragoman/dialects/whip"
)

const (
	// clientFlushTime is how long a shutdown waits for the last counts of clients.
	clientFlushTime = 2 * time.Second
	// firstCountingRelease is the first membership.Release that counts clients.
	firstCountingRelease = 12
)

// callObservers receives the reports of the node's sessions.
type callObservers struct {
	*history.Collector
	clients *usage.Counter
}

// Report implements bridge.LocalConfig.ReportCall.
func (o callObservers) Report(r bridge.CallReport) {
	o.clients.CountCall(&r)
	o.Collector.Report(r)
}

// openClientCounts creates the counter of the clients in use.
func openClientCounts(_ context.Context, s *Server) error {
	s.calls.clients = usage.NewCounter(usage.Config{Store: s.db.ClientCounts(), Dialects: s.listCountedDialects(), HasOlderPeer: s.hasUncountedPeer})
	return nil
}

// runClientCounts starts writing the counts. It needs the cluster.
func runClientCounts(_ context.Context, s *Server) error {
	s.life.spawn(func(ctx context.Context) { s.calls.clients.Run(ctx, s.log) })
	s.life.onClose(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, clientFlushTime)
		defer cancel()
		if err := s.calls.clients.Flush(ctx); err != nil {
			s.log.Warn("could not write the counts of clients at shutdown", "err", err)
		}
		return nil
	})
	return nil
}

func (s *Server) listCountedDialects() (names []string) {
	for _, d := range s.dialects.enabled {
		names = append(names, d.settings.Name)
	}
	for name, enabled := range map[string]bool{meeting.Name: s.cfg.Lobby.Enabled, sip.Name: s.cfg.SIP.Enabled(), whip.Name: s.cfg.WHIP.Enabled} {
		if enabled {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (s *Server) hasUncountedPeer() bool {
	return s.node != nil && slices.ContainsFunc(s.node.Gossip.View().Nodes, func(n membership.Node) bool {
		return n.Proto != 0 && n.Release < firstCountingRelease // a doctor's probe has no protocol version
	})
}

// countUseOf returns Env.CountUse for a dialect.
func (s *Server) countUseOf(dialect string) func(usage.Use) {
	return func(u usage.Use) {
		u.Dialect = dialect
		s.calls.clients.Count(u)
	}
}

// countLobbyJoins returns meeting.Options.OnJoin. A join uses the dialect at whose own address the lobby is served, which
// may be empty, or else the dialects from which guestPolicy has taken the needed rights.
func (set *dialectSet) countLobbyJoins(clients *usage.Counter, addressOf string) func(*http.Request, dialects.GuestPolicy) {
	byName := set.findGuestDialect(func(g dialects.GuestPolicy) bool { return g.ByName != nil })
	byCode := set.findGuestDialect(func(g dialects.GuestPolicy) bool { return g.NameCode != nil })
	creates := set.findGuestDialect(func(g dialects.GuestPolicy) bool { return g.Create != nil })
	return func(r *http.Request, needed dialects.GuestPolicy) {
		count := func(dialect string, isNeeded bool) {
			if isNeeded {
				clients.Count(usage.Use{Kind: usage.ViaLobby, Dialect: dialect, UserAgent: r.UserAgent(), Remote: dialects.Remote(r)})
			}
		}
		if addressOf != "" {
			count(addressOf, true)
			return
		}
		count(byName, needed.ByName != nil)
		count(byCode, needed.NameCode != nil)
		count(creates, needed.Create != nil)
	}
}

// findGuestDialect returns the enabled dialect of the highest rank that gives guests a right, or "".
func (set *dialectSet) findGuestDialect(gives func(dialects.GuestPolicy) bool) (name string) {
	rank := 0
	for _, d := range set.enabled {
		if p := set.policyOf(d.New()); gives(p.Guests) && (name == "" || p.Rank >= rank) {
			name, rank = d.settings.Name, p.Rank
		}
	}
	return name
}

// flushClientCounts writes the counts, including the sessions that have just started.
func (s *Server) flushClientCounts(ctx context.Context) error {
	for _, r := range s.rooms.TakeArrivals() {
		s.calls.clients.CountCall(&r)
	}
	return s.calls.clients.Flush(ctx)
}

func (s *Server) configureClientReport() admin.ClientsConfig {
	return admin.ClientsConfig{ClientCounts: s.db.ClientCounts(), FlushClientCounts: s.flushClientCounts, CountedDialects: s.listCountedDialects()}
}
