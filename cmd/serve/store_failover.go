package serve

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/config"
)

// serverCheckInterval is the time between comparisons of the database servers.
const serverCheckInterval = 2 * time.Second

// ExtraServerAdvice is the operator's remedy for a writable server that the nodes do not use.
const ExtraServerAdvice = "stop it, and keep it stopped until it has been rewound or rebuilt as a standby"

// timelineFile returns the value of store.Config.TimelineFile.
func timelineFile(cfg config.Config) string {
	if cfg.DataDir == "" {
		return ""
	}
	return filepath.Join(cfg.DataDir, "postgres.timeline")
}

func serversConfig(cfg config.Config) store.Config {
	return store.Config{URL: storeURL(cfg), TimelineFile: timelineFile(cfg)}
}

// ListStoreServers is store.ListServers for a configuration.
func ListStoreServers(ctx context.Context, cfg config.Config) (store.Servers, error) {
	return store.ListServers(ctx, serversConfig(cfg))
}

// AcceptTimeline is store.AcceptTimeline for a configuration.
func AcceptTimeline(ctx context.Context, cfg config.Config) (store.Server, error) {
	return store.AcceptTimeline(ctx, serversConfig(cfg))
}

// watchServers follows the failovers of PostgreSQL, and logs further writable servers, until ctx ends.
func (d *database) watchServers(ctx context.Context, log *slog.Logger) {
	if d.file != "" {
		return
	}
	var before store.Servers
	var failovers uint64
	for {
		now := d.CompareServers(ctx)
		if ctx.Err() != nil {
			return
		}
		if n := d.Failovers(); n != failovers && now.Used != nil {
			failovers = n
			log.Warn("database has failed over; the latest changes may be lost", "server", now.Used.String())
		}
		logExtraServers(log, before, now)
		if before = now; !bridge.Sleep(ctx, serverCheckInterval) {
			return
		}
	}
}

func logExtraServers(log *slog.Logger, before, now store.Servers) {
	for _, extra := range now.Extra {
		wasExtra := slices.ContainsFunc(before.Extra, func(s store.Server) bool { return s.Name == extra.Name })
		switch {
		case wasExtra && (before.Used == nil) == (now.Used == nil):
		case now.Used == nil:
			log.Error(store.ErrEarlierTimeline.Error()+"; "+store.TimelineAdvice, "server", extra.String())
		default:
			log.Error("second writable database server; "+ExtraServerAdvice, "server", extra.String(), "used", now.Used.String())
		}
	}
	if len(before.Extra) > 0 && len(now.Extra) == 0 && now.Used != nil {
		log.Info("only one database server is writable again", "used", now.Used.String())
	}
}

// describeExtraServers returns lines for /readyz. They name no host, because it needs no key.
func describeExtraServers(s store.Servers) (lines []string) {
	for _, extra := range s.Extra {
		state := "is a second writable database server"
		if s.Used == nil {
			state = "is a database server on an earlier timeline"
		} else if s.Used.Host == extra.Host {
			state = "also leads to a second writable database server"
		}
		lines = append(lines, fmt.Sprintf("host %d of store.url %s, which this node does not use", extra.Host, state))
	}
	return lines
}

// applyPeerTimelines protects a node that has missed a failover and reaches only the former primary. A member that has
// never registered in this node's database may run on a promoted copy, so its timeline does not count.
func (m *monitor) applyPeerTimelines() {
	if m.node == nil {
		return
	}
	timelines := map[string]string{}
	for _, n := range m.node.Gossip.View().Nodes {
		if n.ID != m.node.Self() && m.node.HasRegistered(n.ID) {
			timelines[n.Name] = n.Capacity.Timeline
		}
	}
	m.db.SetPeerTimelines(timelines)
}

func storeServerMetrics() []metric[store.Servers] {
	return []metric[store.Servers]{
		newMetric(gauge, "store_extra_primaries", "PostgreSQL servers in store.url that accept writes but are not used, such as a former primary.",
			func(s store.Servers) int64 { return int64(len(s.Extra)) }),
	}
}
