package serve

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
)

// This file finds the keys in which the running configurations of a cluster's nodes differ.

const (
	driftTopic    = "configuration digests"
	driftInterval = time.Minute
)

type configDrift struct {
	digests atomic.Pointer[map[string]string] // see config.Config.DigestShared; nil without a cluster
	nodes   atomic.Int64                      // that differed at the last periodic comparison
}

// Sections describes all dialects to package config.
func Sections() (sections []config.Section) {
	for _, e := range all.List() {
		sections = append(sections, config.Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	return sections
}

func startDriftCheck(_ context.Context, s *Server) error {
	if s.node == nil {
		return nil
	}
	s.updateDigests()
	export(s.metrics, driftMetrics(), s.drift.nodes.Load)
	s.life.spawn(s.watchDrift)
	return nil
}

// updateDigests runs at the start and after a reload, which leaves the other keys unchanged even if their secret files have changed.
func (s *Server) updateDigests() {
	if s.node == nil {
		return
	}
	digests, err := s.currentConfig().DigestShared(Sections(), dialects.NewIDs(s.key).Key(driftTopic))
	if err != nil {
		s.log.Warn("cannot compare the configuration with other nodes", "err", err)
		return
	}
	if previous := s.drift.digests.Load(); previous != nil {
		for key, digest := range *previous {
			if !isReloadable(key) {
				digests[key] = digest
			}
		}
	}
	s.drift.digests.Store(&digests)
}

// compareConfigs returns the linked nodes that differ from this one, and the names of those that have sent no digests.
// It ignores the keys that only one release has.
func (s *Server) compareConfigs(ctx context.Context) (differing []admin.DifferingNode, uncompared []string) {
	own := s.drift.digests.Load()
	if own == nil {
		return nil, nil
	}
	reports := s.node.Reports(ctx, driftTopic)
	for _, id := range s.node.OtherNodes() {
		var remote map[string]string
		if json.Unmarshal(reports[id], &remote) != nil || remote == nil {
			uncompared = append(uncompared, link.NameOf(id))
			continue
		}
		maps.DeleteFunc(remote, func(key, digest string) bool { return (*own)[key] == "" || (*own)[key] == digest })
		if len(remote) > 0 {
			differing = append(differing, admin.DifferingNode{Node: link.NameOf(id), Keys: slices.Sorted(maps.Keys(remote))})
		}
	}
	return differing, uncompared
}

// watchDrift logs each new difference, and updates the metric, until ctx ends.
func (s *Server) watchDrift(ctx context.Context) {
	var logged map[string]string
	for bridge.Sleep(ctx, driftInterval) {
		differing, _ := s.compareConfigs(ctx)
		current := map[string]string{}
		for _, d := range differing {
			current[d.Node] = strings.Join(d.Keys, ", ")
			if current[d.Node] != logged[d.Node] {
				s.log.Warn("configuration differs from another node", "remote_node", d.Node, "keys", current[d.Node])
			}
		}
		logged = current
		s.drift.nodes.Store(int64(len(differing)))
	}
}

func driftMetrics() []metric[int64] {
	return []metric[int64]{
		newMetric(gauge, "config_differing_nodes", "Nodes that differ from this one in a key that all nodes should share.", func(n int64) int64 { return n }),
	}
}
