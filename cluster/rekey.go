package cluster

import (
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// Rekey reloads the key file and the link certificate files; see membership.ParseKeys for key rotation. Gossip and
// new link connections use them immediately, and established links continue. Rekey changes nothing if a file is
// invalid, or if the keys would separate this node from a node that it reaches now.
func (r *Running) Rekey() error {
	keys, err := r.settings.readKeys()
	if err != nil {
		return err
	}
	identity, err := r.settings.identity(keys)
	if err != nil {
		return err
	}
	if len(keys) > 0 {
		if err := r.rekeyGossip(keys); err != nil {
			return err
		}
	}
	if identity != nil {
		r.mesh.SetIdentity(identity)
	}
	return nil
}

// KeyIDs returns the IDs of the gossip keys in use, in the order of the key file.
func (r *Running) KeyIDs() []string { return slices.Clone(*r.keyIDs.Load()) }

func (r *Running) rekeyGossip(keys []membership.Key) error {
	ids := keyIDs(keys)
	if slices.Equal(ids, r.KeyIDs()) {
		return nil
	}
	others := r.Inspect(r.ctx)
	delete(others, r.self)
	if err := checkKeys(ids, others); err != nil {
		return err
	}
	if err := r.Gossip.Rekey(keys); err != nil {
		return err
	}
	r.keyIDs.Store(&ids)
	r.log.Info("cluster keys reloaded", "ids", ids)
	return nil
}

// checkKeys checks that a node with the given keys and each other node accept each other's first key.
func checkKeys(ids []string, others map[bridge.NodeID]link.Inspected) error {
	const refused = "cluster.key_file was not reloaded, because it would split the cluster: "
	for _, node := range slices.Sorted(maps.Keys(others)) {
		switch remote, name := others[node].Keys, link.NameOf(node); {
		case len(remote) == 0:
		case !slices.Contains(remote, ids[0]):
			return bridge.Errorf(bridge.BadRequest, refused+"node %s does not accept key %s; first add it as the second line on all nodes, and reload them", name, ids[0])
		case !slices.Contains(ids, remote[0]):
			return bridge.Errorf(bridge.BadRequest, refused+"node %s still encrypts with key %s; first move the new key to the first line on all nodes, and reload them", name, remote[0])
		}
	}
	return nil
}

func keyIDs(keys []membership.Key) (ids []string) {
	for _, k := range keys {
		ids = append(ids, k.ID())
	}
	return ids
}

// readKeys reads the key file, if there is one.
func (s Settings) readKeys() ([]membership.Key, error) {
	if s.KeyFile == "" {
		return nil, nil
	}
	return membership.ReadKeys(s.KeyFile)
}
