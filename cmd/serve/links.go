package serve

import (
	"fmt"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/dialects/admin"
)

// linkFaults describes the broken connections to other nodes, for /readyz.
func (m *monitor) linkFaults() (all []string) {
	if m.node == nil {
		return nil
	}
	if err := m.node.CheckAddress(); err != nil {
		all = append(all, bridge.MessageOf(err))
	}
	all = append(all, m.node.RegistryFaults()...)
	for _, f := range m.node.Faults() {
		if f.Via == "" {
			all = append(all, "no cluster link to "+link.NameOf(f.Node))
			continue
		}
		all = append(all, fmt.Sprintf("the cluster link to %s is routed through %s", link.NameOf(f.Node), link.NameOf(f.Via)))
	}
	if m.relays == nil {
		return all
	}
	for _, node := range m.relays.Tunneled() {
		all = append(all, fmt.Sprintf("media to %s is tunneled through the cluster link", link.NameOf(node)))
	}
	return all
}

// brokenLinks converts a node's link faults for the admin API.
func brokenLinks(faults []link.Fault) (all []admin.BrokenLink) {
	for _, f := range faults {
		all = append(all, admin.BrokenLink{Node: link.NameOf(f.Node), Via: link.NameOf(f.Via)})
	}
	return all
}
